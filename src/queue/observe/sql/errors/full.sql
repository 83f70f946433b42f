(select case when e is null or length(left(e, {full} + 1)) <= {full} then e
    else concat_ws(chr(10), left(e, {start}), {gap}, right(e, {end})) end
   from (select ({error})::text offset 0) pgwake_error(e))
