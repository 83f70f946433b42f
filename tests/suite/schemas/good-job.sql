-- tables: ../../libraries/fixtures/good-job.sql
-- GoodJob 4.
-- args: --profile good-job
-- types: default/mail default/report
truncate good_jobs, good_job_processes;
create index on good_jobs (priority, scheduled_at, id) where finished_at is null and locked_by_id is null;
create index on good_jobs (priority, scheduled_at, id) where finished_at is null;
create index on good_jobs (queue_name, scheduled_at, id) where finished_at is null;
create index on good_jobs (queue_name);
create index on good_jobs (job_class);
create index on good_jobs (scheduled_at, queue_name);
create index on good_jobs (id) where finished_at is null or error is not null;

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  -- A lease lives by its worker's heartbeat.
  insert into good_job_processes (id, created_at, updated_at, state)
  select md5('w1')::uuid, now(), now(), '{"hostname": "w1", "pid": 1}' where phase = 'running' and n > 0
  on conflict (id) do update set updated_at = now();
  insert into good_jobs (id, active_job_id, queue_name, priority, job_class, serialized_params, created_at, updated_at,
    scheduled_at, performed_at, finished_at, executions_count, error, error_event, locked_by_id, locked_at)
  select id, id, 'default', 0, kind, jsonb_build_object('job_class', kind), least(due, now()),
    coalesce(ended, started, least(due, now())), due, started, ended, (started is not null)::int, error,
    case phase when 'failed' then 4 end, case phase when 'running' then md5('w1')::uuid end,
    case phase when 'running' then started end
  from (select gen_random_uuid() from generate_series(1, n)) ids(id)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'running', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'done', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
