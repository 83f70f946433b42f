-- tables: procrastinate-3.0.sql
-- Procrastinate 3.10, which records its workers.
-- args: --profile procrastinate
-- types: default/mail default/report
create table procrastinate_workers (id bigint primary key, last_heartbeat timestamptz not null);
create index on procrastinate_workers (last_heartbeat);
alter table procrastinate_jobs add worker_id bigint references procrastinate_workers on delete set null;
create index on procrastinate_jobs (worker_id) where worker_id is not null and status = 'doing';
create index on procrastinate_jobs (priority desc, id) where status = 'todo';
drop function public.add_jobs;

-- Without the setting, a foreign key's check keeps a plan that was made for a tiny table.
create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql
  set enable_seqscan = off as $$
  -- A lease lives by its worker's heartbeat.
  insert into procrastinate_workers select 1, now() where phase = 'doing' and n > 0
  on conflict (id) do update set last_heartbeat = now();
  with jobs as (
    insert into procrastinate_jobs (queue_name, task_name, status, scheduled_at, attempts, worker_id)
    select 'default', kind, phase::procrastinate_job_status, case when due > now() then due end,
      (ended is not null)::int, case phase when 'doing' then 1 end
    from generate_series(1, n) returning id, scheduled_at
  )
  insert into procrastinate_events (job_id, type, at)
  select id, e.type::procrastinate_job_event_type, e.at
  from jobs, lateral (values
    (1, 'deferred', least(due, now())), (2, 'scheduled', scheduled_at), (3, 'started', started), (4, phase, ended)
  ) e(step, type, at)
  where e.at is not null order by id, e.step
$$;
