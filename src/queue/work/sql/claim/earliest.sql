select (case when isfinite(r.due) then extract(epoch from r.due - now()) else 0 end)::text as seconds
from (
  {first}
) r
