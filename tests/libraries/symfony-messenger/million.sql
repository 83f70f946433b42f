-- handled messages are deleted, and failed ones stay
insert into messenger_messages (body, headers, queue_name, created_at, available_at)
select '', '[]', 'failed', '2020-01-01', '2020-01-01' from generate_series(1, 1000000);
analyze messenger_messages;
