-- claim
with due as (
  select id from river_job where state = 'available' and scheduled_at <= now() order by priority limit 5 for update skip locked)
update river_job j set state = 'running', attempt = attempt + 1, attempted_at = now() from due where j.id = due.id returning j.*;

-- other: the scheduler
with due as (
  select id from river_job where state = 'scheduled' and scheduled_at <= now() order by priority limit 5 for update skip locked)
update river_job j set state = 'available' from due where j.id = due.id returning j.*;
