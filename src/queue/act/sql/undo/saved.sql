-- A `SavedBatch`. The addresses of its jobs also stay on the server, in the same order.
json_build_object('transaction', pg_current_xact_id()::text::int8, 'were_running', {were_running}, 'jobs', array(
  select json_build_object({address}, 'is_due', t.pgwake_due > now() is not true, 'was', {was})
  from {rows} order by t.pgwake_part, t.pgwake_at)) as saved,
set_config({setting}, to_json(array(
  select json_build_object({address}) from {rows} order by t.pgwake_part, t.pgwake_at))::text, true) is not null as is_handed_over
