select {columns}
from {table} t
where {id} = any (array(
    (select {id} from {table} t
     where {running} and {until} <= now() and {until} >= to_timestamp({MARK}) and {place} <= now(){filter}
     order by {until} limit {most})
    union all
    (select {id} from {table} t
     where {running} and {until} is null and {place} <= now(){filter}
     order by {until} limit {most})))
  and {running_by_key} and {due} <= now()
order by {place}, {id}
limit {limit}{lock}
