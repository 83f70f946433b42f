-- tables: ../../libraries/fixtures/chancy.sql
-- Chancy 0.26.
-- args: --profile chancy
-- types: default/mail default/report
truncate chancy_jobs, chancy_workers, chancy_queues;
insert into chancy_queues values ('default');
alter table chancy_jobs add priority int default 10;
drop index chancy_jobs_unique_key_idx;
create unique index on chancy_jobs (unique_key) where unique_key is not null and state not in ('succeeded', 'failed');
create index on chancy_jobs (queue, state);
create index on chancy_jobs (queue, state, attempts, scheduled_at, priority desc, id desc)
  where state in ('pending', 'retrying');

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  -- A lease lives by its worker's heartbeat.
  insert into chancy_workers select 'w1', now() + interval '1 h' where phase = 'running' and n > 0
  on conflict do nothing;
  insert into chancy_jobs (id, queue, func, state, attempts, max_attempts, taken_by, claim_id, created_at,
    scheduled_at, started_at, completed_at, errors)
  select gen_random_uuid(), 'default', kind, phase, (ended is not null)::int, 1,
    case when started is not null then 'w1' end, case when started is not null then gen_random_uuid() end,
    least(due, now()), due, started, ended,
    case when error is null then '[]' else jsonb_build_array(jsonb_build_object('attempt', 1, 'traceback', error)) end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'pending', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'pending', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'running', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'succeeded', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
