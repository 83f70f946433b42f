-- claim
with due as (
  select id from pgboss.job where state < 'active' and start_after < now() limit 5 for update skip locked)
update pgboss.job j set state = 'active', started_on = now() from due where j.id = due.id returning j.*;

-- other: maintenance
with due as (
  select id from pgboss.job where state = 'active' and started_on < now() limit 5 for update skip locked)
update pgboss.job j set completed_on = now() from due where j.id = due.id returning j.*;
