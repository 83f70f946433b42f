-- Apalis: JSON as bytes.
-- states: ready=Pending scheduled=Pending retry=Failed running=Running done=Done failed=Failed cancelled=Killed
-- changes: Release Retry GiveUp RunNow Undo
-- writes Release Retry: status=Pending done_at=null lock_by=null lock_at=null
-- writes Release: attempts=+1 last_result=*
-- writes Retry RunNow: run_at=now
-- writes Retry: max_attempts=4
-- writes GiveUp: status=Killed done_at=now
-- lacks Added: true
-- lacks LeaseEnd: state <> 'running'
update story set counter = ends;
call pg_temp.lease_by_heartbeat();
insert into apalis.workers select worker, lease_end - interval '5 min' from workers;
insert into apalis.jobs (id, job, job_type, status, attempts, run_at, last_result, lock_at, lock_by, done_at)
select uuid, convert_to(compact, 'UTF8'), kind, word, ends, due,
  case when error is not null then jsonb_build_object('Err', error) end, started, worker, ended
from story;

create temporary view stored as
select right(id, 4) as order_no, id, to_json(t) as whole,
  case when status = 'Failed' and attempts >= max_attempts then 'failed' else pg_temp.state(status, run_at) end as state
from apalis.jobs t;
