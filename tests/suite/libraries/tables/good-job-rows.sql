-- What the releases of GoodJob share.
-- states: ready scheduled running done failed
update story set type_name = 'default/' || kind, error_line = 'IOError: ' || error;
insert into good_jobs (id, active_job_id, queue_name, priority, job_class, serialized_params, created_at, updated_at,
  scheduled_at, performed_at, finished_at, executions_count, error, error_event)
select uuid, uuid, 'default', 0, kind, active_job::jsonb, added, changed, due, case when not waits then started end, finished,
  attempts, error_line, case when is_retry then 3 when state = 'failed' then 4 end
from story;
select pg_advisory_lock(('x' || left(md5('good_jobs-' || uuid), 16))::bit(64)::bigint) from story where worker = 'w-west';

create temporary view stored as
select order_no, id, to_jsonb(t) - 'updated_at' as whole,
  case when finished_at is not null and t.error is null then 'done'
       when finished_at is not null then 'failed'
       when to_jsonb(t) ->> 'locked_by_id' is not null or worker = 'w-west' then 'running'
       else pg_temp.by_due(scheduled_at) end as state
from good_jobs t join story on id = uuid;
