select {columns}
  from {from}
  -- The versions identify the jobs. The ctids only speed up the lookup: they aren't unique across partitions.
  where t.ctid = any ({places}) and {version} = any ({versions})
    -- COALESCE keeps a partial index from matching. With stale statistics, the planner would prefer such an index to a
    -- TID scan, and read every job in that state.
    and coalesce({is_in_state}, false){further}
