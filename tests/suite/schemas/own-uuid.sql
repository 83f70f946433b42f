-- A hand-written queue with an enum for the state, no due time, and only a random primary key.
-- args: --table task_queue
-- types: mail report
create type task_state as enum ('queued', 'running', 'succeeded', 'failed');
create table task_queue (
  id uuid primary key default gen_random_uuid(), task_type text not null, payload jsonb not null default '{}',
  state task_state not null default 'queued', attempts int not null default 0,
  created_at timestamptz not null default now(), started_at timestamptz, finished_at timestamptz, last_error text);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into task_queue (task_type, state, attempts, created_at, started_at, finished_at, last_error)
  select kind, phase::task_state, (started is not null)::int, due, started, ended, error from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'queued', now() - waited) $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'running', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'succeeded', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
