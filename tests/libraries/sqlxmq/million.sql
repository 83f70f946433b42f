-- finished messages leave the table: these wait until tomorrow
insert into mq_msgs (id, attempt_at, channel_name, channel_args, after_message_id)
select uuid_generate_v4(), now() + interval '1 day', 'mail', '', null from generate_series(1, 1000000);
analyze mq_msgs;
