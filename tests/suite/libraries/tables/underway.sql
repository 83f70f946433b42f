-- Underway, with a row for each attempt.
-- states: ready=pending scheduled=pending running=in_progress done=succeeded failed cancelled
-- changes: Release GiveUp RunNow Undo
-- writes Release: state=pending
-- writes GiveUp: state=cancelled completed_at=now
-- writes RunNow: delay=*
-- lacks Worker: true
-- lacks LeaseEnd: state <> 'running'
update story set holder = case state when 'running' then 'a worker of ' || kind end;
insert into underway.task (id, task_queue_name, input, state, delay, created_at, updated_at, last_attempt_at, last_heartbeat_at, completed_at)
select uuid, kind, payload, word::underway.task_state, due - added, added, changed, started,
  case state when 'running' then lease_end - interval '30 s' else started end, finished
from story;
insert into underway.task_attempt (task_id, task_queue_name, attempt_number, state, error_message, started_at, completed_at)
select uuid, kind, i, case when is_retry then 'failed' else word end::underway.task_state, error, started, ended
from story, generate_series(1, attempts) i;

create temporary view stored as
select input ->> 'order' as order_no, task_queue_name || '/' || id as id, to_jsonb(t) - 'updated_at' as whole,
  pg_temp.state(state::text, created_at + delay)
from underway.task t;
