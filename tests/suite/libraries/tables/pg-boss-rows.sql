-- What the releases of pg-boss share. The jobs may run for an hour.
-- states: ready=created scheduled=created retry running=active done=completed failed cancelled
-- changes: Release Retry GiveUp Undo
-- writes Release: state=retry start_after=now keep_until=* output=* heartbeat_on=null
-- writes Retry: state=retry retry_limit=+1 completed_on=null
-- writes Retry RunNow: start_after=now keep_until=*
-- writes GiveUp: state=cancelled completed_on=now
-- lacks Worker: true
-- lacks LeaseEnd: state <> 'running'
-- lacks Ended: is_retry
update story set counter = greatest(attempts - 1, 0);
update story set holder = case state when 'running' then 'a worker of ' || kind end;
insert into pgboss.job (id, name, data, state, retry_count, start_after, created_on, started_on, completed_on, keep_until, output)
select uuid, kind, payload, word::pgboss.job_state, counter, due, added, started, finished,
  due + interval '14 days', case when error is not null then jsonb_build_object('message', error) end
from story;

create temporary view stored as
select data ->> 'order' as order_no, pg_temp.state(state::text, start_after), to_json(t) as whole,
  case when (table pgboss.version) > 20 then name || '/' else '' end || id as id
from pgboss.job t;
