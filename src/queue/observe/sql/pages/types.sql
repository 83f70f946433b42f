-- Counts the jobs on single pages by type. $1 pages in their order, $2 limit of types.
-- `unevenness` is half the sum of the squared differences between one page and the next.
with pgwake_counts as (
  select pgwake_range.place, j.kind, min(j.queue) as queue, count(*) as jobs, max(j.edge) as edge
  from unnest($1::int8[]) with ordinality pgwake_range(first, place), lateral (
    {sources}
  ) j(kind, queue, edge)
  group by pgwake_range.place, j.kind
), pgwake_pairs as (
  select *, case when lag(place) over w = place - 1 then lag(jobs) over w else 0 end as before
  from pgwake_counts window w as (partition by kind order by place)
)
select md5(s.kind) as key, {name} as name, min(s.queue) as queue, max(s.edge) as edge, sum(s.jobs)::int8 as jobs,
       sum(s.jobs * (s.jobs - s.before))::float8 as unevenness, max(s.jobs) as densest
from pgwake_pairs s
group by s.kind order by sum(s.jobs) desc, s.kind
limit $2
