-- A `SavedJob` for each job that the library has moved. Only its id leads to its new row.
select json_build_object('id', {id}, 'is_due', t.pgwake_due > now() is not true, 'was', {was})
         from target t
