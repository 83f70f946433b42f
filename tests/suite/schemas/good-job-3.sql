-- tables: good-job.sql
-- GoodJob before 3.29. Only a session can hold a running job.
-- args: --profile good-job-3
-- types: default/mail default/report
alter table good_jobs drop locked_by_id, drop locked_at, drop lock_type;
drop function public.add_running;

create or replace function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into good_jobs (id, active_job_id, queue_name, priority, job_class, serialized_params, created_at, updated_at,
    scheduled_at, performed_at, finished_at, executions_count, error)
  select id, id, 'default', 0, kind, jsonb_build_object('job_class', kind), least(due, now()),
    coalesce(ended, started, least(due, now())), due, started, ended, (started is not null)::int, error
  from (select gen_random_uuid() from generate_series(1, n)) ids(id)
$$;
