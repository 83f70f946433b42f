-- claim
SELECT "id", "started_at" FROM "django_tasks_database_dbtaskresult"
WHERE ("status" = 'READY' AND "run_after" <= now()) ORDER BY "priority" DESC LIMIT 1 FOR UPDATE SKIP LOCKED;

-- other: a list
SELECT "id", "started_at" FROM "django_tasks_database_dbtaskresult"
WHERE "status" = 'READY' LIMIT 21;
