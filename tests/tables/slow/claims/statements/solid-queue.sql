-- claim
SELECT "id", "job_id" FROM "solid_queue_ready_executions" ORDER BY "priority", "job_id" LIMIT 3 FOR UPDATE SKIP LOCKED /*application='Shop'*/;

-- claim
SELECT "id", "job_id" FROM "solid_queue_ready_executions" ORDER BY "solid_queue_ready_executions"."priority" LIMIT 3 FOR UPDATE;

-- other: the dispatcher
SELECT "id", "job_id" FROM "solid_queue_scheduled_executions" ORDER BY "scheduled_at" LIMIT 3 FOR UPDATE SKIP LOCKED;

-- other: a discard
SELECT "id", "job_id" FROM "solid_queue_ready_executions" ORDER BY "job_id" LIMIT 3 FOR UPDATE;
