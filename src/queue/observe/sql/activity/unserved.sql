with pgwake_newest as (
  select {wanted} as is_wanted, {due_ago} as due_ago, case when {wanted} then {ended_ago} end as ended_ago
  from {table} t {newest} limit $1
), pgwake_waits as (
  -- The part of each wait that no earlier one covers.
  select ended_ago,
         least(due_ago, $2, min(ended_ago) over (order by due_ago desc rows between unbounded preceding and 1 preceding)) - ended_ago as own
  from pgwake_newest where is_wanted and ended_ago between 0 and $2 and due_ago > ended_ago
)
select count(*) as jobs,
       (select count(*) = $1 and coalesce(max(due_ago) < $2, true) from pgwake_newest) as more,
       count(distinct floor(ended_ago / 60)) as minutes,
       coalesce(sum(greatest(own, 0)), 0)::float8 as due_for,
       coalesce(min(ended_ago), 0)::float8 as last_ago
from pgwake_waits
