{from} where t.ctid = any (array(
    select p.ctid from unnest({pages}) pgwake_range(first),
      lateral (select t.ctid from {from} where {on_page} and {is} limit {most}) p))
  and {is}
