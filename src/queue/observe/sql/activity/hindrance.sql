-- What keeps one waiting job from starting.
select {shown_why} as unclaimable, {obstacle}
from (select {key} as key, {unclaimable} as why from {table} t where {has_id} limit 1) k
{obstacle_of_key}
