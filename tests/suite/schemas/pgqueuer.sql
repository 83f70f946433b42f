-- PgQueuer 1.6. A job that succeeded is only in the log.
-- args: --profile pgqueuer
-- types: mail report
create type pgqueuer_status as enum ('queued', 'picked', 'successful', 'exception', 'canceled', 'deleted', 'failed');
create table pgqueuer (
  id bigserial primary key, priority int not null default 0, queue_manager_id uuid, created timestamptz not null,
  updated timestamptz not null, heartbeat timestamptz not null, execute_after timestamptz not null,
  status pgqueuer_status not null, entrypoint text not null, dedupe_key text, payload bytea, headers jsonb,
  attempts int not null default 0);
create index on pgqueuer (priority, id desc) include (id) where status = 'queued';
create index on pgqueuer (updated, id desc) include (id) where status = 'picked';
create index on pgqueuer (heartbeat) where status = 'picked';
create index on pgqueuer (queue_manager_id) where queue_manager_id is not null;
create index on pgqueuer (entrypoint, priority desc, id) where status = 'queued';
create index on pgqueuer (entrypoint, execute_after) where status = 'queued';
create unique index on pgqueuer (dedupe_key) where status in ('queued', 'picked') and dedupe_key is not null;
create table pgqueuer_log (
  id bigint generated always as identity primary key, created timestamptz not null default now(), job_id bigint not null,
  status pgqueuer_status not null, priority int not null default 0, entrypoint text not null, traceback jsonb,
  aggregated boolean default false);
create index on pgqueuer_log ((1)) where not aggregated;
create index on pgqueuer_log (created);
create index on pgqueuer_log (status);
create index on pgqueuer_log (job_id, created desc);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  with jobs as (
    insert into pgqueuer (queue_manager_id, created, updated, heartbeat, execute_after, status, entrypoint)
    select case phase when 'picked' then md5('w1')::uuid end, least(due, now()), at, at, due, phase::pgqueuer_status, kind
    from generate_series(1, n), coalesce(ended, started, least(due, now())) at returning id
  )
  insert into pgqueuer_log (created, job_id, status, entrypoint, traceback)
  select s.at, id, s.status::pgqueuer_status, kind,
    case s.status when 'failed' then jsonb_build_object('exception_message', error) end
  from jobs, (values (1, 'queued', least(due, now())), (2, 'picked', started), (3, phase, ended)) s(step, status, at)
  where s.at is not null order by id, s.step
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'queued', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'queued', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'picked', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
