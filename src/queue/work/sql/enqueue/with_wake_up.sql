with added as (
  {insert}
), woke as (
  select pg_notify({channel}, case when now() <> any ({RUN_ATS}) then 'ready'
    else concat('ready ', extract(epoch from now())) end) from (select 1 from added limit 1) a
)
select id from added where case when {usual_path} then (select count(*) from woke) >= 0 end
