-- A table of jobs without a token column, with the usual index for claims.
-- args: --profile jobs-plain
-- types: mail report
create table jobs (
  id bigserial primary key, job_type text not null, payload jsonb not null default '{}',
  status text not null default 'ready', run_at timestamptz not null default now(),
  created_at timestamptz not null default now(), attempts int not null default 0, max_attempts int not null default 5,
  locked_by text, locked_until timestamptz, last_error text, finished_at timestamptz);
create index on jobs (run_at, id) where status = 'ready';

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into jobs (job_type, status, run_at, created_at, attempts, finished_at, last_error, locked_by, locked_until)
  select kind, phase, due, least(due, now()), case phase when 'failed' then 5 else (started is not null)::int end,
    ended, error, case phase when 'running' then 'w1' end, case phase when 'running' then now() + interval '1 h' end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'ready', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'ready', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'running', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'done', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
