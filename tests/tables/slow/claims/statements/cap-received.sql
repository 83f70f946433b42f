-- other: the search for retries
SELECT "Id" FROM "cap"."received" WHERE "Retries" < 50 LIMIT 200 FOR UPDATE SKIP LOCKED;
