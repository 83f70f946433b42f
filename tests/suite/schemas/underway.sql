-- tables: ../../libraries/fixtures/underway.sql
-- Underway 0.2, with a row for each attempt.
-- args: --profile underway
-- types: mail report
truncate underway.task, underway.task_attempt;

-- Without the setting, a foreign key's check keeps a plan that was made for a tiny table.
create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql
  set enable_seqscan = off as $$
  with tasks as (
    insert into underway.task (id, task_queue_name, input, state, delay, created_at, last_attempt_at,
      last_heartbeat_at, heartbeat, completed_at)
    select gen_random_uuid(), kind, '{}', phase::underway.task_state, due - least(due, now()), least(due, now()),
      started, started, interval '1 h', ended
    from generate_series(1, n) returning id, state
  )
  insert into underway.task_attempt (task_id, task_queue_name, attempt_number, state, error_message, started_at,
    completed_at)
  select id, kind, 1, state, error, started, ended from tasks where started is not null
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'pending', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'pending', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'in_progress', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'succeeded', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
