-- sqlxmq: a running message looks like a scheduled one, so the story has neither.
-- states: ready done
-- lacks Row: state = 'done'
-- lacks Worker LeaseEnd Error Ended Attempts: true
update story set type_name = 'default/' || kind;
insert into mq_msgs (id, created_at, attempt_at, attempts, channel_name, after_message_id)
select uuid, added, due, 5 - attempts, 'default', null from story where waits;
insert into mq_payloads select uuid, kind, payload from story where waits;

create temporary view stored as
select payload_json ->> 'order' as order_no, id, pg_temp.by_due(attempt_at) as state, to_json(t) as whole
from mq_msgs t join mq_payloads using (id);
