select coalesce({number}, {hash}) as number, due, is_ready from (
  {jobs}
) o(job, due, is_ready)
