select pgwake_followed.id, f.state, f.attempts, f.last_run
from unnest({ids}) pgwake_followed(id), lateral (
  select * from ({lookups}) f(state, attempts, last_run) limit 1
) f
