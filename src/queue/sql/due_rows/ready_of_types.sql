select r.* from unnest({TYPES}) k(job_type) cross join lateral (
  {ready_of_type}
) r
order by r.due, r.id limit {limit}
