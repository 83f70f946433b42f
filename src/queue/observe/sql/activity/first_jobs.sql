select case when length(f.id) <= {longest_id} then f.id end as id, f.attempts, f.named_queue, f.last_run,
       date_part('epoch', now()) - date_part('epoch', {now} - f.due) as due,
       {has_put_off_job} as has_put_off_job, {took}
from (
  {sources}
) f(id, due, attempts, named_queue, last_run)
order by f.due
limit {LIMIT}
