-- tables: ../../libraries/fixtures/awa.sql
-- awa 0.6, which keeps scheduled jobs in a second table.
-- args: --profile awa
-- types: default/mail default/report
truncate awa.jobs_hot, awa.scheduled_jobs;
create sequence awa.jobs_id_seq;
alter table awa.jobs_hot add priority smallint not null default 2;
create index on awa.jobs_hot (queue, priority, run_at, id) where state = 'available';
create index on awa.jobs_hot (heartbeat_at) where state = 'running';
create index on awa.jobs_hot (deadline_at) where state = 'running' and deadline_at is not null;
create index on awa.jobs_hot (kind, state);
create index on awa.jobs_hot (queue, state);
create unique index on awa.jobs_hot (callback_id) where callback_id is not null;
create index on awa.jobs_hot (callback_timeout_at) where state = 'waiting_external' and callback_timeout_at is not null;
create index on awa.jobs_hot (finalized_at desc, queue) where state = 'completed' and finalized_at is not null;
create index on awa.jobs_hot using brin (created_at) with (pages_per_range = 32);
create index on awa.scheduled_jobs (run_at, id, queue) where state = 'scheduled';
create index on awa.scheduled_jobs (run_at, id, queue) where state = 'retryable';
create index on awa.scheduled_jobs (kind, state);
create index on awa.scheduled_jobs (queue, state);
create index on awa.scheduled_jobs using brin (created_at) with (pages_per_range = 32);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into awa.jobs_hot (id, queue, kind, state, attempt, max_attempts, run_at, created_at, attempted_at,
    heartbeat_at, finalized_at, errors)
  select nextval('awa.jobs_id_seq'), 'default', kind, phase::awa.job_state, (started is not null)::int, 1, due, due, started,
    case phase when 'running' then now() end, ended,
    case when error is not null then array[jsonb_build_object('at', ended, 'attempt', 1, 'error', error)] end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'available', now() - waited) $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'running', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'completed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  insert into awa.scheduled_jobs (id, queue, kind, state, attempt, run_at)
  select nextval('awa.jobs_id_seq'), 'default', kind, 'scheduled', 0, now() + interval '1 day'
  from generate_series(1, n) $$;
