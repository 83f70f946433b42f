full join (
  -- Of thousands, only the first ones are listed, and those that a finding may be about.
  with n as materialized (
    select l.*, row_number() over () as place
    from ({leases}) l
    where exists (select from pgwake_groups where state = {running})
  )
  select * from n where place <= {FIRST_LEASES} or (select count(*) from n) <= {few} or place in (
    (select place from (
       select distinct on (kind) place, coalesce(started, hint) as since from n order by kind, coalesce(started, hint), place
     ) longest order by since, place limit 200)
    -- The first ones may all be leftovers.
    union all (select place from n where until between now() - interval '7 days' and now() order by place limit {FIRST_LEASES})
    union all (select place from n where unlocked limit 200)
    union all (select place from n where beat is not null order by beat limit 200)
    union all (select distinct on (kind) place from n order by kind, started desc nulls last, place limit 200))
) l on false
