-- Whether most finished jobs were updated at their end.
select count(*) filter (where ({is_done}) and ({is_touched})) * 2 > count(*) filter (where {is_done}) as marks_ends,
       count(*) < {LIMIT} as is_small
from (select * from {relation} limit {LIMIT}) t
