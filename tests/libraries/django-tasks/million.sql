-- finished tasks stay in the table
insert into django_tasks_database_dbtaskresult (
  id, status, enqueued_at, finished_at, run_after, args_kwargs, priority, task_path, worker_ids, queue_name,
  backend_name, exception_class_path, traceback)
select gen_random_uuid(), 'SUCCESSFUL', now(), now(), '9999-01-01', '{}', 0, 'send', '[]', 'default', 'default', '', ''
from generate_series(1, 1000000);
analyze django_tasks_database_dbtaskresult;
