select found.*, wanted.pgwake_n from unnest({WANTED_IDS}) with ordinality wanted(pgwake_id, pgwake_n)
cross join lateral (
{of_one}
) found
