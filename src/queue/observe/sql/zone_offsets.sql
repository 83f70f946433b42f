-- Seconds east of UTC. $1 zones, $2 ages in days. A name that the server doesn't know would fail the statement.
with known as materialized (
  select zone from unnest($1::text[]) zone
  where lower(zone) = any (array(select lower(name) from pg_timezone_names union all select lower(abbrev) from pg_timezone_abbrevs))
)
select k.zone, array(
  select date_part('epoch', (z.at at time zone k.zone) - (z.at at time zone 'UTC'))::int4
  from unnest($2::int8[]) d(days), lateral (select now() - d.days * interval '24 hours') z(at) order by d.days) as offsets
from known k
