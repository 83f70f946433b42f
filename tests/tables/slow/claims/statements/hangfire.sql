-- claim
UPDATE "hangfire"."jobqueue" SET "fetchedat" = NOW() WHERE "id" = (
  SELECT "id" FROM "hangfire"."jobqueue" WHERE ("fetchedat" IS NULL OR "fetchedat" < NOW() - INTERVAL '30 min') FOR UPDATE SKIP LOCKED LIMIT 1);

-- claim
SELECT "id" FROM "hangfire"."jobqueue" WHERE ("fetchedat" IS NULL OR "fetchedat" < NOW() - INTERVAL '30 min') LIMIT 1;

-- other: a heartbeat
UPDATE "hangfire"."jobqueue" SET "fetchedat" = NOW() WHERE "id" = 1;
