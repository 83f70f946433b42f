with held as materialized (
  select {place}, {id} as id
  from {table} t
  where {is_running} and {is_taken}
  for no key update of t
), did as (
  {write} held f
  where {is_same_row}
  returning 1
)
select count(*)::text as jobs from did where {usual_path}
