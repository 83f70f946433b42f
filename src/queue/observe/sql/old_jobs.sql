select count(*) as sampled, count(*) filter (where {is_old}) as old
from {table} t tablesample system ({percent}) repeatable (1)
