-- BullMQ, with named workers.
-- states: ready=waiting scheduled=delayed retry=delayed running=active done=completed failed
-- changes: Release Retry RunNow
-- writes Release Retry RunNow: state=waiting process_at_ms=null finished_at_ms=null lock_token=null locked_until_ms=null
-- lacks LeaseEnd: state <> 'running'
-- lacks Ended: is_retry
update story set counter = ends;
update story set type_name = 'default/' || kind;
update story set holder = worker || ' ' || left(md5(worker), 8) where state = 'running';
insert into bullmq.job (queue, id, name, data, state, added_at_ms, process_at_ms, processed_at_ms, finished_at_ms,
  attempts_made, max_attempts, processed_by, lock_token, locked_until_ms, failed_reason)
select 'default', n, kind, payload, word::bullmq.state, pg_temp.ms(added), case word when 'delayed' then pg_temp.ms(due) end,
  pg_temp.ms(started), pg_temp.ms(finished), ends, 3, worker, case state when 'running' then md5(worker)::uuid || ':' || n end,
  case state when 'running' then pg_temp.ms(lease_end) end, error
from story;

-- These stand in for the library's functions. tests/libraries runs the real ones.
create function bullmq.promote(text, text) returns int language sql as $$
  update bullmq.job set state = 'waiting', process_at_ms = null, finished_at_ms = null, lock_token = null, locked_until_ms = null
  where (queue, id) = ($1, $2) returning 0 $$;
create function bullmq.move_active_to_wait(text, text, text, bigint) returns int return bullmq.promote($1, $2);
create function bullmq.reprocess_job(text, text, text, boolean, boolean, boolean) returns int return bullmq.promote($1, $2);
create function bullmq.pause(text, boolean) returns void language sql as $$
  insert into bullmq.meta values ($1, 'paused', $2::int) on conflict (queue, field) do update set value = excluded.value $$;

create temporary view stored as
select data ->> 'order' as order_no, queue || '/' || id as id, to_json(t) as whole,
  pg_temp.state(state::text, to_timestamp(process_at_ms / 1000))
from bullmq.job t;
