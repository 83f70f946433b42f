-- other: the search for the next triggers
select trigger_name from qrtz_triggers where trigger_state = 'WAITING' and next_fire_time <= 1;
