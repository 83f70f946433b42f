-- claim
with available_task as (
  select id from underway.task where state = 'pending' order by priority desc limit 5 for update skip locked)
update underway.task j set state = 'in_progress', last_heartbeat_at = now() from available_task where j.id = available_task.id returning j.*;

-- other: the end of stale tasks
with due as (
  select id from underway.task where last_heartbeat_at < now() limit 5 for update skip locked)
update underway.task j set state = 'failed' from due where j.id = due.id returning j.*;
