-- setup
create function pgmq.read(text, int, int) returns setof int language plpgsql as $$ begin
  return query select 1 from pgmq.q_orders where vt <= clock_timestamp() limit 1 for update skip locked;
end $$;
create function pgmq.pop(text) returns setof int language plpgsql as $$ begin
  return query select 1 from pgmq.q_orders where vt <= clock_timestamp() limit 1 for update skip locked;
end $$;
create function pgmq.set_vt(text, int, int) returns setof int language plpgsql as $$ begin
  perform 1;
end $$;
create schema pgmq_public;
create function pgmq_public.read(text, int, int) returns setof int language plpgsql as $$ begin
  return query select * from pgmq.read($1, $2, $3);
end $$;

-- claim
with source as (select c.* from (select 'orders' as name) body, lateral "pgmq_public"."read"(body.name, 30, 5) c)
select json_agg(s) from source s;

-- claim
select * from pgmq_public.read('orders', 30, 1);

-- claim
select * from pgmq.read('orders', 30, 1);

-- claim
select * from pgmq.pop('orders');

-- other: a longer lease
select * from pgmq.set_vt('orders', 1, 30);
