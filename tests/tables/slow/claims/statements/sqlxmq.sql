-- setup
create function mq_poll(text[], int) returns setof int language plpgsql as $$ begin
  perform 1;
end $$;
create function mq_keep_alive(uuid) returns setof int language plpgsql as $$ begin
  perform 1;
end $$;

-- claim
select * from mq_poll(null, 1);

-- other: a heartbeat
select mq_keep_alive(null);
