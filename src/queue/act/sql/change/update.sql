freed as (
  update {table} t set {set}
  from target g where t.ctid = g.pgwake_at and t.tableoid = g.pgwake_part
  returning g.pgwake_id as id{returning}
)
