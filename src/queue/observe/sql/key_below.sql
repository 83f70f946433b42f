select b.key::text as key from (
  select {key} as key from {table} t where {key} < {SLICE_HIGH}::{cast} order by {key} desc offset {OFFSET} limit 1
) b
