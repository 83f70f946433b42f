-- An older DBOS for TypeScript, whose inputs are JSON.
-- states: ready=ENQUEUED running=PENDING done=SUCCESS failed=ERROR cancelled=CANCELLED
-- lacks LeaseEnd: true
call pg_temp.never_retry();
update story set type_name = 'default/' || kind, due = added;
insert into dbos.workflow_status (workflow_uuid, status, name, queue_name, inputs, error, executor_id, recovery_attempts,
  created_at, updated_at, started_at_epoch_ms)
select uuid, word, kind, 'default',
  '[' || compact || ']',
  case when error is not null then json_build_object('message', error) end, worker, attempts, pg_temp.ms(added),
  pg_temp.ms(changed), pg_temp.ms(started)
from story;

create temporary view stored as
select right(workflow_uuid, 4) as order_no, workflow_uuid as id, pg_temp.state(status, null), to_json(t) as whole
from dbos.workflow_status t;
