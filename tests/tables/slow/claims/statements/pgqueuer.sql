-- claim
with due as (
  select id from pgqueuer where status = 'queued' and execute_after < now() limit 5 for update skip locked)
update pgqueuer j set status = 'picked', heartbeat = now() from due where j.id = due.id returning j.*;

-- other: a heartbeat
update pgqueuer set heartbeat = now() where id = any ('{1}');
