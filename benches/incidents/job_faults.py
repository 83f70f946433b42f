"""Faults in the jobs: they fail, hang, come back, or wait for each other."""

from dataclasses import replace

from .libraries import (
    GRAPHILE,
    IN_DEPTH,
    LIBRARIES,
    PG_BOSS,
    PGQUEUER,
    PGWAKE,
    WITH_KEYS,
    WITH_STUCK_JOBS,
    Library,
)
from .processes import Process
from .scenario import Truth, fault
from .stage import Stage
from .symptoms import (
    HEARTBEAT,
    JOBS_WAIT,
    LONG_RUN,
    RUNS_10S,
    STALE_LEASE,
    STANDSTILL,
    WAITS_10S,
    names_of_a_hang,
    symptoms_of_a_hang,
)
from .workload import HANGING_JOB, HOUR, USUAL_JOBS, Job, Worker

FAILURES = ("failing",)
SYNC_JOB = Job("sync", key="crm")
SYNC_WORKER = Worker(kinds=("mail", "invoice", "sync"))


@fault(
    Truth(
        FAILURES,
        ("job-repeats", *JOBS_WAIT),
        5,
        "none failed before, and now fifteen in a row",
        needs_failures=True,
    ),
    LIBRARIES,
)
def all_jobs_fail(stage: Stage) -> None:
    """Every new job fails. The library retries it, or doesn't."""
    stage.warm_up()
    stage.begin_fault()
    stage.traffic = [replace(job, fail=1) for job in USUAL_JOBS]


@fault(
    Truth(FAILURES, ("job-repeats",), 10, "no job of this type failed before, and now ten in a row"),
    [
        library
        for library in LIBRARIES
        if library in IN_DEPTH or library.name in ("laravel", "que", "river", "own-notified", "own-token")
    ],
)
def one_type_fails(stage: Stage) -> None:
    """Every invoice fails, and is retried. Mails get done."""
    stage.warm_up()
    stage.begin_fault()
    stage.culprit = "invoice"
    stage.traffic = [replace(job, fail=float(job.kind == "invoice")) for job in USUAL_JOBS]


@fault(
    Truth(
        ("job-repeats",),
        ("no-worker", "worker-gone", *FAILURES, *STALE_LEASE, *STANDSTILL),
        15,
        "two lost runs may be chance; a round takes up to 5 s, so the third has been lost by then",
    ),
    # Graphile Worker rescues a job after four hours, and Procrastinate never.
    (PGWAKE, PG_BOSS, PGQUEUER),
)
def job_kills_its_worker(stage: Stage) -> None:
    """One job kills each worker that runs it. The worker is restarted, and the job comes back after 3 s."""
    worker = Worker(rescue=3)
    stage.warm_up(worker)
    if stage.library is PGWAKE:
        stage.sql("alter table pgwake.jobs alter max_attempts set default 25")
    stage.begin_fault()
    stage.add(Job(crash=True))
    stage.supervise(worker, 1)


def hanging_truth(library: Library) -> Truth:
    symptoms = symptoms_of_a_hang(library)
    return Truth(names_of_a_hang(library), symptoms, 10, RUNS_10S, needs_past=True, no_alarm_for=LONG_RUN)


@fault(hanging_truth, WITH_STUCK_JOBS)
def one_job_hangs(stage: Stage) -> None:
    """One mail never ends. Its worker lives, and the other jobs get done."""
    stage.warm_up()
    stage.begin_fault()
    stage.add(HANGING_JOB)


@fault(Truth(("nothing-finishes", "job-runs-long"), ("worker-stuck", *STANDSTILL), 10, RUNS_10S))
def all_jobs_hang(stage: Stage) -> None:
    """Jobs call a service that never answers, until they fill the worker."""
    stage.warm_up(traffic=[Job()] * 3)
    stage.begin_fault()
    stage.traffic = [HANGING_JOB] * 3


def hang_on_key(stage: Stage) -> Process:
    """Returns the worker, once it runs a hanging job that others wait for."""
    # A few short jobs during the warm-up give the key a past.
    for seconds in (5, 7, 9, 11):
        stage.add(replace(SYNC_JOB, delay=seconds))
    worker = stage.warm_up(SYNC_WORKER)
    stage.begin_fault()
    stage.add(replace(SYNC_JOB, ms=HOUR * 1000))
    stage.wait(2.5)
    stage.traffic = [*USUAL_JOBS, SYNC_JOB]
    return worker


@fault(Truth(("jobs-blocked", "job-runs-long"), ("type-waits", *JOBS_WAIT), 13, WAITS_10S), WITH_KEYS)
def key_held_by_hung_job(stage: Stage) -> None:
    """A job hangs, and the jobs with its key wait behind it from 3 s on. Its worker lives."""
    hang_on_key(stage)


def dead_holder_truth(library: Library) -> Truth:
    symptoms = ("type-waits", *STALE_LEASE, *JOBS_WAIT)
    if library.dead_after:
        return Truth(("jobs-blocked", "worker-gone"), symptoms, 3 + library.dead_after, HEARTBEAT)
    return Truth(("jobs-blocked", "worker-gone"), symptoms, 13, WAITS_10S)


@fault(dead_holder_truth, WITH_KEYS)
def key_held_by_dead_worker(stage: Stage) -> None:
    """A worker is killed 3 s into a job with a key. Its successor can't run the jobs with that key."""
    hang_on_key(stage).kill()
    stage.start_worker(SYNC_WORKER)


@fault(Truth(("jobs-blocked", "never-claimed"), ("type-waits", *JOBS_WAIT), 12, WAITS_10S), (PG_BOSS,))
def key_held_by_failed_job(stage: Stage) -> None:
    """In a queue with strict order, a job fails for good. Jobs with its key wait from 2 s on."""
    job = Job("ledger", key="account-7")
    stage.warm_up(Worker(kinds=("mail", "invoice", "ledger")))
    stage.begin_fault()
    stage.add(replace(job, fail=1, attempts=1))
    stage.wait(2)
    stage.traffic = [*USUAL_JOBS, job]


@fault(Truth(("never-claimed",), ("type-waits", "jobs-blocked", *JOBS_WAIT), 13, WAITS_10S), (GRAPHILE,))
def queue_row_deleted(stage: Stage) -> None:
    """A cleanup deletes the row of a named queue. Its jobs are due 3 s later, and no claim finds them."""
    stage.warm_up(SYNC_WORKER)
    stage.begin_fault()
    stage.add(replace(SYNC_JOB, delay=3), 5)
    stage.wait_until("the jobs are there", lambda: stage.count_jobs("job_queue_id is not null") == 5)
    stage.sql("delete from graphile_worker._private_job_queues")
