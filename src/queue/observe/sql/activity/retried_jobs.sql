(select {id}, {kind}, null::text, '{outcome}', {ago}, {created}, null::float8, {attempts}, ({error})::text
   from {rows} where {condition} limit {most})
