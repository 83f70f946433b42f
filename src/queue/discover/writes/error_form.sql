-- Most errors decide. An empty list says nothing about its items.
select avg((start ~ '^[[][[:space:]]*[]"\173]')::int) > 0.5 as is_list,
       avg((start ~ '^[[]?[[:space:]]*"')::int) filter (where start <> '[]') > 0.5 as is_string
from (
  select left({error}::text, 20) as start from ({rows}) t where {error}::text not in ('', 'null') limit 200
) errors
