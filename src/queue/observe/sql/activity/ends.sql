-- How the newest attempts ended, by type. Times are seconds before now.
with logged as materialized (
  select {number} as number, s.* from (
  {logged}
  ) s(job, kind, queue, outcome, ago, due, started, attempts, error)
), ends as materialized (
  select * from logged where outcome in ('succeeded', 'failed', 'retried')
  union all
  select {number}, s.* from (
  {listed}
  ) s(job, kind, queue, outcome, ago, due, started, attempts, error)
), bounds as (
  select count(*) as logged, max(ago) as reach, min(number) as first_id, max(number) as last_id from logged
), all_types as materialized (
  select kind, min(queue) as queue, bool_or(error is not null) as has_error,
         coalesce(min(ago) filter (where outcome = 'succeeded'), 'infinity') as success,
         array_agg(coalesce(number, {hash})) filter (where is_new) as jobs,
         array_agg(outcome) filter (where is_new) as outcomes, array_agg(ago) filter (where is_new) as agos,
         array_agg(due) filter (where is_new) as dues, array_agg(started) filter (where is_new) as starts,
         array_agg(attempts) filter (where is_new) as attempts,
         -- Failing types come first. The newest success under each limit is listed, too.
         row_number() over by_urgency as place,
         row_number() over by_urgency <= {MOST_RESULTS}
           or row_number() over (partition by {limits} order by min(ago) filter (where outcome = 'succeeded')) = 1 as is_listed
  from ends, lateral (select ago <= {NEWER_THAN_S} or outcome not in ('succeeded', 'failed', 'retried')) n(is_new)
  group by kind
  window by_urgency as (order by min(coalesce(ago, due, 0)) filter (where outcome <> 'succeeded'), count(*) desc, kind)
), types as (
  select place, kind, queue, has_error, success, jobs, outcomes, agos, dues, starts, attempts from all_types where is_listed
  union all
  select null, null, null, false, null, array_agg(job), array_agg(outcome), array_agg(ago), array_agg(due), array_agg(started),
         array_agg(attempt)
  from all_types, unnest(jobs, outcomes, agos, dues, starts, attempts) e(job, outcome, ago, due, started, attempt)
  where not is_listed having count(*) > 0
)
select date_part('epoch', now()) as now, b.logged, b.reach, b.first_id, b.last_id,
       md5(t.kind) as key, {kind} as kind, {queue} as queue, t.jobs, t.outcomes, t.agos, t.dues, t.starts, t.attempts,
       case when t.has_error then array(
         select {error}
         from (select e.error from ends e, coalesce(e.ago, case when e.outcome = 'dead' then e.due end) a(ago)
               where e.kind = t.kind and e.error is not null and e.outcome <> 'old'
                 and (coalesce(a.ago, 0) < t.success or a.ago <= 60)
               order by a.ago limit 25) x) end as errors
from bounds b left join types t on true
order by t.place
