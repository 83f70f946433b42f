-- db-scheduler: tasks that run once, with Java's serialization. It retries them for ever.
-- states: ready scheduled running done
-- changes: Release
-- writes Release: picked=false picked_by=null last_heartbeat=null execution_time=now last_failure=now
-- writes Release: consecutive_failures=+1 version=+1
-- lacks Row: state = 'done'
-- lacks Payload Error Added: true
-- lacks Worker LeaseEnd: state <> 'running'
insert into scheduled_tasks (task_name, task_instance, execution_time, task_data, picked, picked_by, last_heartbeat,
  consecutive_failures, last_failure)
select kind, n, due, '\xaced000573720005'::bytea || 'Order' || int4send(order_no), state = 'running',
  case state when 'running' then worker end, case state when 'running' then lease_end - interval '30 min' end, failures, ended
from story where state <> 'done';

create temporary view stored as
select task_instance::int + 4700 as order_no, task_name || '/' || task_instance as id, to_json(t) as whole,
  case when picked then 'running' else pg_temp.by_due(execution_time) end as state
from scheduled_tasks t;
