-- claim
with due as (
  select id from pgboss.job where state < 'active' and startafter < now() limit 5 for update skip locked)
update pgboss.job j set state = 'active', startedon = now() from due where j.id = due.id returning j.*;

-- other: maintenance
with due as (
  select id from pgboss.job where state = 'active' and startedon < now() limit 5 for update skip locked)
update pgboss.job j set completedon = now() from due where j.id = due.id returning j.*;
