-- DBOS for Python, whose inputs are pickled and in Base64. It doesn't retry workflows.
-- states: ready=ENQUEUED scheduled=DELAYED running=PENDING done=SUCCESS failed=ERROR cancelled=CANCELLED
-- changes: Release RetryCancelled GiveUp RunNow Undo
-- writes Release: status=ENQUEUED started_at_epoch_ms=null owner_xid=null
-- writes GiveUp: status=CANCELLED started_at_epoch_ms=null completed_at=now queue_name=kept|null
-- writes RunNow: delay_until_epoch_ms=now
-- lacks LeaseEnd Payload: true
call pg_temp.never_retry();
update story set type_name = 'default/' || kind;
insert into dbos.workflow_status (workflow_uuid, status, name, queue_name, executor_id, recovery_attempts, created_at,
  updated_at, delay_until_epoch_ms, started_at_epoch_ms, completed_at)
select uuid, word, kind, 'default', worker, attempts, pg_temp.ms(added), pg_temp.ms(changed),
  pg_temp.ms(nullif(due, added)), pg_temp.ms(started), pg_temp.ms(ended)
from story;
insert into dbos.workflow_input select uuid,
  encode('\x80049510000000000000007d948c05'::bytea || 'order' || '\x944d' || substr(int4send(order_no), 4)
         || substr(int4send(order_no), 3, 1) || 's.', 'base64') from story;
insert into dbos.workflow_output (workflow_uuid, error)
select uuid, json_build_object('message', error) from story where error is not null;

create temporary view stored as
select right(workflow_uuid, 4) as order_no, workflow_uuid as id, to_jsonb(t) - 'updated_at' as whole,
  pg_temp.state(status, to_timestamp(delay_until_epoch_ms / 1000))
from dbos.workflow_status t;
