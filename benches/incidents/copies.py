"""Fills a table quickly: the library adds one job, and SQL copies its row."""

from .processes import Processes

#: Row triggers would send a wake-up for each copy.
NO_TRIGGERS = "set session_replication_role = replica"


def copy_only_job(processes: Processes, table: str, total: int) -> None:
    columns = processes.sql(
        f"""select string_agg(quote_ident(attname), ', ') from pg_attribute
            where attrelid = '{table}'::regclass
            and attnum > 0 and not attisdropped and attgenerated = '' and attname <> 'id'"""
    )
    copy = f"insert into {table} ({columns}) select {columns} from {table}, generate_series(2, {total})"
    processes.sql(NO_TRIGGERS, copy)
