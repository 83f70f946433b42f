-- Times are seconds before now. $1 limit of rows from each source, $2 limit of types.
with seen(job, kind, outcome, ago, due, started, attempts, error, waits) as materialized (
  {sources}
), bounds as (
  select coalesce(case when count(*) >= $1 then max(ago) end, 'infinity') as reach,
         coalesce(min(ago) filter (where outcome = 'succeeded'), 'infinity') as success
  from seen where not waits
), ended as materialized (
  select s.*, b.reach, b.success,
         coalesce(min(ago) filter (where outcome = 'succeeded') over (partition by kind), 'infinity') as type_success
  from seen s, bounds b
  where outcome is not null or waits
), starts as (
  select count(*) as n, min(at) as last, max(at) as first,
         max(least(before - at, due - at)) filter (where before is not null) as pause
  from (select coalesce(started, ago) as at, due,
               lag(coalesce(started, ago)) over (order by coalesce(started, ago) desc, due desc) as before
        from ended where not waits and ago is not null) s
), ids as materialized (
  -- Gaps between the ids of failed jobs show that other jobs succeeded and were deleted. Jobs of a backlog say nothing about that.
  select job::int8 as id, bool_or(outcome = 'failed') as failed,
         bool_and(outcome is null and not waits and started is null and due > 0) as is_backlog
  from seen where exists (select from ended where outcome = 'failed') and translate(job, '0123456789', '') = ''
    and length(job) between 1 and 18
  group by job
), failed_ids as (
  select min(id) as first, max(id) as last from (select id from ids where failed order by id desc limit 10) f
), types as (
  select kind,
         count(*) filter (where outcome = 'succeeded' and ago between -{rate_span} and least(reach, {rate_span})),
         count(*) filter (where outcome = 'failed' and ago between -{rate_span} and least(reach, {rate_span})),
         count(*) filter (where outcome = 'succeeded' and ago <= least(reach, 60)),
         count(*) filter (where outcome = 'failed' and ago <= least(reach, 60)),
         min(ago) filter (where outcome = 'succeeded'),
         min(ago) filter (where outcome = 'failed'),
         count(distinct job) filter (where outcome = 'failed' and ago < type_success and ago <= least(reach, {lately})),
         max(ago) filter (where outcome = 'failed' and ago < type_success and ago <= least(reach, {lately})),
         count(distinct job) filter (where outcome = 'failed' and ago < success and ago <= least(reach, {lately})),
         max(ago) filter (where outcome = 'failed' and ago < success and ago <= least(reach, {lately})),
         count(*) filter (where waits),
         count(*) filter (where waits and attempts >= 2 and coalesce(ago, 0) < type_success),
         bool_or(error is not null),
         count(started - ago) filter (where outcome = 'succeeded'),
         max(started - ago) filter (where outcome = 'succeeded'),
         max(due - coalesce(started, ago)) filter (where not waits)
  from ended group by kind
  order by count(*) filter (where outcome = 'failed' or waits) desc, count(*) desc, kind
  limit $2
)
select {kind}, t.done_now, t.failed_now, t.done_minute, t.failed_minute, t.last_success, t.last_failure,
       t.streak, t.streak_since, t.streak_of_all, t.streak_of_all_since, t.retrying, t.retrying_again,
       case when t.has_error then array(
         select {error}
         from (select e.error from ended e
               where e.kind = t.kind and e.error is not null and (coalesce(e.ago, 0) < e.type_success or e.ago <= 60)
               order by e.ago limit 25) x) end,
       t.runs, t.longest_run, t.longest_wait,
       b.reach, s.n, s.last, s.first, s.pause, f.first, f.last,
       (select count(*) from ids where id between f.first and f.last and is_backlog is not true),
       (select count(*) from ids where id >= f.first)
from types t(kind, done_now, failed_now, done_minute, failed_minute, last_success, last_failure, streak, streak_since,
             streak_of_all, streak_of_all_since, retrying, retrying_again, has_error, runs, longest_run, longest_wait),
     bounds b, starts s, failed_ids f
