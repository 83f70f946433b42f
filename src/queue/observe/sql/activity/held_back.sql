-- Groups the first waiting jobs by what they wait for. Times are seconds before now.
with waiting(id, key, unclaimable, due, is_ready) as materialized (
  {sources}
), groups as materialized (
  select key, unclaimable, is_ready, count(*) as jobs, max(due) as waited, min(id) as example
  from waiting group by key, unclaimable, is_ready
  order by max(due) desc nulls last
  limit {MOST_RESULTS}
)
select k.jobs, k.is_ready, k.waited, {example} as example, {unclaimable} as unclaimable,
       (select count(*) from waiting) >= {LIMIT} as is_cut,
       {obstacle}
from groups k
{obstacle_of_key}
order by k.waited desc nulls last
