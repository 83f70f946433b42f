select j.error, j.full_error from unnest({WANTED_IDS}) with ordinality wanted(id, n)
left join lateral (
{job}
) j on true order by wanted.n
