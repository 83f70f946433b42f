-- delayed_job under Active Job: YAML, locks of four hours, and failed jobs are deleted.
-- states: ready scheduled running done failed
-- changes: Release Retry GiveUp RunNow Undo
-- writes Release Retry: locked_by=null locked_at=null
-- writes Retry: failed_at=null attempts=0
-- writes Retry RunNow: run_at=now
-- writes GiveUp: failed_at=now last_error=*
-- lacks Row: state in ('done', 'failed')
-- lacks Worker LeaseEnd: state <> 'running'
update story set counter = failures;
update story set type_name = 'default/' || kind;
call pg_temp.lease_for_four_hours();
insert into delayed_jobs (id, handler, queue, attempts, last_error, run_at, locked_at, locked_by, created_at, updated_at)
select n, format('--- !ruby/object:ActiveJob::QueueAdapters::DelayedJobAdapter::JobWrapper
job_data:
  job_class: %s
  job_id: %s
  queue_name: default
  arguments:
  - order: %s
    to: %s
    _aj_ruby2_keywords:
    - order
    - to
  executions: 0
', kind, uuid, order_no, payload ->> 'to'), 'default', failures, error || E'\napp/jobs/job.rb:4:in `perform''', due,
  case state when 'running' then started end, case state when 'running' then worker end, added, coalesce(ended, added)
from story where finished is null;

create temporary view stored as
select id + 4700 as order_no, id, to_jsonb(t) - 'updated_at' as whole,
  case when failed_at is not null then 'failed' when locked_at is not null then 'running' else pg_temp.by_due(run_at) end as state
from delayed_jobs t;
