-- Quartz in a cluster, with triggers that fire once. Whether a job succeeds or throws, its trigger is deleted.
-- states: ready=WAITING scheduled=WAITING running=COMPLETE done failed
-- changes: Retry
-- lacks Row: state in ('done', 'failed')
-- lacks Attempts Added Error Ended: true
call pg_temp.never_retry();
call pg_temp.lease_by_heartbeat();
update story set type_name = 'DEFAULT/' || kind;
insert into qrtz_scheduler_state select 'shop', worker, pg_temp.ms(lease_end) - 15000, 7500 from workers;
alter table qrtz_triggers add job_data bytea;
insert into qrtz_triggers
select 'shop', n, 'DEFAULT', kind, 'DEFAULT', word, case when waits then pg_temp.ms(due) else -1 end,
  case when waits then -1 else pg_temp.ms(due) end,
  -- A map of strings, as Java serializes it.
  '\xaced000573720015'::bytea || 'org.quartz.JobDataMap' || (
    select string_agg('t' || int2send(length(part)::int2) || convert_to(part, 'UTF8'), '')
    from unnest(array['order', order_no::text, 'to', payload ->> 'to']) part) || 'x'
from story where finished is null;
insert into qrtz_fired_triggers
select 'shop', worker || n, n, 'DEFAULT', kind, 'DEFAULT', worker, 'EXECUTING', pg_temp.ms(started), pg_temp.ms(due)
from story where state = 'running';

create temporary view stored as
select trigger_name::int + 4700 as order_no, 'shop/DEFAULT/' || trigger_name as id, to_json(t) as whole,
  pg_temp.state(trigger_state, to_timestamp(next_fire_time / 1000))
from qrtz_triggers t;
