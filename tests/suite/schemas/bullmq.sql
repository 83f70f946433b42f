-- tables: ../../libraries/fixtures/bullmq.sql
-- BullMQ 6.9.
-- args: --profile bullmq
-- types: default/mail default/report
reset search_path;
truncate bullmq.job, bullmq.meta, bullmq.job_dependency;
create sequence bullmq.job_ids;

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into bullmq.job (queue, id, name, state, added_at_ms, process_at_ms, processed_at_ms, finished_at_ms,
    attempts_made, processed_by, lock_token, locked_until_ms, failed_reason)
  select 'default', nextval('bullmq.job_ids'), kind, phase::bullmq.state, extract(epoch from least(due, now())) * 1000,
    case phase when 'delayed' then extract(epoch from due) * 1000 end,
    extract(epoch from started) * 1000, extract(epoch from ended) * 1000, (ended is not null)::int,
    case when started is not null then 'w1' end, case phase when 'active' then 'aaaaaaaa-1111:' || i end,
    case phase when 'active' then extract(epoch from started + interval '1 h') * 1000 end, error
  from generate_series(1, n) i
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'delayed', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'active', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'completed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
