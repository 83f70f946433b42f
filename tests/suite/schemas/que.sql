-- tables: ../../libraries/fixtures/que.sql
-- Que 2. Its running jobs are advisory locks, and it keeps finished ones only if they call `finish`.
-- args: --profile que
-- types: default/mail default/report
truncate que_jobs, que_lockers;
create index on que_jobs using gin (args jsonb_path_ops);
create index on que_jobs using gin (data jsonb_path_ops);
create index on que_jobs using gin (kwargs jsonb_path_ops);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into que_jobs (job_class, job_schema_version, run_at, error_count, last_error_message, finished_at, expired_at)
  select kind, 2, due, case phase when 'expired' then 16 else 0 end, left(error, 500),
    case phase when 'finished' then ended end, case phase when 'expired' then ended end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() + interval '1 day') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'expired', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'finished', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
