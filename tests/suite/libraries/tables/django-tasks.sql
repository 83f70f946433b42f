-- django-tasks, which doesn't retry.
-- states: ready=READY scheduled=READY running=RUNNING done=SUCCESSFUL failed=FAILED
-- changes: Release
-- writes Release: status=READY started_at=null
-- lacks LeaseEnd: true
call pg_temp.never_retry();
update story set type_name = 'default/' || kind, error_line = 'OSError: ' || error;
insert into django_tasks_database_dbtaskresult (id, status, task_path, args_kwargs, queue_name, worker_ids, enqueued_at,
  run_after, started_at, finished_at, exception_class_path, traceback)
select uuid, word, kind, jsonb_build_object('args', '[]'::jsonb, 'kwargs', payload), 'default',
  to_jsonb(array_remove(array[worker], null)), added, coalesce(nullif(due, added), '9999-01-01'), started, ended,
  case when error is null then '' else 'builtins.OSError' end, coalesce(pg_temp.traceback(error_line), '')
from story;

create temporary view stored as
select right(id::text, 4) as order_no, id, pg_temp.state(status, nullif(run_after, '9999-01-01')), to_json(t) as whole
from django_tasks_database_dbtaskresult t;
