with w as materialized (
  {ready}
)
select r.* from (
  select w.* from w{expired}
) r order by r.due, r.id limit {limit}
