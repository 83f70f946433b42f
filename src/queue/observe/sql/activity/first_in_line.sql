union all
  select f.what::text, f.job::text, null, null, false, true, (select -({waited_s}) from {table} t where {is_first} limit 1)
  from (select * from ({select}) f where k.key is not null limit 1) f(what, job)
