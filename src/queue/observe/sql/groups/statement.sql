-- Counts jobs in groups. Each branch reads one state through its index, or ranges of pages for the states without one.
with pgwake_groups as materialized (
{branches}
)
select {lease_columns}g.part, g.state, g.start, md5(g.kind) as type_key, {type_name} as type_name, g.queue as type_queue,
       g.held_by, g.is_paused, g.is_given_up, g.has_failed, g.is_at_limit, g.error, g.jobs, {subcounts}, g.ranges, g.version, g.bytes,
       g.first_due, g.first_start, g.first_expiry, g.first_end, g.last_end, {example_id} as example_id,
       g.first_page, g.last_page, g.clocks{span_columns}
from (
  -- A type has several groups, and they're listed or left out together.
  select *, dense_rank() over (partition by part, state order by {size}, jobs * (kind is null)::int desc, held_by, start) as rank,
         dense_rank() over (partition by {same_limits} order by type_due, kind) as rank_by_wait{rank_of_queue}
  from (
    select *, (sum(jobs) over of_type)::int8 as type_jobs, min(first_due) over of_type as type_due{first_of_queue}
    from (
      select case when grouping(state) = 1 then 'clocks' when grouping(kind) = 0 then 'type'{queue_part}
                  when grouping(held_by) = 0 then 'holder' when grouping(start) = 0 then 'range' else 'total' end as part,
             state, start, kind, {queue} as queue, held_by, is_paused, is_given_up, has_failed, is_at_limit, error,
             sum(jobs)::int8 as jobs, {subcount_sums}, {ranges} as ranges, sum(version)::int8 as version,
             sum(bytes)::int8 as bytes,
             date_part('epoch', min(first_due)) as first_due, min(first_start) as first_start, min(first_expiry) as first_expiry,
             min(first_end) as first_end, max(last_end) as last_end, max(example) as example,
             min(first_page) as first_page, max(last_page) as last_page,
             array_agg(clock) filter (where clock is not null) as clocks{spans}
      from pgwake_groups
      group by grouping sets ((), (state, is_paused, is_given_up, has_failed, is_at_limit), (state, held_by), (state, is_paused, start),
                              (state, is_paused, is_given_up, has_failed, is_at_limit, kind, error){queue_set})
      having grouping(state) = 1 or state is not null
         and (grouping(kind, held_by, start) = 7 or num_nonnulls(kind, held_by, start) > 0){is_queue_wanted}
    ) g
    window of_type as (partition by part, state, kind)
  ) g
) g{leases}
where g.rank is null or g.rank <= case g.part when 'type' then {most_types}{most_queues} when 'range' then {most_ranges} else greatest({LIMIT}, 8) end
   or g.part = 'type' and g.rank_by_wait <= {longest_waits}{is_first_of_queue}
