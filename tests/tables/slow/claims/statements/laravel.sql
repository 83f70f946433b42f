-- setup
create schema other;
create table other.jobs (reserved_at int);

-- claim
select * from "jobs" where "queue" = 'mail' and (("reserved_at" is null and "available_at" <= 9) or ("reserved_at" <= 1))
order by "id" limit 1 FOR UPDATE SKIP LOCKED;

-- other: the second step
update "jobs" set "reserved_at" = 9, "attempts" = 1 where "id" = 1;

-- other: the lock before a delete
select * from "jobs" where "id" = 1 limit 1 for update;

-- other: another schema's claim
select * from other.jobs where reserved_at is null for update skip locked;
