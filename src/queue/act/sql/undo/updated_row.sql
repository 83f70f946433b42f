-- What the update returns for `updated_jobs.sql`, after the id.
, g.pgwake_at as old_place, g.pgwake_part as old_part, json_build_array({key}) as new_key,
    json_build_object('table', t.tableoid::int8, 'place', t.ctid::text) as new_place
