-- The jobs that are still leased with their tokens.
select f.place::text as place
from {input} join {table} t on {is_leased}
