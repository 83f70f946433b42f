(select f.id, f.kind, null::text, 'dead', f.ago, f.created, null::float8, null::int8, f.error
   from (select {id}, {kind}, {ago}, {created}, {given_up}, ({error})::text
         from {rows}{order} limit {MOST_FAILED}) f(id, kind, ago, created, is_given_up, error)
   where f.is_given_up is not true)
