-- A `SavedJob` for each job whose row was updated. Its mark has only the place, because a trigger may still change the row.
select json_build_object('id', {id}, 'is_due', t.pgwake_due > now() is not true, 'was', {was},
                         'key', f.new_key, 'left', f.new_place)
         from target t join freed f on f.old_place = t.pgwake_at and f.old_part = t.pgwake_part
