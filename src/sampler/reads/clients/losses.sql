-- PostgreSQL 13 lacks these columns, so they're looked up by name.
select now(), pg_postmaster_start_time() as started,
       (counters ->> 'xact_rollback')::int8 as rollbacks,
       (counters ->> 'sessions_abandoned')::int8 as abandoned,
       (counters ->> 'sessions_fatal')::int8 as fatal,
       (counters ->> 'sessions_killed')::int8 as killed
from (select to_jsonb(d) as counters from pg_stat_database d where datname = current_database() limit 1) s
