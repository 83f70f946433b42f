-- Counts the jobs in ranges of pages. $1 first page of each range, $2 pages in a range.
select pgwake_range.first as start, j.bucket, j.jobs,
       (j.first_place::text::point)[0]::int8 as first_page, (j.last_place::text::point)[0]::int8 as last_page,
       {due_epoch} as due
from unnest($1::int8[]) pgwake_range(first), lateral (
  select r.bucket, count(*), min(r.place), max(r.place), min(r.due) filter (where isfinite(r.due))
  from (select {bucket}, t.ctid, {due}
        from {rows} offset 0) r(bucket, place, due)
  where r.bucket is not null group by r.bucket{firsts}
) j(bucket, jobs, first_place, last_place, due)
limit 100000
