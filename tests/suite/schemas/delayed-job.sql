-- tables: ../../libraries/fixtures/delayed-job.sql
-- delayed_job, which deletes the jobs that succeed.
-- args: --profile delayed-job
-- types: default/mail default/report
truncate delayed_jobs;

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into delayed_jobs (handler, queue, attempts, last_error, run_at, locked_at, locked_by, failed_at,
    created_at, updated_at)
  select '--- !ruby/struct:' || kind || E'\nday: 1\n', 'default', case phase when 'failed' then 25 else 0 end, error,
    due, case phase when 'locked' then started end, case phase when 'locked' then 'w1' end, ended,
    least(due, now()), coalesce(ended, started, least(due, now()))
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'locked', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
