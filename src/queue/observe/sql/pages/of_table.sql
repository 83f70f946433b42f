unnest({pages}) pgwake_range(first), lateral (
    select t.*, t.ctid, t.tableoid, t.xmin, t.xmax from {from} where {on_page} limit {most}) t where {is}
