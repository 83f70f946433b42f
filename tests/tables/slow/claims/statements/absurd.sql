-- setup
create function absurd.claim_task(text, text) returns setof int language plpgsql as $$ begin
  return query select 1 from absurd.r_mail r where r.available_at <= now() limit 1 for update skip locked;
end $$;
create function absurd.extend_claim(text) returns setof int language plpgsql as $$ begin
  perform 1;
end $$;

-- claim
select * from absurd.claim_task('mail', 'w');

-- other: a heartbeat
select absurd.extend_claim('mail');

-- other: the search for expired runs
select run_id from absurd.r_mail where claim_expires_at <= now() and attempt > 0 for update skip locked;
