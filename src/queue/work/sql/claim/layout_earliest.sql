select extract(epoch from r.due - now())::text as seconds
from (
  (select now() as due from {table} t where {is_ready}{filter} limit 1)
  union all (select {due} from {table} t where {is_later}{filter} order by {order} limit 1)
  union all (select greatest({lease_end}, now()) from {table} t where {is_leased}{filter} order by 1 limit 1)
) r
where isfinite(r.due)
order by r.due
limit 1
