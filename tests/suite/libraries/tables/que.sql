-- Que 2, with keyword arguments. A job runs while a session has its advisory lock, and a done one is deleted.
-- states: ready scheduled running done failed
-- changes: Retry GiveUp RunNow Undo
-- writes Retry: error_count=0 expired_at=null
-- writes GiveUp: error_count=+1 expired_at=now last_error_message=*
-- writes RunNow: run_at=now
-- lacks Row: state = 'done'
-- lacks Added LeaseEnd: true
-- lacks Worker: state <> 'running'
-- lacks Ended: is_retry
update story set counter = failures;
delete from story where worker = 'w-gone';
update story set type_name = 'default/' || kind, error_line = 'IOError: ' || error;
update story set holder = 'pid ' || pg_backend_pid() where state = 'running';
update story set due = ended + interval '4 s' where is_retry and state = 'ready';
insert into que_jobs (id, job_class, job_schema_version, kwargs, run_at, error_count, last_error_message, expired_at)
select n, kind, 2, payload, due, failures, error_line, finished from story where state <> 'done';
select pg_advisory_lock(n::bigint) from story where state = 'running';

create temporary view stored as
select order_no, id, to_json(t) as whole,
  case when expired_at is not null then 'failed' when state = 'running' then state else pg_temp.by_due(run_at) end as state
from que_jobs t join story on id = n;
