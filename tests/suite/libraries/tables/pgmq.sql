-- pgmq: a message that was read is hidden for a while, and then ready again.
-- states: ready scheduled running done
-- changes: Release GiveUp RunNow
-- writes Release RunNow: vt=now
-- writes GiveUp: archived_at=now
-- lacks Row: state = 'done'
-- lacks Type Worker Error Ended: true
-- lacks LeaseEnd: state <> 'running'
delete from story where worker = 'w-gone' or is_retry and state = 'scheduled';
update story set type_name = 'orders', holder = case state when 'running' then 'a reader' end;
update story set ended = due where is_retry;
insert into pgmq.q_orders (read_ct, enqueued_at, last_read_at, vt, message)
select attempts, added, started, case state when 'running' then lease_end else due end, payload
from story where state <> 'done' order by n;

create temporary view stored as
select message ->> 'order' as order_no, msg_id as id, to_json(t) as whole,
  case when read_ct > 0 and vt > now() then 'running' else pg_temp.by_due(vt) end as state
from pgmq.q_orders t
union all select message ->> 'order', msg_id, to_json(t), 'cancelled' from pgmq.a_orders t;
