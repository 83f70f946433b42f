-- tables: migrate
-- pgwake's own table of jobs.
-- args: --queue jobs
-- types: mail report

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into pgwake.jobs (job_type, status, run_at, created_at, attempts, started_at, finished_at, last_error,
    locked_by, locked_until, lease_token)
  select kind, phase, due, least(due, now()), case phase when 'failed' then 5 else (started is not null)::int end,
    started, ended, error, case phase when 'running' then 'w1' end,
    case phase when 'running' then now() + interval '1 h' end, case phase when 'running' then gen_random_uuid() end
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
