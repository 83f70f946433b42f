-- claim
with due as (
  select id from awa.jobs_hot where state = 'available' and run_at <= now() order by priority, run_at limit 5 for update skip locked)
update awa.jobs_hot j set state = 'running', attempt = attempt + 1, run_lease = run_lease + 1 from due where j.id = due.id returning j.*;

-- other: a rescue
with due as (
  select id from awa.jobs_hot where heartbeat_at < now() limit 5 for update skip locked)
update awa.jobs_hot j set heartbeat_at = null from due where j.id = due.id returning j.*;

-- other: the aging of priorities
with due as (
  select id from awa.jobs_hot where run_at <= now() order by run_at limit 5 for update skip locked)
update awa.jobs_hot j set priority = priority - 1 from due where j.id = due.id returning j.*;
