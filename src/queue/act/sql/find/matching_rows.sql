    (select {shown}, ({error})::text as error, {state}::text as state,
            {kind} as kind, {added} as added
     from {rows}{also}
       and {matches_in_state}
       and {matches}{order} limit {LIMIT})
