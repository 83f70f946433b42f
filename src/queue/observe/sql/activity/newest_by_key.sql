(
     (select * from {table} t order by {id} desc limit {LIMIT})
     -- With a long backlog the newest rows are all still waiting, so it also reads back from where the workers are.
     union all
     (select * from {table} t where {id} <= ({reached})
        and {id} < (select {id} from {table} t order by {id} desc offset {LIMIT} - 1 limit 1)
      order by {id} desc limit {LIMIT})
   ) t
