-- claim
with due as (
  select id from "public"."oban_jobs" where state = 'available' order by priority limit 5 for update skip locked)
update "public"."oban_jobs" j set state = 'executing', attempted_at = now(), attempt = attempt + 1 from due where j.id = due.id returning j.*;

-- other: the stager
with due as (
  select id from oban_jobs where state = 'scheduled' and scheduled_at <= now() limit 5 for update skip locked)
update oban_jobs j set state = 'available' from due where j.id = due.id returning j.*;

-- other: a rescue
with due as (
  select id from oban_jobs where attempted_at < now() limit 5 for update skip locked)
update oban_jobs j set state = 'available' from due where j.id = due.id returning j.*;
