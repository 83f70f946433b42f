-- tables: ../../libraries/fixtures/hangfire.sql
-- Hangfire.PostgreSql, with a row in `state` for each step of a job.
-- args: --profile hangfire
-- types: default/Jobs.mail default/Jobs.report
truncate hangfire.job, hangfire.state, hangfire.jobqueue, hangfire.set, hangfire.server restart identity;
create index on hangfire.job (expireat);
create index on hangfire.jobqueue (queue, fetchedat);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  with ids as (
    select nextval('hangfire.job_id_seq') as id from generate_series(1, n)
  ), states as (
    insert into hangfire.state (jobid, name, createdat, data)
    select id, s.name, s.at, s.data from ids, (values
      (1, case phase when 'Scheduled' then phase else 'Enqueued' end, least(due, now()), '{"Queue": "default"}'::jsonb),
      (2, 'Processing', started, '{"ServerId": "w1"}'),
      (3, phase, ended, jsonb_strip_nulls(jsonb_build_object('ExceptionMessage', error)))
    ) s(step, name, at, data)
    where s.at is not null order by id, s.step returning id, jobid, name
  ), queued as (
    insert into hangfire.jobqueue (jobid, queue, fetchedat)
    select id, 'default', started from ids where phase in ('Enqueued', 'Processing')
  ), scheduled as (
    insert into hangfire.set (key, score, value)
    select 'schedule', floor(extract(epoch from due)), 'default:' || id from ids where phase = 'Scheduled'
  )
  insert into hangfire.job (id, stateid, statename, invocationdata, arguments, createdat, expireat)
  select jobid, id, phase, jsonb_build_object('Type', 'Shop.Jobs, Shop', 'Method', kind, 'Queue', 'default'), '[]',
    least(due, now()), case phase when 'Succeeded' then ended + interval '1 day' end
  from states where name = phase
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'Enqueued', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'Scheduled', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'Processing', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'Failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'Succeeded', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
