with added as (
  {insert}
)
select id from added where {usual_path}
