-- setup
create function bullmq.move_to_active(text) returns setof int language plpgsql as $$ begin
  perform 1;
end $$;
create function bullmq.move_to_completed_fetch(text) returns setof int language plpgsql as $$ begin
  perform 1;
end $$;
create function bullmq.move_to_completed(text) returns setof int language plpgsql as $$ begin
  perform 1;
end $$;

-- claim
-- It's sent with a comment.
select * from bullmq.move_to_active('mail');

-- claim
select * from bullmq.move_to_completed_fetch('mail');

-- other: a result alone
select bullmq.move_to_completed('mail');

-- other: a look for jobs
select exists (select from bullmq.job where queue = 'mail') /* before move_to_active */;
