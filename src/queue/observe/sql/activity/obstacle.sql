-- What the jobs with `k.key` wait for: its holder, or else the waiting job that gets it next.
left join lateral (
  select h.what::text, h.job::text, h.worker::text, {held_s}, h.is_stuck, false, null::float8
  from ({holder}) h(what, job, worker, since, is_stuck) where k.key is not null{first_in_line}
  limit 1
) h(what, job, worker, held_s, is_stuck, is_waiting, due_in_s) on true
