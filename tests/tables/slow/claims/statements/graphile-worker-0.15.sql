-- claim
with due as (
  select id from "graphile_worker".jobs where is_available = true and run_at <= now() order by priority limit 5 for update skip locked)
update "graphile_worker".jobs j set attempts = attempts + 1, locked_by = 'w', locked_at = now() from due where j.id = due.id returning j.*;

-- other: a rescue
update "graphile_worker".jobs set locked_at = null, locked_by = null where locked_at < now() - interval '4 h';
