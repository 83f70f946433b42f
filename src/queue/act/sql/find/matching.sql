-- Comparing errors is slow, so it checks only the first rows. The last of them is returned even if it doesn't fit, to say
-- that there may be more. For a cause, the caller compares the errors.
select id, place, version, identity, failures, fits, n >= {LIMIT} as is_last, state,
       case when fits and {CAUSE} is not null then {error} end as error,
       kind, added
from (
  select b.*, row_number() over () as n, coalesce(
    {ERROR} is null or strpos(lower(b.error), lower({ERROR})) > 0, false) as fits
  from (select * from (
{jobs}
  ) j limit {LIMIT}) b
) s
where fits or n >= {LIMIT}
