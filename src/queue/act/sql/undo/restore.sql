-- Each saved job comes with the place and the version of its row. The audit has this as a retry, or as a run-now.
with target as materialized (
  select pgwake_row.*, pgwake_n, pgwake_job -> 'was' as pgwake_was,
         -- An outcome keeps the wake-up from naming a job that isn't due.
         case when pgwake_job -> 'is_due' = 'false' then 0 end as pgwake_outcome
  from jsonb_array_elements({SAVED_JOBS}) with ordinality pgwake_saved(pgwake_job, pgwake_n), lateral (
    select {columns}
    from {from}
    where t.ctid = (pgwake_job ->> 'place')::tid and {version} = pgwake_job ->> 'version'
    for update of {locked} skip locked) pgwake_row
), {freed}{noted}, {woke}
select (select count(*) from {changed}) as changed, (select count(*) from target) as found,
       (select count(*) from woke) as wakeups,
       array(select pgwake_n from {restored}) as numbers
where {path}
