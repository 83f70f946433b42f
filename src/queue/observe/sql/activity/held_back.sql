-- Times are seconds before now. $1 limit of rows from each source, $2 limit of groups.
with waiting(id, key, unclaimable, due, is_ready) as materialized (
  {sources}
), groups as materialized (
  select key, unclaimable, is_ready, count(*) as jobs, max(due) as waited, min(id) as example
  from waiting group by key, unclaimable, is_ready
  order by max(due) desc nulls last
  limit $2
)
select k.jobs, k.is_ready, k.waited, {example}, {unclaimable}, (select count(*) from waiting) >= $1, {obstacle}
from groups k
left join lateral (
  select * from ({holder}) h where k.key is not null limit 1
) h(what, job, worker, since, is_stuck) on true
order by k.waited desc nulls last
