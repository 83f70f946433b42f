-- claim
UPDATE "delayed_jobs" SET locked_at = '2026-01-01', locked_by = 'w' WHERE id IN (
  SELECT "delayed_jobs"."id" FROM "delayed_jobs" WHERE run_at <= '2026-01-01' AND locked_at IS NULL LIMIT 1 FOR UPDATE) RETURNING *;

-- other: a worker's exit
UPDATE "delayed_jobs" SET "locked_at" = NULL, "locked_by" = NULL WHERE "locked_by" = 'w';
