-- Changes the jobs whose id, token and state show that the caller still holds the lease.
--
-- Rows that another session has locked are skipped, which also avoids deadlocks. Waiting for one row that somebody holds
-- in an open transaction would let the whole batch's leases expire. `still` tells such rows from lost leases.
with held as materialized (
  select {place}, {id} as id, f.*
  from {input} join {table} t on {is_leased}
  {lock} of t skip locked
), did as (
  {write} held f
  where {is_same_row}
  returning f.place::text as place, ({gave_up}) as gave_up{new_token}
)
select *, false as is_skipped from did where {usual_path}
-- These rows were locked and yet not changed, as when a trigger skips them.
union all select f.place::text, false{no_token}, true from held f where f.place::text not in (select place from did)
