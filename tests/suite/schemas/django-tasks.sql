-- tables: ../../libraries/fixtures/django-tasks.sql
-- Django's tasks in the database, version 0.13.
-- args: --profile django-tasks
-- types: default/mail default/report
truncate django_tasks_database_dbtaskresult;
drop index ready_tasks;
create index on django_tasks_database_dbtaskresult (status, priority desc, run_after, enqueued_at)
  where status = 'READY';
create index on django_tasks_database_dbtaskresult (queue_name);
create index on django_tasks_database_dbtaskresult (backend_name);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into django_tasks_database_dbtaskresult (status, task_path, queue_name, worker_ids, enqueued_at,
    run_after, started_at, finished_at, traceback)
  select phase, kind, 'default', case when started is null then '[]' else '["w1"]' end::jsonb, least(due, now()),
    case when due > now() then due else '9999-01-01 00:00+00' end, started, ended, coalesce(error, '')
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'READY', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'READY', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'RUNNING', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'FAILED', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'SUCCESSFUL', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
