-- Changes the jobs that are still as they were shown. It skips locked rows, so it never waits for a worker.
with {found}, target as materialized (
  select * from pgwake_found where pgwake_skip is null
), {freed}{noted}, {woke}
select (select count(*) from freed) as changed, (select count(*) from pgwake_found) as found,
       (select count(*) from woke) as wakeups,
       {fates}{more}
where {path}
