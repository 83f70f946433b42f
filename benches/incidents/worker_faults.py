"""Faults in the workers: they're gone, frozen, too few, or serve the wrong jobs."""

from math import inf

from .libraries import LIBRARIES, PGWAKE, WITH_STUCK_JOBS, Library
from .scenario import Truth, fault
from .stage import Stage
from .symptoms import (
    HEARTBEAT,
    JOBS_WAIT,
    NOTHING_STARTS_FOR_5S,
    RUNS_10S,
    STALE_LEASE,
    STANDSTILL,
    WAITS_10S,
    names_of_a_hang,
    symptoms_of_a_hang,
)
from .workload import HANGING_JOB, USUAL_JOBS, Job, Worker

#: A run with right answers ends about this many seconds after its fault can be told.
WATCHED_FOR = 85
#: Where a heartbeat may be missing for longer, the age of a job tells the fault first.
LONGEST_SILENCE = 60


def stopped_truth(library: Library) -> Truth:
    # Where workers may connect for each poll, the database holds no more than the symptom.
    causes = ("no-worker",) if library.keeps_connection else ("no-worker", "nothing-starts")
    return Truth(causes, ("scheduled-overdue", *STANDSTILL), 5, NOTHING_STARTS_FOR_5S)


@fault(stopped_truth, LIBRARIES)
def worker_stopped(stage: Stage) -> None:
    """The only worker stops gracefully, and nobody starts another."""
    worker = stage.warm_up()
    stage.begin_fault()
    worker.stop()


def killed_truth(library: Library) -> Truth:
    symptoms = ("worker-gone", *STALE_LEASE, *STANDSTILL)
    if library.dead_after:
        return Truth(("no-worker",), symptoms, library.dead_after, HEARTBEAT)
    return Truth(("no-worker",), symptoms, 5, f"its sessions are gone; {NOTHING_STARTS_FOR_5S}")


@fault(killed_truth)
def worker_killed(stage: Stage) -> None:
    """The only worker is killed, and nobody starts another."""
    worker = stage.warm_up()
    stage.begin_fault()
    worker.kill()


def frozen_truth(library: Library) -> Truth:
    # From the database, a frozen worker looks dead or stuck. Either answer sends people to the worker.
    causes = ("no-worker", "worker-stuck", "worker-gone", "listener-not-reading")
    if library.dead_after:
        return Truth(causes, (*STALE_LEASE, *STANDSTILL), library.dead_after, HEARTBEAT)
    return Truth(causes, (*STALE_LEASE, *STANDSTILL), 10, WAITS_10S)


@fault(frozen_truth)
def worker_frozen(stage: Stage) -> None:
    """The only worker gets SIGSTOP. Its sessions stay open."""
    worker = stage.warm_up()
    stage.begin_fault()
    worker.freeze()


def orphans_truth(library: Library) -> Truth:
    causes = ("worker-gone", "leases-expired")
    rescue_after = inf if library.rescue_after is None else library.rescue_after
    dead_after = inf if library.dead_after is None else library.dead_after
    if dead_after <= LONGEST_SILENCE and rescue_after > max(dead_after, library.poll) + WATCHED_FOR:
        return Truth(causes, ("job-runs-long",), dead_after, HEARTBEAT)
    causes_or_hang = (*causes, *names_of_a_hang(library))
    if rescue_after > max(10, library.poll) + WATCHED_FOR:
        # Nothing proves the death yet. The age of the locks is all that can be said.
        return Truth(causes_or_hang, (), 10, RUNS_10S, needs_past=True)
    why = f"the library hands the jobs out again, and they hang: {RUNS_10S}"
    symptoms = ("job-repeats", *symptoms_of_a_hang(library))
    return Truth(causes_or_hang, symptoms, rescue_after + library.poll + 10, why, needs_past=True)


def replace_busy_worker(stage: Stage, worker: Worker) -> None:
    old = stage.warm_up(worker)
    stage.add(HANGING_JOB, 2)
    stage.wait(2 + stage.library.usual_wait)
    stage.begin_fault()
    old.kill()
    stage.start_worker(worker)


@fault(orphans_truth, WITH_STUCK_JOBS)
def orphans(stage: Stage) -> None:
    """A worker is killed while it runs two jobs. Its successor does all the others."""
    replace_busy_worker(stage, Worker())


@fault(
    Truth(("worker-gone",), ("job-runs-long",), 5, "the successor's first heartbeat has its start time"),
    (PGWAKE,),
)
def orphans_under_same_name(stage: Stage) -> None:
    """A worker is killed while it runs two jobs, and restarts under the same name."""
    replace_busy_worker(stage, Worker(name="mailer-1"))


@fault(
    Truth(("type-waits",), ("worker-stuck", "scheduled-overdue", *STANDSTILL), 10, WAITS_10S),
    [library for library in LIBRARIES if library.has_queues],
)
def worker_serves_other_queue(stage: Stage) -> None:
    """After a deploy, the only worker lives, but serves a queue that has no jobs."""
    old = stage.warm_up()
    stage.start_worker(Worker(kinds=("report",), names_kinds=True))
    stage.begin_fault()
    old.stop()


@fault(Truth(("type-waits", "never-claimed"), JOBS_WAIT, 10, WAITS_10S))
def one_type_unserved(stage: Stage) -> None:
    """Jobs of a new type arrive, and the worker doesn't take them. The others get done."""
    stage.warm_up(Worker(names_kinds=True))
    stage.begin_fault()
    stage.culprit = "report"
    stage.traffic = [*USUAL_JOBS, Job("report")]


@fault(
    Truth(
        ("no-worker", "scheduled-overdue"),
        STANDSTILL,
        15,
        "the jobs are due after 5 s; 10 s later they have waited twice the longest poll interval",
    )
)
def scheduled_jobs_overdue(stage: Stage) -> None:
    """The worker stops while nothing is due. Then scheduled jobs become due, and nothing moves them."""
    worker = stage.warm_up()
    stage.traffic = []
    stage.wait(3)
    stage.begin_fault()
    stage.add(Job(delay=5), 20)
    worker.stop()


@fault(
    Truth(
        ("falling-behind",),
        ("oldest-ready",),
        15,
        "the backlog has grown for 15 s without a break, and jobs wait ten times as long as before",
    )
)
def falling_behind(stage: Stage) -> None:
    """The worker can finish two jobs a second. The traffic rises from one to six."""
    job = Job(ms=900)
    stage.warm_up(Worker(concurrency=2), [job])
    stage.begin_fault()
    stage.traffic = [job] * 6
