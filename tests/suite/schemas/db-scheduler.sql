-- tables: ../../libraries/fixtures/db-scheduler.sql
-- db-scheduler, which keeps neither failed nor finished executions.
-- args: --profile db-scheduler
-- types: mail report
truncate scheduled_tasks;
alter table scheduled_tasks add priority smallint;
create index on scheduled_tasks (priority desc, execution_time);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into scheduled_tasks (task_name, task_instance, execution_time, picked, picked_by, last_heartbeat)
  select kind, gen_random_uuid(), due, phase = 'picked', case phase when 'picked' then 'w1' end, started
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'picked', now() - interval '6 s', now() - interval '5 s') $$;
