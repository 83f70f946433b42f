-- claim
with selected_jobs as (
  select id from "chancy_jobs" where queue = 'mail' and scheduled_at <= now() order by priority desc limit 5 for update skip locked)
update "chancy_jobs" j set started_at = now(), taken_by = 'w' from selected_jobs where j.id = selected_jobs.id returning j.*;

-- other: a rescue
with lost as (
  select id from "chancy_jobs" where state = 'running' limit 5 for update skip locked)
update "chancy_jobs" j set state = 'pending', taken_by = null, started_at = null from lost where j.id = lost.id returning j.*;
