create table outbox (
  id bigserial primary key, topic text, payload jsonb, created_at timestamptz default now(), published_at timestamptz
);
insert into outbox (topic, payload, created_at, published_at)
select 'order.paid', jsonb_build_object('order', 1000 + n), at, case when n <= 40 then at + interval '1 s' end
from generate_series(1, 43) n, lateral (select now() - (50 - n) * interval '2 min') added(at);
create index on outbox (id) where published_at is null;
analyze outbox;
