-- Some programs leave out the zeros at the end of a fraction, so the longest counts.
select name, count(*) filter (where is_time) * 2 > count(*) as are_times,
       mode() within group (order by substr(value, 11, 1) = 'T') filter (where is_time) as has_t,
       coalesce(max(length(substring(value from '[.]([0-9]+)'))) filter (where is_time), 0) as digits,
       mode() within group (order by coalesce(substring(substr(value, 17) from '(Z|[+-][0-9:]+)$'), '')) filter (where is_time) as zone
from (
  {values}
) v(name, value), lateral (select value ~ '{iso_time}' as is_time) i
group by name
