select {id}::text as id from {table} t where {is_at_limit}{filter} limit {LIMIT}
