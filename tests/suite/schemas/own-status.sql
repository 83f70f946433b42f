-- A hand-written queue with a status, a due time and leases, and only a primary key.
-- args: --table email_queue
-- types: mail report
create table email_queue (
  id bigserial primary key, job_type text not null, payload jsonb not null default '{}',
  status text not null default 'pending', attempts int not null default 0, run_at timestamptz not null default now(),
  created_at timestamptz not null default now(), locked_by text, locked_until timestamptz, error text);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into email_queue (job_type, status, attempts, run_at, created_at, locked_by, locked_until, error)
  select kind, phase, (started is not null)::int, due, least(due, now()), case phase when 'running' then 'w1' end,
    case phase when 'running' then now() + interval '1 h' end, error
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'pending', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'pending', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'running', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'done', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
