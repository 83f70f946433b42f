begin
  execute current_setting('pgwake.to_parse');
  perform set_config('pgwake.caught_state', '', true), set_config('pgwake.caught_message', '', true);
exception when undefined_table or invalid_schema_name or undefined_column or undefined_function then
  perform set_config('pgwake.caught_state', sqlstate, true), set_config('pgwake.caught_message', sqlerrm, true);
end
