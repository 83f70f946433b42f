"""A long run with everything that happens on an ordinary day. A real `check` runs 1,440 times a day."""

import json
import os
import signal
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from libraries import NAMED, PG_BOSS, PGWAKE
from scenario import healthy
from stage import Stage
from workload import Job, Worker

DAY_LIBRARIES = ("pgwake", "graphile-worker", "pg-boss", "procrastinate", "laravel", "own-status")
FAILURE_SHARE = 0.05
MAIL = Job(fail=FAILURE_SHARE)
MAIN_WORKER = Worker(kinds=("mail", "report"), names_kinds=True)
TIMED_WORKER = Worker(kinds=("invoice",), names_kinds=True)
#: Seconds from one event to the next.
GAP = 100


def rolling_restart(stage: Stage) -> None:
    old = stage.workers[0]
    new = stage.start_worker(MAIN_WORKER)
    stage.wait(1)
    old.stop()
    stage.workers[0] = new


def burst(stage: Stage) -> None:
    stage.add(replace(MAIL, ms=500), 80)


def long_job(stage: Stage) -> None:
    # It ends before Laravel's default timeout.
    stage.add(Job("report", ms=50_000))


def pause(stage: Stage) -> None:
    """Only where the library has such a function."""
    for word in ("pause", "resume"):
        if stage.library is PGWAKE:
            stage.processes.run(word, ["pgwake", word, "--queue", "jobs", "mail", "--yes"])
        elif stage.library is PG_BOSS:
            stage.processes.run(word, stage.library.driver_command(word, json.dumps("mail")))
        stage.wait(20)


def read_times_out(stage: Stage) -> None:
    """Holds up the server's processes for pgwake's watchers, and no other."""
    stage.excuse(("numbers-stale",), 30)
    pids = stage.sql(
        """select pid from pg_stat_activity
           where usename = current_user and application_name like 'pgwake%' and state = 'idle'"""
    ).split()
    try:
        signal_all(pids, signal.SIGSTOP)
        stage.wait(8)
    finally:
        signal_all(pids, signal.SIGCONT)


def signal_all(pids: list[str], number: int) -> None:
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(int(pid), number)


EVENTS: tuple[Callable[[Stage], None], ...] = (
    burst,
    rolling_restart,
    long_job,
    burst,
    pause,
    rolling_restart,
    read_times_out,
)


@healthy([NAMED[name] for name in DAY_LIBRARIES], most_waiting=100, is_day=True)
def healthy_day(stage: Stage) -> None:
    """One mail arrives each second, and one attempt in twenty fails. Every 40 s, a timer starts a worker
    for the invoices. Every 100 s comes a burst, a rolling restart, a long job, a pause or a read that
    times out. `check` runs once a minute.
    """

    def run_timed_worker() -> None:
        worker = stage.start_worker(TIMED_WORKER)
        stage.wait(10)
        worker.stop()

    stage.begin(MAIN_WORKER, [MAIL])
    stage.every(10, lambda: stage.add(replace(MAIL, kind="invoice")))
    stage.every(40, run_timed_worker)
    stage.watch(0)
    assert stage.watcher
    stage.every(60, stage.watcher.check)
    start = time.monotonic()
    for turn in range(1, int(stage.day_seconds // GAP)):
        stage.wait(start + turn * GAP - time.monotonic())
        EVENTS[(turn - 1) % len(EVENTS)](stage)
    stage.wait(start + stage.day_seconds - time.monotonic())
