select * from (
{selects}
) one limit 1
