-- A table of jobs without a token column.
-- options: --profile jobs-plain
-- states: ready scheduled=ready running done failed
-- changes: Release Retry GiveUp RunNow Undo Work
-- writes Release: locked_by=null locked_until=null
-- writes Release Retry: status=ready
-- writes Retry RunNow: run_at=now
-- writes Retry: max_attempts=4 finished_at=null
-- writes GiveUp: status=failed last_error=* finished_at=now
-- lacks Worker LeaseEnd: state <> 'running'
-- lacks Ended: is_retry
insert into jobs (job_type, payload, status, run_at, created_at, attempts, max_attempts, locked_by, locked_until, last_error, finished_at)
select kind, payload, word, due, added, attempts, 3, case state when 'running' then worker end,
  case state when 'running' then lease_end end, error, finished
from story order by n;

create temporary view stored as
select payload ->> 'order' as order_no, id, pg_temp.state(status, run_at), to_json(t) as whole from jobs t;
