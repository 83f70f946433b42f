-- claim
select * from scheduled_tasks where picked = false and execution_time <= now() order by execution_time limit 30;

-- claim
update scheduled_tasks set picked = true, picked_by = 'w' where (task_name, task_instance) in (
  select task_name, task_instance from scheduled_tasks where picked = false and execution_time <= now() for update skip locked limit 5);

-- other: the search for dead runs
select * from scheduled_tasks where picked = true and last_heartbeat <= now();

-- other: the second step
update scheduled_tasks set picked = true, picked_by = 'w' where picked = false and task_name = 'mail' and version = 1;
