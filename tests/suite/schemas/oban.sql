-- tables: ../../libraries/fixtures/oban.sql
-- Oban for Elixir.
-- args: --profile oban
-- types: default/mail default/report
truncate oban_jobs, oban_peers;
create index on oban_jobs using gin (args);
create index on oban_jobs using gin (meta);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into oban_jobs (state, worker, attempt, inserted_at, scheduled_at, attempted_at, attempted_by,
    completed_at, discarded_at, errors)
  select phase::oban_job_state, kind, case phase when 'discarded' then 20 else (started is not null)::int end,
    least(due, now()), due, started, case when started is not null then array['w1'] end,
    case phase when 'completed' then ended end, case phase when 'discarded' then ended end,
    case when error is not null then array[jsonb_build_object('at', ended, 'attempt', 1, 'error', error)] else '{}' end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'available', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'scheduled', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'executing', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'discarded', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'completed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
