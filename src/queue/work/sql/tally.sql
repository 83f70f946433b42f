select {status}::text as status, count(*) as jobs from {table} t group by 1
