-- Times are seconds before now. $1 limit of rows from the record of attempts, $2 limit of types.
with logged as materialized (
  select job, kind, outcome, ago from (
  {logged}
  ) s(job, kind, outcome, ago, due, started, attempts, error, waits)
), listed(job, kind, first, last, is_lasting, is_final) as (
  {listed}
), bounds as materialized (
  select count(*) as n, max(ago) as reach, max(ago) filter (where outcome = 'failed') as oldest_failure,
         count(*) > 0.8 * (max({number}) - min({number})) as is_dense
  from logged
), jobs as materialized (
  select job, min(kind) as kind, bool_or(is_logged) as is_logged, min(last) as last,
         case when bool_or(outcome = 'succeeded') then 0 when bool_or(not is_lasting) then 1 else 2 end as result,
         coalesce(min(first) filter (where outcome = 'succeeded'), max(first)) as first
  from (select job, case when outcome is not null then kind end, outcome, at, at, true, true
        from logged, lateral (select case when outcome is not null then ago end) e(at)
        union all
        -- The record may have a failed job under another id.
        select job, kind, 'failed', first, last, is_lasting, false from listed, bounds
        where not is_final or oldest_failure is null or last > oldest_failure + 1 or {shares_ids}
       ) j(job, kind, outcome, first, last, is_lasting, is_logged)
  group by job having count(outcome) > 0
), failed as (
  select count({number}) as ids, min({number}) as first_id, max({number}) as last_id from jobs where result > 0
), groups as (
  -- Jobs whose ages differ by less than 2 % make one group.
  select kind, result, is_logged, count(*) as jobs, min(first) as newest, max(first) as oldest, min(last) as last,
         row_number() over (partition by kind, result order by min(first)) as place,
         row_number() over (partition by kind, result order by min(first) desc) as from_end
  from jobs where first is null or first between -60 and 1e9
  group by kind, result, is_logged, first is null, floor(50 * ln(1 + greatest(first, 0)))
), types as (
  select kind, min(last) filter (where result > 0) as last_failure, array_agg(result) as results, array_agg(is_logged) as are_logged,
         array_agg(jobs) as jobs, array_agg(newest) as newest, array_agg(oldest) as oldest
  from groups where result > 0 or place <= 60 or newest <= 400 or from_end = 1
  group by kind order by 2, 1 limit $2
)
select {kind} as kind, t.last_failure, t.results, t.are_logged, t.jobs, t.newest, t.oldest,
       b.n as logged, b.reach, b.is_dense, f.ids, f.first_id, f.last_id
from bounds b cross join failed f left join types t on true
