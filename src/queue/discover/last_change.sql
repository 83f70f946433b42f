-- Whether most finished jobs were updated at their end. $1 limit of rows.
select count(*) filter (where ({is_done}) and ({is_touched})) * 2 > count(*) filter (where {is_done}) as marks_ends,
       count(*) < $1 as is_small
from (select * from {relation} limit $1) t
