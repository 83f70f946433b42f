-- Reading a page locks nothing, so claims don't skip its rows. Only rows to delete are locked. Rows that another session
-- has locked are left for the next time, and so are rows that changed since the page was read: they have a new ctid.
with page as materialized (
  select r.*, row_number() over (order by r.id) as n from (
    select {place}, {id} as id, ({is_done} and {done_at} < now() - make_interval(secs => {KEEP_S})) is true as old,
           ({created_at} < now() - make_interval(secs => {KEEP_S})) is not false as early
    from {table} t{after}
    order by {id}
    limit {LIMIT}
  ) r
), pick as materialized (
  select p.n, {picked_place}, p.id
  from page p join {table} t on {is_row_of_page}
  where p.old
  for update of t skip locked
), gone as (
  delete from {table} t using pick k
  where {is_picked_row}
  returning k.n as n
), cleared as (
  select count(*) as n from (select n, row_number() over (order by n) as place from gone) g
  where g.n = g.place
)
select count(*)::text as rows, (select count(*) from gone)::text as gone, coalesce(bool_or(early), false) as early,
       (select id::text from page where n = (select count(*) from page)) as last,
       (select id::text from page where n = (select n from cleared)) as cleared
from page where {usual_path}
