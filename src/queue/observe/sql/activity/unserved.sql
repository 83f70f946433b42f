with pgwake_newest as (
  select {wanted} as is_wanted, {due_ago} as due_ago, {done} as is_done,
         case when {wanted} or {done} then {ended_ago} end as ended_ago
  from {table} t {newest} limit {LIMIT}
), pgwake_span as (
  -- A success among these rows shows that the table keeps them.
  select least({SPAN_S}, coalesce(min(ended_ago), {CERTAIN_SPAN_S})) as span from pgwake_newest where is_done
), pgwake_waits as (
  -- The part of each wait that no earlier one covers.
  select ended_ago,
         least(due_ago, span, min(ended_ago) over (order by due_ago desc rows between unbounded preceding and 1 preceding)) - ended_ago as own
  from pgwake_newest, pgwake_span where is_wanted and ended_ago between 0 and span and due_ago > ended_ago
)
select count(*) as jobs,
       (select count(*) = {LIMIT} and coalesce(max(due_ago) < max(span), true) from pgwake_newest, pgwake_span) as more,
       count(distinct floor(ended_ago / 60)) as minutes,
       coalesce(sum(greatest(own, 0)), 0)::float8 as due_for,
       coalesce(min(ended_ago), 0)::float8 as last_ago
from pgwake_waits
