-- A `SavedBatch`.
json_build_object('transaction', pg_current_xact_id()::text::int8, 'were_running', {were_running}, 'jobs', array(
         {jobs})) as saved
