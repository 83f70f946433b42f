(select {id}, {kind}, {attempts}, {lost}, ({error})::text,
          {backs_off}, nullif({age}, 0)::float8, ({previous_holder})::text
   from {rows} where {attempts} >= {many_attempts}{has_error} or {lost} >= {many_lost})
