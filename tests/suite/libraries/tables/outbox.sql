-- pgwake's own outbox.
-- options: --queue outbox
-- states: ready=PENDING scheduled=PENDING running=PROCESSING done=SENT failed=FAILED
-- changes: Release Retry GiveUp RunNow Undo Work
-- writes Release: locked_by=null locked_until=null lease_token=null expiries=kept|+1
-- writes Release Retry: status=PENDING
-- writes Retry RunNow: next_attempt_at=now
-- writes Retry: max_attempts=kept|+1 expiries=0
-- writes GiveUp: status=FAILED last_error=*
-- lacks Worker LeaseEnd: state <> 'running'
-- lacks Ended: state <> 'done'
update story set counter = failures;
insert into pgwake.outbox (topic, payload, status, next_attempt_at, created_at, attempts, started_at, sent_at, last_error,
  locked_by, locked_until, lease_token)
select kind, payload, word, nullif(due, added), added, failures, started, case state when 'done' then ended end, error,
  case state when 'running' then worker end, case state when 'running' then lease_end end, case state when 'running' then uuid end
from story order by n;

create temporary view stored as
select payload ->> 'order' as order_no, id, pg_temp.state(status, next_attempt_at), to_json(t) as whole from pgwake.outbox t;
