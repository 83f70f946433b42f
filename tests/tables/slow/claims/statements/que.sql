-- setup
create function lock_and_update_priorities(jsonb, que_jobs) returns setof int language plpgsql as $$ begin
  perform 1;
end $$;

-- claim
with recursive found as (select j from public.que_jobs j where run_at <= now() order by priority limit 1)
select (j).* from found, lock_and_update_priorities('{}', j);

-- other: the read of a locked job
select * from public.que_jobs where id = 1;
