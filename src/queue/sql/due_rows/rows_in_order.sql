select {columns}
from {table} t
where {state} and {due} {compare} {last} and {due} {since}{filter}
order by {due}, {id}
limit {limit}{lock}
