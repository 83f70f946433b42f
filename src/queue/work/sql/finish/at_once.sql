-- Like `fenced.sql`, but waits for locked rows. It locks each row once instead of twice, which saves a quarter of the work.
-- The caller sets a very short lock timeout, and then falls back to the other statement. If a row changes while it waits,
-- the server checks the conditions again. Manual: "Read Committed Isolation Level".
with did as (
  {write} {input}
  where {is_leased}
  returning f.place{is_kept_open}
)
-- A row for each job would cost more than checking the tokens. So one row has `all`, or the places of the finished jobs.
select case when (select count(*) from {finished}) = cardinality({WANTED_IDS}) then 'all'
            else array(select place from {finished})::text end as finished{kept_open}
where {usual_path}
