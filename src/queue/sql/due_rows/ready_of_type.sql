select {columns}
from {table} t
where {ready} and ({job_type}, {run_at}) >= (k.job_type, to_timestamp({MARK}))
  and ({job_type}, {run_at}) {compare} (k.job_type, {last}::timestamptz){filter}
order by {job_type}, {run_at}, {id}
limit {limit}{lock}
