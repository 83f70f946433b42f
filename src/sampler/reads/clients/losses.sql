select now(), pg_postmaster_start_time() as started, xact_rollback as rollbacks,
       sessions_abandoned as abandoned, sessions_fatal as fatal, sessions_killed as killed
from pg_stat_database where datname = current_database() limit 1
