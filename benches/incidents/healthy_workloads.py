"""Workloads in which nothing is wrong. Any warning is a false alarm."""

import json
import subprocess

from .libraries import GRAPHILE, LIBRARIES, PG_BOSS, PGWAKE, PROCRASTINATE, WITH_KEYS
from .scenario import healthy
from .servers import READER
from .stage import Stage
from .workload import HOUR, USUAL_JOBS, Job, Worker

#: PgQueuer's workers always listen. pgwake's poller uses the SQL functions.
WITH_POLLERS = (PGWAKE, GRAPHILE, PG_BOSS, PROCRASTINATE)


# Graphile Worker and Procrastinate always use wake-ups, so there such a poll is taken for a deaf worker.
@healthy((PGWAKE, PG_BOSS), most_waiting=40)
def polls_every_30s(stage: Stage) -> None:
    """The worker doesn't listen, and takes all due jobs every 30 s. pgwake starts after one round."""
    stage.begin(Worker(poll=30), [Job(ms=10)])
    stage.wait(33)
    stage.watch(40)


@healthy(WITH_POLLERS, most_waiting=25)
def polls_every_5s(stage: Stage) -> None:
    """The worker doesn't listen, and takes all due jobs every 5 s. pgwake starts after one round."""
    stage.begin(Worker(poll=5), [Job(ms=10)] * 3)
    stage.wait(7)
    stage.watch(30)


@healthy()
def long_jobs(stage: Stage) -> None:
    """Every job takes 20 s, and one arrives every 7 s. pgwake starts when the first has finished."""
    stage.begin(Worker(kinds=("report",)), [])
    stage.every(7, lambda: stage.add(Job("report", ms=20_000)))
    stage.wait(22)
    stage.watch(35)


@healthy(LIBRARIES)
def long_beside_short(stage: Stage) -> None:
    """Beside the usual traffic, a report of 20 s arrives every 12 s. pgwake starts when the first is done."""
    stage.begin(Worker(kinds=("mail", "invoice", "report")))
    stage.every(12, lambda: stage.add(Job("report", ms=20_000)))
    stage.wait(22 + stage.library.usual_wait)
    stage.watch(30)


@healthy(most_waiting=16)
def slow_batches(stage: Stage) -> None:
    """Every 18 s, 16 jobs arrive. They run in batches of 8 that take 5.5 s.

    pgwake starts after one round.
    """
    stage.begin(Worker(kinds=("report",), concurrency=8, batches=True), [])
    stage.every(18, lambda: stage.add(Job("report", ms=5500), 16))
    stage.wait(17)
    stage.watch(32)


@healthy(LIBRARIES)
def steady(stage: Stage) -> None:
    """Three short jobs of two types arrive each second."""
    stage.begin()
    stage.watch(30)


@healthy(LIBRARIES)
def idle(stage: Stage) -> None:
    """The traffic ends, and the worker has nothing to do."""
    stage.begin()
    stage.watch(8)
    stage.traffic = []
    stage.wait(32)


@healthy(most_waiting=30)
def bursts(stage: Stage) -> None:
    """30 jobs arrive at once every 12 s, and nothing in between."""
    stage.begin(traffic=[])
    stage.every(12, lambda: stage.add(Job(ms=400), 30))
    stage.watch(35)


@healthy(LIBRARIES, most_waiting=90)
def backlog_drains(stage: Stage) -> None:
    """An import adds 130 jobs. The worker finishes four a second while one arrives, so none waits 60 s."""
    job = Job(ms=900)
    stage.warm_up(traffic=[job])
    stage.add(job, 130)
    stage.wait(27)


@healthy()
def occasional_failures(stage: Stage) -> None:
    """One attempt in twenty fails, and is retried."""
    stage.begin(traffic=[Job(job.kind, fail=0.05) for job in USUAL_JOBS])
    stage.watch(35)


@healthy(most_waiting=25)
def scheduled_jobs(stage: Stage) -> None:
    """Jobs are due 6 s after they arrive, so no wake-up announces them. Fifty more are due in an hour."""
    stage.begin(traffic=[Job(delay=6)] * 2)
    stage.add(Job("invoice", delay=HOUR), 50)
    stage.watch(35)


@healthy(WITH_KEYS)
def serial_queue_moves(stage: Stage) -> None:
    """Beside the usual traffic, five jobs with one key arrive every 8 s and run one at a time."""
    stage.begin(Worker(kinds=("mail", "invoice", "sync")))
    stage.every(8, lambda: stage.add(Job("sync", ms=800, key="crm"), 5))
    stage.watch(35)


@healthy()
def rolling_deploy(stage: Stage) -> None:
    """A new worker starts, and the old one stops gracefully. pgwake watches past its heartbeat limit."""
    old = stage.begin()
    stage.watch(8)
    stage.start_worker()
    stage.wait(1)
    old.stop()
    stage.wait(max(stage.library.dead_after or 0, 15) + 7)


@healthy()
def backup(stage: Stage) -> None:
    """pg_dump writes to a slow disk, so its transaction stays open."""
    stage.sql("create table orders as select n, md5(n::text) from generate_series(1, 5000) n")
    stage.sql("grant select on orders to public")
    stage.begin()
    stage.watch(5)
    dump = stage.processes.start("backup", ["pg_dump"], stdout=subprocess.PIPE)
    stage.wait(28)
    if not dump.is_alive:
        raise dump.failure("has ended")


@healthy((PGWAKE, GRAPHILE, PROCRASTINATE))
def idle_sql_client(stage: Stage) -> None:
    """Somebody has counted the jobs in psql, and left the transaction open."""
    stage.begin()
    stage.watch(5)
    stage.open_session(f"begin; select count(*) from {stage.library.table}")
    stage.wait(25)


@healthy()
def ordinary_role(stage: Stage) -> None:
    """pgwake's role may read the tables, but can't see the workers' sessions."""
    if stage.library is GRAPHILE:
        # The library turns on row security, which would hide every job.
        stage.sql(f"alter role {READER} bypassrls")
    stage.begin()
    stage.watch(25, READER)


@healthy((PGWAKE, PG_BOSS), most_waiting=150)
def paused(stage: Stage) -> None:
    """Somebody pauses the queue with the library's own function, and jobs keep arriving."""
    stage.begin(traffic=[Job()] * 3)
    stage.watch(10)
    if stage.library is PGWAKE:
        stage.processes.run("pause", ["pgwake", "job", "pause", "--queue", "jobs", "--all", "--yes"])
    else:
        stage.processes.run("pause", stage.library.driver_command("pause", json.dumps("mail")))
    stage.wait(32)
