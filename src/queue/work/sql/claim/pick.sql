select r.id::text as id from (
  {rows}
) r
