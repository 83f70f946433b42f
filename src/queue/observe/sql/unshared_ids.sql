select pgwake_id from unnest({WANTED_IDS}) pgwake_id
where not exists (select from {table} t where {has_id} offset 1)
