-- Oban.
-- states: ready=available scheduled later-retry=retryable running=executing done=completed failed=discarded cancelled
-- changes: Release Retry GiveUp RunNow Undo
-- writes Release Retry RunNow: state=available
-- writes Retry RunNow: scheduled_at=now
-- writes Retry: discarded_at=null max_attempts=4
-- writes GiveUp: state=cancelled cancelled_at=now
-- lacks LeaseEnd: state <> 'running'
update story set type_name = 'default/' || kind;
insert into oban_jobs (state, worker, args, errors, attempt, max_attempts, inserted_at, scheduled_at, attempted_at, attempted_by,
  completed_at, discarded_at, cancelled_at)
select word::oban_job_state, kind, payload, errors, attempts, 3, added, due, started, string_to_array(worker, ','),
  case state when 'done' then ended end, case state when 'failed' then ended end, case state when 'cancelled' then ended end
from story order by n;

create temporary view stored as
select args ->> 'order' as order_no, id, pg_temp.state(state::text, scheduled_at), to_json(t) as whole from oban_jobs t;
