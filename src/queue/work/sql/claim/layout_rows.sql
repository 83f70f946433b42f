select {place}, {id} as id, {due} as due, {expired} as expired, {timed} as timed,
       {expired} and {exhausted} as exhausted, {expired} and {suspect} as suspect, {lease_end} as lease_end
from {table} t
where {is_wanted}
order by {order}
limit {limit}{lock}
