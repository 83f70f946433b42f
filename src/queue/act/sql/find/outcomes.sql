select count(*) filter (where j.state in ('failed', 'cancelled') or j.state = 'scheduled' and j.due > now() or {is_at_limit}) as failed,
       count(*) filter (where (j.state in ('ready', 'running', 'blocked') or j.state = 'scheduled' and j.due <= now())
                          and not {is_at_limit}) as waiting
from unnest({WANTED_IDS}) wanted(id)
cross join lateral (
{job}
) j
