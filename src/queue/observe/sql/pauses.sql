select p.name::text as name, coalesce(p.since::timestamptz, now()) as since, p.since is null as began_earlier,
       coalesce(p.who::text, '') as who, {is_kind} as is_kind
from ({list}) p(name, since, who) where p.name is not null
