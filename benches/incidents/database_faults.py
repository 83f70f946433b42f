"""Faults in the database: locks, limits and settings."""

from benches.peers.server import SUPERUSER

from .libraries import PGWAKE
from .scenario import Truth, fault
from .servers import MAX_CONNECTIONS, RESERVED_CONNECTIONS
from .stage import Stage
from .symptoms import (
    JOBS_WAIT,
    NOTHING_STARTS_FOR_5S,
    STALE_LEASE,
    STANDSTILL,
    WAITS_10S,
)
from .workload import Job, Worker


@fault(
    Truth(
        ("table-locked",),
        ("numbers-stale", "claim-slow", "claims-fail", "worker-stuck", *STALE_LEASE, *STANDSTILL),
        3,
        "claims took milliseconds, and now have waited 3 s for a lock",
    )
)
def table_locked(stage: Stage) -> None:
    """A migration locks the table, and its transaction stays open."""
    stage.warm_up()
    stage.begin_fault()
    stage.culprit = stage.open_session(f"begin; lock table {stage.library.table}")


@fault(Truth(("rows-locked",), ("claims-empty", *JOBS_WAIT), 14, WAITS_10S))
def due_rows_locked(stage: Stage) -> None:
    """An open transaction has locked twenty jobs that are due 4 s later. Workers skip them."""
    stage.warm_up()
    stage.begin_fault()
    stage.add(Job(delay=4), 20)
    is_scheduled = f"{stage.library.due} > now()"
    stage.wait_until("the jobs are there", lambda: stage.count_jobs(is_scheduled) == 20)
    stage.culprit = stage.open_session(
        f"begin; select from {stage.library.table} where {is_scheduled} for update"
    )


@fault(
    Truth(
        ("read-only",),
        ("claims-fail", "worker-stuck", *STALE_LEASE, *STANDSTILL),
        0,
        "the setting shows it at once",
    )
)
def server_read_only(stage: Stage) -> None:
    """The server stops accepting writes, as hosted servers do when the disk is full."""
    stage.warm_up()
    stage.begin_fault()
    stage.sql("alter system set default_transaction_read_only = on", "select pg_reload_conf()")


@fault(Truth(("*connection*",), ("no-worker", *STANDSTILL), 5, NOTHING_STARTS_FOR_5S))
def connection_limit(stage: Stage) -> None:
    """During a deploy, a leak takes every free connection. The new worker can't connect."""
    worker = stage.warm_up()
    stage.begin_fault()
    worker.stop()
    for _ in range(MAX_CONNECTIONS - RESERVED_CONNECTIONS):
        stage.processes.start("leak", ["psql"])
    stage.wait(1)
    # These take reserved connections, so a session that ends doesn't make room for the worker.
    for _ in range(4):
        stage.processes.start("leak", ["psql"], SUPERUSER)
    stage.supervise(Worker(), 10)


# Other libraries leave no trace of a failed claim in the database.
@fault(Truth(("claims-fail",), ("worker-stuck", *STANDSTILL), 5, "the next heartbeat has it"), (PGWAKE,))
def claims_fail(stage: Stage) -> None:
    """A migration adds a constraint that every claim violates."""
    stage.warm_up()
    stage.begin_fault()
    stage.sql("alter table pgwake.jobs add check (status <> 'running') not valid")
