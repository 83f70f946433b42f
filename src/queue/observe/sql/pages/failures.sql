-- One in $2 of the failed jobs on the pages $1. $3 limit of jobs.
select {id}, {kind}, {error}, f.ended, false as waits, f.is_given_up
from (
  select j.* from unnest($1::int8[]) pgwake_range(first), lateral (
    {sources}
  ) j limit $3
) f(id, kind, error, ended, is_given_up)
