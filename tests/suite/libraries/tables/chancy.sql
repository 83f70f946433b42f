-- Chancy: a cancelled job is a failed one without a claim.
-- states: ready=pending scheduled=pending retry=retrying running done=succeeded failed cancelled=failed
-- changes: Release Retry GiveUp RunNow Undo
-- writes Release Retry: taken_by=null claim_id=null started_at=null
-- writes Release: state=pending max_attempts=+1
-- writes Retry: state=retrying attempts=0 completed_at=null
-- writes Retry RunNow: scheduled_at=now
-- writes GiveUp: state=failed claim_id=null completed_at=now
-- lacks LeaseEnd: state <> 'running'
-- lacks Ended: is_retry
update story set counter = ends;
update story set type_name = 'default/' || kind, error_line = 'OSError: ' || error;
call pg_temp.lease_by_heartbeat();
insert into chancy_workers select worker, lease_end from workers;
insert into chancy_jobs (id, queue, func, kwargs, state, attempts, taken_by, claim_id, errors, created_at, scheduled_at,
  started_at, completed_at)
select uuid, 'default', kind, payload, word, ends, worker, case when state in ('running', 'done', 'failed') then uuid end,
  case when error is null then '[]' else jsonb_build_array(jsonb_build_object('traceback', pg_temp.traceback(error_line))) end,
  added, due, started, finished
from story;

create temporary view stored as
select kwargs ->> 'order' as order_no, id, to_json(t) as whole,
  case when state = 'failed' and claim_id is null then 'cancelled' else pg_temp.state(state, scheduled_at) end as state
from chancy_jobs t;
