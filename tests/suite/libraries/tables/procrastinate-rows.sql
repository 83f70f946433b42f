-- What the releases of Procrastinate share. Times are in its events, and errors are nowhere.
-- states: ready=todo scheduled=todo running=doing done=succeeded failed cancelled=aborted
-- changes: Release GiveUp
-- writes Release Retry: status=todo attempts=+1
-- writes Release Retry RunNow: scheduled_at=now
-- writes GiveUp: status=cancelled
-- lacks Error: true
-- lacks Worker LeaseEnd: state <> 'running'
update story set counter = ends;
insert into words values ('cancelled', 'cancelled');
update story set type_name = 'default/' || kind;
insert into procrastinate_jobs (id, queue_name, task_name, args, status, scheduled_at, attempts)
select n, 'default', kind, payload, word::procrastinate_job_status, nullif(due, added), ends from story;
insert into procrastinate_events (job_id, type, at)
select n, type::procrastinate_job_event_type, at
from story, lateral (values ('deferred', added), ('started', started),
                            (case when is_retry then 'deferred_for_retry' else word end, ended)) event(type, at)
where at is not null order by at;

-- These stand in for the library's functions. tests/libraries runs the real ones.
create function procrastinate_retry_job(bigint, timestamptz, integer, varchar, varchar) returns void language sql as $$
  update public.procrastinate_jobs set status = 'todo', scheduled_at = $2, attempts = attempts + 1 where id = $1 $$;
create function procrastinate_cancel_job(bigint, boolean, boolean) returns bigint language sql as $$
  update public.procrastinate_jobs set status = 'cancelled' where id = $1 returning id $$;

create temporary view stored as
select args ->> 'order' as order_no, id, pg_temp.state(status::text, scheduled_at), to_json(t) as whole from procrastinate_jobs t;
