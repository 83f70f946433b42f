-- awa: scheduled jobs are in a second table.
-- states: ready=available scheduled later-retry=retryable running done=completed failed cancelled
-- changes: Release Retry RunNow
-- writes Release Retry: state=available heartbeat_at=null deadline_at=null
-- writes Release Retry RunNow: run_at=now
-- writes Release: finalized_at=now errors=*
-- writes Retry: attempt=0 finalized_at=null
-- lacks Worker: true
-- lacks LeaseEnd: state <> 'running'
update story set type_name = 'default/' || kind, holder = case state when 'running' then 'lease 1' end;
insert into awa.jobs_hot (id, queue, kind, args, state, attempt, run_at, created_at, attempted_at, heartbeat_at, finalized_at, errors)
select n, 'default', kind, payload, word::awa.job_state, attempts, due, added, started,
  case state when 'running' then lease_end - interval '90 s' end, finished, errors
from story;
alter table awa.scheduled_jobs add priority smallint not null default 2;
with later as (delete from awa.jobs_hot where run_at > now() returning *) insert into awa.scheduled_jobs table later;

create temporary view stored as
select args ->> 'order' as order_no, id, pg_temp.state(state::text, run_at), to_json(t) as whole
from (table awa.jobs_hot union all table awa.scheduled_jobs) t;
