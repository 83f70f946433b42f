select {calls} from (select {is_pooled} or {is_guest}) s(is_shared);
select pg_backend_pid() as pid, is_pooled, {is_powerful} as is_powerful,
       -- Triggers run with this search_path. pg_catalog comes first, so that nothing can shadow a built-in.
       set_config('pgwake.usual_path',
                  concat_ws(', ', 'pg_catalog', (select nullif(reset_val, '') from pg_settings where name = 'search_path')),
                  is_pooled or {is_guest}) as usual_path,
       case when not is_pooled then {disable_idle_timeout} end
from (select {is_pooled}) s(is_pooled)
