-- other: the search for retries
SELECT "Id" FROM "cap"."published" WHERE "Retries" < 50 LIMIT 200 FOR UPDATE SKIP LOCKED;
