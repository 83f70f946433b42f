-- Procrastinate 2.15, which stores no errors.
-- args: --profile procrastinate-2
-- types: default/mail default/report
create type procrastinate_job_status as enum
  ('todo', 'doing', 'succeeded', 'failed', 'cancelled', 'aborting', 'aborted');
create type procrastinate_job_event_type as enum ('deferred', 'started', 'deferred_for_retry', 'failed', 'succeeded',
  'cancelled', 'abort_requested', 'aborted', 'scheduled');
create table procrastinate_jobs (
  id bigserial primary key, queue_name varchar(128) not null, task_name varchar(128) not null,
  priority int not null default 0, lock text, queueing_lock text, args jsonb not null default '{}',
  status procrastinate_job_status not null, scheduled_at timestamptz, attempts int not null);
create unique index on procrastinate_jobs (queueing_lock) where status = 'todo';
create unique index on procrastinate_jobs (lock) where status = 'doing';
create index on procrastinate_jobs (queue_name);
create index on procrastinate_jobs (id, lock) where status in ('todo', 'doing');
create table procrastinate_events (
  id bigserial primary key, job_id bigint not null references procrastinate_jobs on delete cascade,
  type procrastinate_job_event_type, at timestamptz);
create index on procrastinate_events (job_id);

-- Without the setting, a foreign key's check keeps a plan that was made for a tiny table.
create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql
  set enable_seqscan = off as $$
  with jobs as (
    insert into procrastinate_jobs (queue_name, task_name, status, scheduled_at, attempts)
    select 'default', kind, phase::procrastinate_job_status, case when due > now() then due end,
      (ended is not null)::int
    from generate_series(1, n) returning id, scheduled_at
  )
  insert into procrastinate_events (job_id, type, at)
  select id, e.type::procrastinate_job_event_type, e.at
  from jobs, lateral (values
    (1, 'deferred', least(due, now())), (2, 'scheduled', scheduled_at), (3, 'started', started), (4, phase, ended)
  ) e(step, type, at)
  where e.at is not null order by id, e.step
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'todo', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'todo', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'doing', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'succeeded', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
