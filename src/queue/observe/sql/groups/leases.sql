
full join (
  -- Of thousands, only the first $4 are listed, and those that a finding may be about.
  with n as materialized (
    select l.*, row_number() over () as place
    from ({leases}) l(id, token, holder, kind, until, attempts, most, queue, started, expiries, hint, timeout, unlocked, beat, due)
    where exists (select from pgwake_groups where state = {running})
  )
  select * from n where place <= $4 or (select count(*) from n) <= {few} or place in (
    (select distinct on (kind) place from n order by kind, coalesce(started, hint), place limit 200)
    union all (select place from n where unlocked limit 200)
    union all (select place from n where beat is not null order by beat limit 200)
    union all (select distinct on (kind) place from n order by kind, started desc nulls last, place limit 200))
) l on false
