-- Graphile Worker: locks of four hours, and a failure puts a job off by e ^ attempts seconds.
-- states: ready scheduled running done failed
-- changes: Release Retry GiveUp RunNow Undo
-- writes Release: locked_at=null locked_by=null is_available=true
-- writes Retry: attempts=0 is_available=true
-- writes Release Retry RunNow: run_at=now
-- writes GiveUp: attempts=3 last_error=* is_available=false
-- lacks Row: state = 'done'
-- lacks Worker LeaseEnd: state <> 'running'
-- lacks Ended: true
call pg_temp.lease_for_four_hours();
update story set due = date_trunc('second', ended + exp(attempts) * interval '1 s') where error is not null and state <> 'scheduled';
insert into graphile_worker._private_tasks (identifier) select distinct kind from story;
insert into graphile_worker._private_jobs (task_id, payload, run_at, attempts, max_attempts, last_error, created_at,
  updated_at, locked_at, locked_by)
select k.id, compact::json, due, attempts, 3, error, added, added,
  case state when 'running' then started end, case state when 'running' then worker end
from story join graphile_worker._private_tasks k on identifier = kind where state <> 'done' order by n;

create temporary view stored as
select payload ->> 'order' as order_no, id, to_jsonb(t) - 'updated_at' as whole,
  case when locked_at is not null then 'running' when not is_available then 'failed' else pg_temp.by_due(run_at) end as state
from graphile_worker._private_jobs t;
