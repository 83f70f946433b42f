"""A long run with production's traffic and the events of an ordinary day, and then one fault."""

import json
import os
import random
import signal
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from .libraries import NAMED, PG_BOSS, PGWAKE
from .scenario import healthy
from .stage import Stage
from .symptoms import STALE_LEASE, STANDSTILL
from .workload import HANGING_JOB, Job, Worker

#: Where a library has queues beside types, the part before the underscore is the queue.
KINDS = ("mail", *(f"mail_{rank}" for rank in range(2, 20)))
WEIGHTS = [1 / rank**1.5 for rank in range(1, len(KINDS) + 1)]
WEBHOOK = KINDS[1]
#: This share of the webhooks goes to a customer for whom they always fail.
BAD_CUSTOMER = 0.05
#: The twentieth type has a queue of its own, and this share of the jobs.
SPARSE_SHARE = 1 / 240
MAIL = Job(fail=0.01)
MAIN_WORKER = Worker(kinds=(*KINDS, "report"), names_kinds=True)
#: Seconds for which the fault lasts.
FAULT_LASTS = 450
#: Seconds from one event to the next.
GAP = 100
SLOW_DEPLOY = 120
#: It goes on in its own named queue while the mails stand.
REPORT_WORKER = Worker(kinds=("report",), names_kinds=True)
#: Reports of a second each. They keep that worker busy for as long as the fault lasts.
FLOOD = 2_000


def rolling_restart(stage: Stage) -> None:
    old = stage.workers[0]
    new = stage.start_worker(MAIN_WORKER)
    stage.wait(1)
    old.stop()
    stage.workers[0] = new


def deploy(stage: Stage) -> None:
    stage.workers[0].stop()
    stage.wait(20)
    stage.workers[0] = stage.start_worker(MAIN_WORKER)


def slow_deploy(stage: Stage) -> None:
    """Jobs become late, so a warning is right. A page isn't."""
    stage.workers[0].stop()
    stage.wait(SLOW_DEPLOY)
    stage.workers[0] = stage.start_worker(MAIN_WORKER)


def burst(stage: Stage) -> None:
    stage.add(replace(MAIL, ms=500), 80)


def long_job(stage: Stage) -> None:
    # It ends before Laravel's default timeout.
    stage.add(Job("report", ms=50_000))


def pause(stage: Stage) -> None:
    """Only where the library has such a function."""
    for word in ("pause", "resume"):
        if stage.library is PGWAKE:
            stage.processes.run(word, ["pgwake", "job", word, "--queue", "jobs", "mail", "--yes"])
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
    deploy,
    pause,
    slow_deploy,
    read_times_out,
)


def workers_stop(stage: Stage) -> None:
    stage.workers[0].stop()


def workers_are_killed(stage: Stage) -> None:
    stage.workers[0].kill()


def workers_freeze(stage: Stage) -> None:
    stage.workers[0].freeze()


def mail_stops_beside_a_long_report(stage: Stage) -> None:
    stage.workers[0].stop()
    stage.add(Job("report", ms=(FAULT_LASTS + 60) * 1000))


def mail_hangs_beside_a_flood_of_reports(stage: Stage) -> None:
    stage.add(HANGING_JOB, MAIN_WORKER.concurrency)
    stage.add(Job("report", ms=1000), FLOOD)


def one_type_fails(stage: Stage) -> None:
    """`random_job` sees to that."""


FAULTS: dict[str, Callable[[Stage], None]] = {
    "pgwake": workers_freeze,
    "graphile-worker": workers_stop,
    "pg-boss": workers_are_killed,
    "procrastinate": mail_hangs_beside_a_flood_of_reports,
    "laravel": workers_stop,
    "oban": one_type_fails,
    "river": mail_stops_beside_a_long_report,
}
#: The faults that break only one named queue.
OF_ONE_QUEUE = (mail_stops_beside_a_long_report, mail_hangs_beside_a_flood_of_reports)


def true_findings(library: str) -> tuple[str, ...]:
    """What may be said about the day's fault."""
    fault = FAULTS[library]
    if fault is one_type_fails:
        return ("failing", "broken")
    no_work = (*STANDSTILL, *STALE_LEASE, "stopped", "very-late")
    if fault is mail_hangs_beside_a_flood_of_reports:
        return (*no_work, "type-waits")
    if fault is mail_stops_beside_a_long_report:
        return (*no_work, "type-waits", "worker-gone")
    return (*no_work, "no-worker", "worker-gone", "scheduled-overdue")


def random_job(dice: random.Random, do_webhooks_fail: bool) -> Job:
    kind = "report" if dice.random() < SPARSE_SHARE else dice.choices(KINDS, WEIGHTS)[0]
    job = replace(MAIL, kind=kind, ms=int(min(200 * dice.lognormvariate(0, 1.5), 25_000)))
    if kind == WEBHOOK and (do_webhooks_fail or dice.random() < BAD_CUSTOMER):
        return replace(job, fail=1)
    return job


@healthy([NAMED[name] for name in FAULTS], is_day=True)
def healthy_day(stage: Stage) -> None:
    """A job a second arrives at random, of 20 types, and runs have a long tail. One customer's webhooks always
    fail. Every 100 s comes a burst, a deploy, a rolling restart, a long job, a pause or a read that times out.
    `check` runs twice a minute. The day ends with a fault.
    """
    dice = random.Random(stage.library.name)
    fault = FAULTS[stage.library.name]

    def arrive() -> None:
        if dice.random() < 0.1:
            stage.add(random_job(dice, fault is one_type_fails and stage.fault_at is not None))

    stage.begin(MAIN_WORKER, [])
    stage.every(0.1, arrive)
    stage.watch(0)
    assert stage.watcher
    stage.every(30, stage.watcher.check)
    start = time.monotonic()
    for turn in range(1, int(stage.day_seconds // GAP)):
        stage.wait(start + turn * GAP - time.monotonic())
        EVENTS[(turn - 1) % len(EVENTS)](stage)
    stage.wait(start + stage.day_seconds - time.monotonic())
    stage.ensure_workers_keep_up(100)
    if fault in OF_ONE_QUEUE:
        stage.start_worker(REPORT_WORKER)
    stage.culprit = fault.__name__.replace("_", " ")
    stage.begin_fault()
    fault(stage)
    stage.wait(FAULT_LASTS)
    stage.ensure_producer_lives()
