select id::int8, newest::int8, missing::int8 from (
  select id, first_value(id) over down as newest, id - lead(id) over down - 1 as missing
  from (select {id} as id from {table} t order by {id} desc limit {LIMIT}) r window down as (order by id desc)
) g where missing is distinct from 0 limit {MOST_RESULTS}
