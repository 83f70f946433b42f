"""Faults of the chain from a commit over its wake-up to a claim."""

from pathlib import Path

from .earplug import PORT, Earplug
from .libraries import GRAPHILE, NAMED, PGQUEUER, PGWAKE, PROCRASTINATE
from .scenario import Truth, fault
from .stage import Stage
from .symptoms import NOTHING_STARTS_FOR_5S, STANDSTILL
from .workload import Job, Worker

OWN_TABLE = NAMED["own-status"]
ADD_TRIGGER = """
create function wake() returns trigger language plpgsql as 'begin notify background_jobs; return null; end';
create trigger wake after insert on background_jobs execute function wake()"""
STOP_NOTIFYING = {
    GRAPHILE: "do $$ begin execute replace(pg_get_functiondef('graphile_worker.add_jobs'::regproc), "
    "'pg_notify(', 'concat('); end $$",
    PROCRASTINATE: "drop trigger procrastinate_jobs_notify_queue_job_inserted_v1 on procrastinate_jobs",
    PGQUEUER: "drop trigger tg_pgqueuer_changed on pgqueuer",
    OWN_TABLE: "drop trigger wake on background_jobs",
}
SYMPTOMS = ("worker-stuck", *STANDSTILL)
WAKE_UPS_LOST = Truth(("wake-ups-missing",), SYMPTOMS, 5, NOTHING_STARTS_FOR_5S)
UNANSWERED = Truth(("wake-ups-missing",), SYMPTOMS, 35, "until the worker's next poll, a deploy looks the same")
LISTENER = Worker(fallback=30)


def add_trigger(stage: Stage) -> None:
    if stage.library is OWN_TABLE:
        stage.sql(ADD_TRIGGER)


def add_earplug(stage: Stage) -> Earplug:
    stage.worker_port = PORT
    return Earplug(Path(stage.processes.environment["PGHOST"]), stage.processes.environment["PGPORT"])


@fault(WAKE_UPS_LOST, tuple(STOP_NOTIFYING))
def notify_trigger_dropped(stage: Stage) -> None:
    """A migration drops what sends wake-ups. The worker listens, and looks every 30 s."""
    add_trigger(stage)
    stage.warm_up(LISTENER)
    stage.begin_fault()
    stage.sql(STOP_NOTIFYING[stage.library])


@fault(UNANSWERED, tuple(STOP_NOTIFYING))
def listener_is_deaf(stage: Stage) -> None:
    """Wake-ups stop reaching the worker, although its connections stay open. It looks every 30 s."""
    add_trigger(stage)
    earplug = add_earplug(stage)
    stage.warm_up(LISTENER)
    stage.begin_fault()
    earplug.is_in = True


@fault(WAKE_UPS_LOST, (PGWAKE,))
def inserts_without_notify(stage: Stage) -> None:
    """The producer changes to plain INSERTs. The worker listens, and looks every 30 s."""
    stage.warm_up()
    stage.begin_fault()
    stage.traffic = [Job(unannounced=True)] * 3
