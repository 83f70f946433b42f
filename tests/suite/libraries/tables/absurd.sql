-- Absurd: a task has a run for each attempt, and pgwake shows the last one.
-- states: ready=pending scheduled=sleeping retry=pending running done=completed failed cancelled
-- changes: Release GiveUp RunNow
-- writes Release: state=pending last_attempt_run=* run=*
-- writes GiveUp: state=cancelled run=*
-- writes RunNow: run=*
-- lacks Ended: state = 'cancelled'
-- lacks Worker LeaseEnd: state <> 'running'
-- lacks Error: is_retry
update story set counter = attempts + waits::int;
update story set type_name = 'mail/' || kind, error_line = 'Error: ' || error;
update story set word = 'pending' where state = 'scheduled';
update story set added = ended where is_retry;
insert into absurd.t_mail select uuid, kind, payload, 3, word, uuid from story;
insert into absurd.r_mail (run_id, task_id, attempt, state, available_at, created_at)
select uuid, uuid, attempts + 1, word, due, added from story where waits;
insert into absurd.r_mail (run_id, task_id, attempt, state, claimed_by, claim_expires_at, available_at, created_at,
  started_at, completed_at, failed_at, failure_reason)
select case when is_retry then gen_random_uuid() else uuid end, uuid, attempts, case when is_retry then 'failed' else word end,
  worker, lease_end, due, added, started, case state when 'done' then ended end, case when error is not null then ended end,
  case when error is not null then jsonb_build_object('name', 'Error', 'message', error) end
from story where started is not null;

-- These stand in for the library's functions. tests/libraries runs the real ones.
create table absurd.w_mail (task_id uuid, run_id uuid);
create function absurd.fail_run(queue text, run uuid, reason jsonb, retry_at timestamptz) returns void language sql as $$
  with failed as (
    update absurd.r_mail set state = 'failed', failed_at = now(), failure_reason = reason where run_id = run returning *
  ), next as (
    insert into absurd.r_mail (run_id, task_id, attempt, state, available_at)
    select gen_random_uuid(), task_id, attempt + 1, 'pending', coalesce(retry_at, now()) from failed returning *
  )
  update absurd.t_mail k set state = 'pending', last_attempt_run = next.run_id from next where k.task_id = next.task_id $$;
create function absurd.cancel_task(queue text, task uuid) returns void language sql as $$
  update absurd.t_mail set state = 'cancelled' where task_id = task;
  update absurd.r_mail set state = 'cancelled' where task_id = task and state <> 'failed' $$;

create temporary view stored as
select k.params ->> 'order' as order_no, r.run_id as id, pg_temp.state(r.state, r.available_at),
  to_jsonb(k) || jsonb_build_object('run', r) as whole
from absurd.t_mail k join absurd.r_mail r on r.run_id = k.last_attempt_run;
