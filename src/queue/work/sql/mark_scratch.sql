-- One statement checks and marks, so no job can arrive in between.
insert into pgwake.scratch (relation)
select {RELATION} where not exists (select from {table})
on conflict (relation) do update set relation = excluded.relation
returning 1
