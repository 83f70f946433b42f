-- claim
SELECT "good_jobs".* FROM "good_jobs" WHERE "id" IN (
  WITH "rows" AS MATERIALIZED (SELECT "id" FROM "good_jobs" WHERE "finished_at" IS NULL AND "good_jobs"."scheduled_at" <= now())
  SELECT "id" FROM "rows" WHERE pg_try_advisory_lock(hashtext("id"::text)) LIMIT 1);

-- claim
with due as (
  select id from good_jobs where scheduled_at <= now() limit 5 for no key update skip locked)
update good_jobs j set performed_at = now() from due where j.id = due.id returning j.*;

-- other: the lock on a known job
SELECT "good_jobs".* FROM "good_jobs" WHERE "id" IN (
  WITH "rows" AS MATERIALIZED (SELECT "id" FROM "good_jobs" WHERE "active_job_id" = gen_random_uuid())
  SELECT "id" FROM "rows" WHERE pg_try_advisory_lock(hashtext("id"::text)) LIMIT 1);
