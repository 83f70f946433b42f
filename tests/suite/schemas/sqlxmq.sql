-- sqlxmq 0.6. Only ready messages can be told from the others.
-- args: --profile sqlxmq
-- types: default/mail default/report
create table mq_msgs (
  id uuid primary key, created_at timestamptz default now(), attempt_at timestamptz default now(),
  attempts int not null default 5, retry_backoff interval not null default '1 s', channel_name text not null,
  channel_args text not null default '', commit_interval interval,
  after_message_id uuid default '00000000-0000-0000-0000-000000000000' references mq_msgs on delete set default);
create table mq_payloads (id uuid primary key, name text not null, payload_json jsonb, payload_bytes bytea);
-- The library's own first row, which ordered messages refer to.
insert into mq_msgs (id, channel_name, after_message_id) values ('00000000-0000-0000-0000-000000000000', '', null);
create function mq_uuid_exists(id uuid) returns boolean language sql immutable as $$
  select id is not null and id <> '00000000-0000-0000-0000-000000000000' $$;
create index on mq_msgs (channel_name, channel_args, attempt_at)
  where id <> '00000000-0000-0000-0000-000000000000' and not mq_uuid_exists(after_message_id);
create index on mq_msgs (channel_name, channel_args, created_at, id)
  where id <> '00000000-0000-0000-0000-000000000000' and after_message_id is not null;
create unique index on mq_msgs (channel_name, channel_args, after_message_id);

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  with messages as (
    insert into mq_msgs (id, created_at, attempt_at, channel_name, after_message_id)
    select gen_random_uuid(), now() - waited, now() - waited, 'default', null from generate_series(1, n) returning id
  )
  insert into mq_payloads (id, name, payload_json) select id, kind, '{}' from messages
$$;
