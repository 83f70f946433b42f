select pgwake_followed.id, f.state, f.attempts
from unnest({ids}) pgwake_followed(id), lateral (
  select * from ({lookups}) f(state, attempts) limit 1
) f
