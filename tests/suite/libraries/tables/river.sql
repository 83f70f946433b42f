-- River.
-- states: ready=available scheduled later-retry=retryable running done=completed failed=discarded cancelled
-- changes: Release Retry GiveUp RunNow Undo
-- writes Release: state=retryable errors=* metadata=*
-- writes Retry RunNow: state=available
-- writes Release Retry RunNow: scheduled_at=now
-- writes Retry: finalized_at=null max_attempts=4
-- writes GiveUp: state=cancelled finalized_at=now metadata=*
-- lacks LeaseEnd: state <> 'running'
update story set type_name = 'default/' || kind;
insert into river_job (state, kind, args, errors, attempt, max_attempts, created_at, scheduled_at, attempted_at, attempted_by, finalized_at)
select word::river_job_state, kind, payload, nullif(errors, '{}'), attempts, 3, added, due, started, string_to_array(worker, ','), finished
from story order by n;

create temporary view stored as
select args ->> 'order' as order_no, id, pg_temp.state(state::text, scheduled_at), to_json(t) as whole from river_job t;
