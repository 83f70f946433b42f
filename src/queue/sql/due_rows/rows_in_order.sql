select {columns}
from {table} t
where {state} and {due} {until} and {due} {since}{filter}
order by {due}, {id}
limit {limit}{lock}
