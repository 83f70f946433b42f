-- The jobs that keep coming back, the worst first.
select {id} as id, {kind} as kind, r.attempts, r.lost, {error} as error, count(*) over () as jobs,
       r.backs_off is true and r.lost >= {many_lost} is not true as backs_off,
       r.age_s, {previous_holder} as previous_holder
from (
  {sources}
) r(id, kind, attempts, lost, error, backs_off, age_s, previous_holder)
order by r.lost >= {many_lost} is true desc, r.backs_off is true, r.attempts desc, length(r.id), r.id
limit {MOST_RESULTS}
