-- Graphile Worker 0.18, which deletes the jobs that succeed.
-- args: --profile graphile-worker
-- types: mail report
create schema graphile_worker;
create table graphile_worker._private_tasks (
  id int generated always as identity primary key, identifier text not null unique);
create table graphile_worker._private_job_queues (
  id int generated always as identity primary key, queue_name text not null unique, locked_at timestamptz,
  locked_by text, is_available boolean not null generated always as (locked_at is null) stored);
create table graphile_worker._private_jobs (
  id bigint generated always as identity primary key, job_queue_id int, task_id int not null,
  payload json not null default '{}', priority smallint not null default 0, run_at timestamptz not null,
  attempts smallint not null, max_attempts smallint not null default 25, last_error text,
  created_at timestamptz not null, updated_at timestamptz not null, key text unique, locked_at timestamptz,
  locked_by text, revision int not null default 0, flags jsonb,
  is_available boolean not null generated always as (locked_at is null and attempts < max_attempts) stored);
create index on graphile_worker._private_jobs (priority, run_at) include (id, task_id, job_queue_id)
  where is_available = true;
create index on graphile_worker._private_jobs (priority, run_at) include (id, task_id)
  where is_available = true and job_queue_id is null;

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into graphile_worker._private_tasks (identifier) values (kind) on conflict do nothing;
  insert into graphile_worker._private_jobs (task_id, run_at, attempts, last_error, created_at, updated_at,
    locked_at, locked_by)
  select (select id from graphile_worker._private_tasks where identifier = kind), due,
    case phase when 'failed' then 25 when 'locked' then 1 else 0 end, error, least(due, now()),
    coalesce(ended, started, least(due, now())),
    case phase when 'locked' then started end, case phase when 'locked' then 'w1' end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'locked', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
