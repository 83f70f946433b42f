-- What keeps one waiting job from starting.
select {shown_why} as unclaimable, {obstacle},
       {awaited} as awaited, {first_job} as first_in_line
from (select {key} as key, {unclaimable} as why from {table} t where {has_id} limit 1) k
left join lateral (
  select * from ({holder}) h where k.key is not null limit 1
) h(what, job, worker, since, is_stuck) on true
left join lateral (select * from ({first_in_line}) f where k.key is not null limit 1) f(what, job) on true
