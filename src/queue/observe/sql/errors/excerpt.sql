(select case when e is null or octet_length(e) <= {short} then e
    when octet_length(e) > {huge} and {is_one_line} then left(e, {end})
    -- A Python traceback: its first line, the first exception of a chain, and the last frame with its exception.
    when strpos(e, {frame}) > 0 then concat(split_part(left(e, {end}), chr(10), 1), chr(10),
      case when strpos(e, {chain}) > 0 then concat({first_of_chain}, {chain}, chr(10)) end,
      {last_frame})
    when left(e, 1) in ('{', '[') and right(ending, 1) in ('}', ']')
      then case when length(left(e, {json} + 1)) <= {json} then e else left(e, {short}) || {gap} || right(ending, {short}) end
    else concat(left(e, {start}), {gap}, right(ending, {end}), chr(10) || coalesce({inner_causes})) end
   from (select case when e is null or octet_length(e) <= {huge} or {is_one_line} then e
      -- Each function would decompress the stored value again, so this does it once.
      when octet_length(e) <= {searched} then e || ''
      else concat(left(e, {half}), {gap}, {last_half}) end
    from (select ({error})::text offset 0) pgwake_stored(e) offset 0) pgwake_error(e),
    lateral (select case when octet_length(e) <= {huge} then e else {last_part} end) pgwake_end(ending))
