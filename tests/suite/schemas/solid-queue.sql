-- tables: ../../libraries/fixtures/solid-queue.sql
-- Solid Queue, with a table of executions for each state.
-- args: --profile solid-queue
-- types: default/mail default/report
truncate solid_queue_jobs, solid_queue_processes, solid_queue_pauses, solid_queue_ready_executions,
  solid_queue_scheduled_executions, solid_queue_claimed_executions, solid_queue_failed_executions,
  solid_queue_blocked_executions;
create index on solid_queue_blocked_executions (concurrency_key, priority, job_id);
create index on solid_queue_blocked_executions (expires_at, concurrency_key);

-- Without the setting, a foreign key's check keeps a plan that was made for a tiny table.
create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql
  set enable_seqscan = off as $$
  -- A lease lives by its worker's heartbeat.
  insert into solid_queue_processes (id, kind, last_heartbeat_at, pid, hostname, created_at, name)
  select 1, 'Worker', now(), 1, 'w1', now(), 'w1' where phase = 'claimed' and n > 0
  on conflict (id) do update set last_heartbeat_at = now();
  with jobs as (
    insert into solid_queue_jobs (queue_name, class_name, arguments, active_job_id, scheduled_at, finished_at,
      created_at, updated_at)
    select 'default', kind, '{"arguments":[]}', gen_random_uuid(), due, case phase when 'finished' then ended end,
      least(due, now()), coalesce(ended, least(due, now()))
    from generate_series(1, n) returning id
  ), ready as (
    insert into solid_queue_ready_executions (job_id, queue_name, created_at)
    select id, 'default', due from jobs where phase = 'ready'
  ), scheduled as (
    insert into solid_queue_scheduled_executions (job_id, queue_name, scheduled_at, created_at)
    select id, 'default', due, now() from jobs where phase = 'scheduled'
  ), claimed as (
    insert into solid_queue_claimed_executions (job_id, process_id, created_at)
    select id, 1, started from jobs where phase = 'claimed'
  )
  insert into solid_queue_failed_executions (job_id, error, created_at)
  select id, jsonb_build_object('message', error), ended from jobs where phase = 'failed'
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'ready', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'scheduled', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'claimed', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'finished', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
