-- Times are seconds before now, and a stretch is {stretch} of them. $1 limit of rows from each source.
with seen(job, kind, outcome, ago, due, started, attempts, error, waits) as materialized (
  {sources}
), present(job, due, is_ready) as materialized (
  {present}
), failing as (
  select kind from seen where outcome = 'failed' and ago <= 3600 group by kind order by min(ago), kind limit 5
), marks(what, kind, ago) as (
  select outcome, case when kind in (select kind from failing) then kind end, ago from seen where outcome is not null
  union all
  select 'arrived', null, max(ago) from (
    select job, coalesce(due, started, ago) from seen where outcome is not null
    union all select job, due from present
  ) a(job, ago) group by job
  union all
  select w.what, null, w.at
  from seen, lateral (values ('due', due), ('started', coalesce(started, ago))) w(what, at)
  where outcome is not null and due >= coalesce(started, ago)
  union all
  select 'due', null, due from present where is_ready
)
select what, {kind}, least(floor(greatest(ago, 0) / {stretch}), {last})::int8, count(*), max(ago), null::text[]
from marks m where ago >= -{stretch} and ago < 'infinity'
group by what, m.kind, 3
union all
select 'seen', null, 0, count(*), max(ago), null from seen where not waits
union all
select 'ready', null, 0, count(*), max(due), null from present where is_ready
union all
select 'retried', {kind}, 0, count(*), null, (array_agg(job order by attempts desc, ago desc))[1:20]
from seen m where attempts >= 2 and (outcome = 'failed' or waits) and kind in (select kind from failing)
group by m.kind
