-- Solid Queue: a table of executions for each state. A retry is a new job.
-- states: ready scheduled running done failed
-- changes: Release Retry GiveUp RunNow Undo
-- writes Release Retry RunNow: execution=ready
-- writes Retry: arguments=* updated_at=now
-- writes RunNow: scheduled_at=now updated_at=kept|now
-- writes GiveUp: execution=failed
-- lacks Attempts: true
-- lacks Worker LeaseEnd: state <> 'running'
-- lacks Error: is_retry
update story set type_name = 'default/' || kind, error_line = 'IOError: ' || error;
update story set added = ended where is_retry;
call pg_temp.lease_by_heartbeat();
insert into solid_queue_processes (id, kind, last_heartbeat_at, pid, hostname, created_at, name)
select number, 'Worker', lease_end - interval '5 min', 1, 'web', now() - interval '2 days', worker from workers;
insert into solid_queue_jobs (id, queue_name, class_name, arguments, active_job_id, scheduled_at, finished_at, created_at, updated_at)
select n, 'default', kind, active_job, uuid, due, case state when 'done' then ended end, added, added from story;
insert into solid_queue_ready_executions (job_id, queue_name, created_at) select n, 'default', due from story where state = 'ready';
insert into solid_queue_scheduled_executions (job_id, queue_name, scheduled_at, created_at)
select n, 'default', due, added from story where state = 'scheduled';
insert into solid_queue_claimed_executions (job_id, process_id, created_at) select n, number, started from story join workers using (worker);
insert into solid_queue_failed_executions (job_id, error, created_at)
select n, format('{"exception_class":"IOError","message":"%s","backtrace":[]}', error), ended from story where state = 'failed' order by n;

create temporary view stored as
select id + 4700 as order_no, id, state, to_jsonb(t) || jsonb_build_object('execution', state) as whole
from solid_queue_jobs t join (
  select job_id, 'ready' from solid_queue_ready_executions
  union all select job_id, pg_temp.by_due(scheduled_at) from solid_queue_scheduled_executions
  union all select job_id, 'running' from solid_queue_claimed_executions
  union all select job_id, 'failed' from solid_queue_failed_executions
  union all select id, 'done' from solid_queue_jobs where finished_at is not null
) execution(id, state) using (id);
