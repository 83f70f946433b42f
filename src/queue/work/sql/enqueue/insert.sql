insert into {table} ({columns})
  select {values}
  from unnest({TYPES}, {PAYLOADS}, {KEYS}, {RUN_ATS}, {IDEMPOTENCY_KEYS})
         with ordinality as n(job_type, payload, key, run_at, idempotency_key, place)
  order by n.place
  returning {id}::text as id
