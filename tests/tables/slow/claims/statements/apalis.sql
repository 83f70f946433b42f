-- setup
create function apalis.get_jobs(text, text, int) returns setof int language plpgsql as $$ begin
  perform 1;
end $$;

-- claim
select * from apalis.get_jobs('w', 'mail', 10);

-- other: a rescue
update apalis.jobs set status = 'Pending', lock_by = null where id in (select id from apalis.jobs where lock_at < now());
