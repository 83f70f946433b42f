-- tables: ../../libraries/fixtures/river.sql
-- River.
-- args: --profile river
-- types: default/mail default/report
truncate river_job;
delete from river_queue where name <> 'default';
create index on river_job using gin (args);
create index on river_job using gin (metadata);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into river_job (state, kind, attempt, max_attempts, created_at, scheduled_at, attempted_at, attempted_by,
    finalized_at, errors)
  select phase::river_job_state, kind, case phase when 'discarded' then 25 else (started is not null)::int end, 25,
    least(due, now()), due, started, case when started is not null then array['w1'] end, ended,
    case when error is not null then array[jsonb_build_object('at', ended, 'attempt', 1, 'error', error)] end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'available', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'scheduled', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'running', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'discarded', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'completed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
