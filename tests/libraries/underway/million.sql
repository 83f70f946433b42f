-- finished tasks stay in the table, and their attempts beside it, until its deletion runs
set session_replication_role = replica;
insert into underway.task (id, task_queue_name, input, state, created_at, last_attempt_at, last_heartbeat_at, completed_at)
select md5('task ' || n)::uuid, 'mail', '{}', 'succeeded', now() - interval '1 hour', now() - interval '1 hour',
       now() - interval '1 hour', now() - interval '59 minutes'
from generate_series(1, 1000000) n;
insert into underway.task_attempt (task_id, task_queue_name, attempt_number, state, started_at, completed_at)
select md5('task ' || n)::uuid, 'mail', 1, 'succeeded', now() - interval '1 hour', now() - interval '59 minutes'
from generate_series(1, 1000000) n;
reset session_replication_role;
analyze underway.task, underway.task_attempt;
