-- GoodJob 4, with advisory locks.
-- changes: ReleaseExpired GiveUp RunNow Undo
-- writes Release: locked_by_id=null locked_at=null
-- writes GiveUp: finished_at=now error=* error_event=5
-- writes RunNow: scheduled_at=now
-- lacks Worker LeaseEnd: state <> 'running'
update story set holder = md5(worker)::uuid;
call pg_temp.lease_by_heartbeat();
-- include: good-job-rows
insert into good_job_processes (id, created_at, updated_at, state)
select md5(worker)::uuid, now() - interval '2 days', lease_end - interval '5 min', jsonb_build_object('hostname', worker, 'pid', 1)
from workers;
update good_jobs set locked_by_id = holder::uuid, locked_at = started from story where id = uuid and state = 'running';
