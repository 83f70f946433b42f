-- PgQueuer: JSON as bytes. Finished jobs are only in the log.
-- states: ready=queued scheduled=queued running=picked done=successful failed=exception
-- changes: Release Retry RunNow
-- writes Release Retry: status=queued queue_manager_id=null
-- writes Release Retry RunNow: updated=now
-- writes Retry RunNow: execute_after=now
-- writes Retry: attempts=0
-- lacks Row: state in ('done', 'failed')
-- lacks Worker LeaseEnd: state <> 'running'
update story set counter = failures;
update story set holder = md5(worker)::uuid, error_line = 'OSError: ' || error;
insert into pgqueuer (id, queue_manager_id, created, updated, heartbeat, execute_after, status, entrypoint, payload, attempts)
select n, case state when 'running' then holder::uuid end, added, changed,
  case state when 'running' then lease_end - interval '30 s' else changed end, due, word::pgqueuer_status, kind,
  convert_to(payload::text, 'UTF8'), failures
from story where finished is null;
insert into pgqueuer_log (created, job_id, status, entrypoint, traceback)
select at, n, status::pgqueuer_status, kind,
  case when at = ended and error is not null then jsonb_build_object('exception_type', 'OSError', 'exception_message', error) end
from story, lateral (values ('queued', added), ('picked', started), (word, ended)) step(status, at)
where at is not null order by at;

create temporary view stored as
select id + 4700 as order_no, id, pg_temp.state(status::text, execute_after), to_json(t) as whole from pgqueuer t;
