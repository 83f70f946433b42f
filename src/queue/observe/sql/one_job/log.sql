-- The newest attempts of one job, newest first.
select a.number::int8 as number, case when {is_shown} then a.at::timestamptz end as at,
       {worker} as worker, {outcome} as outcome, {error} as error
from (
  select a.* from (select t.* from {table} t where {has_id} limit 1) t
  cross join lateral (
{select}
  ) a(number, at, worker, outcome, error)
  order by a.number desc nulls last, a.at desc limit {LIMIT}
) a
