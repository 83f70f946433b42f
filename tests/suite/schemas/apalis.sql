-- tables: ../../libraries/fixtures/apalis.sql
-- Apalis 1.0.
-- args: --profile apalis
-- types: mail report
truncate apalis.jobs, apalis.workers;
alter table apalis.jobs add priority int default 0;
create index on apalis.jobs (job_type, priority desc, run_at)
  where status = 'Pending' or (status = 'Failed' and attempts < max_attempts);
create index on apalis.jobs (lock_by);
create index on apalis.workers (last_seen);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  -- A lease lives by its worker's heartbeat.
  insert into apalis.workers select 'w1', now() where phase = 'Running' and n > 0
  on conflict (id) do update set last_seen = now();
  insert into apalis.jobs (id, job_type, status, attempts, run_at, lock_at, lock_by, done_at, last_result)
  select gen_random_uuid(), kind, phase, case phase when 'Failed' then 3 when 'Done' then 1 else 0 end, due, started,
    case when started is not null then 'w1' end, ended,
    case when error is not null then jsonb_build_object('Err', error) end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'Pending', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'Pending', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'Running', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'Failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'Done', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
