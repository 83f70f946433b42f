-- tables: ../../libraries/fixtures/jobrunr.sql
-- JobRunr.
-- args: --profile jobrunr
-- types: Jobs.mail Jobs.report
truncate jobrunr_jobs, jobrunr_backgroundjobservers;
create index on jobrunr_jobs (jobsignature);
create index on jobrunr_jobs (createdat);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into jobrunr_jobs (id, state, jobsignature, jobasjson, createdat, updatedat, scheduledat)
  select gen_random_uuid(), phase, 'com.shop.Jobs.' || kind || '()',
    concat('{"jobHistory":[{"state":"', case phase when 'SCHEDULED' then phase else 'ENQUEUED' end, '"}',
      ',{"state":"PROCESSING","createdAt":"' || to_char(started, 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')
        || '","serverId":"5e7fe700-0000-4000-8000-000000000001","serverName":"w1"}',
      ',{"state":"FAILED","exceptionType":"java.io.IOException","exceptionMessage":' || to_json(error) || '}', ']}'),
    least(due, now()), coalesce(ended, started, least(due, now())), case phase when 'SCHEDULED' then due end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'ENQUEUED', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'SCHEDULED', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'PROCESSING', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'FAILED', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'SUCCEEDED', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
