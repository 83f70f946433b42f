-- other: a result
update event_publication set completion_date = now() where listener_id = 'mail';
