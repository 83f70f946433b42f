-- Sums up finished jobs by type and time: by the minute in the last hour, and by the hour before it. Times are seconds since
-- 1970.
with sums as (
  select kind, queue,
         case when at > {ENDED_BY} - 3900 then floor(at / 60) * 60 else floor(at / 3600) * 3600 end as start,
         count(*) filter (where has_succeeded) as successes, count(*) filter (where not has_succeeded) as deaths,
         min(at) filter (where has_succeeded) as first_success, max(at) filter (where has_succeeded) as last_success,
         min(at) filter (where not has_succeeded) as first_death, max(at) filter (where not has_succeeded) as last_death,
         min(coalesce(added, at)) as first_added, max(coalesce(added, at)) as last_added, max(added) as last_known_added,
         count(*) filter (where has_succeeded and at >= started) as runs,
         count(*) filter (where has_succeeded and is_due_time) as by_due_time,
         count(*) filter (where not has_succeeded and is_due_time and at is not null) as by_creation,
         sum(at - started) filter (where has_succeeded and at >= started) as run_s
  from (
  {ends}
  ) e(kind, queue, has_succeeded, at, started, added, is_due_time)
  where (at <= {ENDED_BY} and at > 0 or at is null) and has_succeeded is not null
  group by 1, 2, 3
), ranked as (
  select s.*, row_number() over (partition by kind order by start desc) as place,
         min(first_success) over () as oldest_success, min(least(first_success, first_death)) over () as oldest_end,
         (sum(successes + deaths) over ())::int8 as ends
  from sums s
)
select md5(r.kind) as key, {kind} as kind, {queue} as queue, r.start, r.successes, r.deaths, r.first_success, r.last_success,
       r.first_death, r.last_death, r.first_added, r.last_added, r.runs, r.run_s, r.oldest_success, r.oldest_end, r.ends,
       r.by_due_time, r.by_creation, r.last_known_added
from ranked r where r.place <= {buckets} order by r.place, r.start desc limit {rows}
