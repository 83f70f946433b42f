-- A `Candidate` for each row that may be one of the saved jobs.
select pgwake_n, pgwake_row.*
from jsonb_array_elements({jobs}) with ordinality pgwake_saved(pgwake_job, pgwake_n), lateral (
  select t.tableoid as part, t.ctid::text as place, {written_row}.xmin::text::oid as written_by, {values_hash} as hash,
         {is_given_up} as is_given_up, {version} as version
  from {from}
  where {is_job}{fence}
) pgwake_row limit {most}
