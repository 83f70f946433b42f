"""DBOS: the cases in which pgwake's actions are compared with the library's own. See ../actions.rs."""

import os
import sys
import time

from dbos import DBOS
from driver import VERSION, connect, install, launch
from kit import case, main, note

ACTIVE = ["ENQUEUED", "PENDING"]


@DBOS.workflow(name="hang")
def hang():
    if sys.argv[1] == "arrange":
        time.sleep(3600)
    note("began", {"id": DBOS.workflow_id})


@DBOS.workflow(name="send")
def send():
    note("began", {"id": DBOS.workflow_id})


@DBOS.workflow(name="fail")
def fail():
    raise RuntimeError("it does not work")


def until(what, probe):
    end = time.monotonic() + 60
    while not probe():
        if time.monotonic() > end:
            raise TimeoutError(f"not within 60 s: {what}")
        time.sleep(0.1)


def one(name, **options):
    options = {"workflow_name": name, "queue_name": "mail", "app_version": VERSION, **options}
    return connect().enqueue(options).get_workflow_id()


def release(name, job):
    return case("release", "recover", name, job, 1, pgwake=["release", "--live", job])


def arrange(_version):
    install({"kinds": ["mail"], "eager": True})
    launch(["mail"], "killed")
    failed = one("fail")
    queued, lost = one("hang"), one("hang", deduplication_id="lost", workflow_timeout=3600)
    direct = DBOS.start_workflow(hang).get_workflow_id()
    until("three run", lambda: len(DBOS.list_workflows(status="PENDING")) == 3)
    until("one has failed", lambda: DBOS.list_workflows(status="ERROR"))
    # An executor makes this call when it takes a workflow that has no recovery attempts left.
    connect()._sys_db.dead_letter_workflows([lost], min_recovery_attempts=1)
    cancelled, later, unwanted = (one("send", delay_seconds=3600) for _ in range(3))
    DBOS.cancel_workflow(cancelled)
    # No executor serves this queue.
    ready = one("send", queue_name="other", deduplication_id="ready")
    cases = [
        release("from a queue", queued),
        release("without a queue", direct),
        case("retry", "resume", "recovered too often", lost, 1),
        case("retry", "resume", "cancelled before its delay ended", cancelled, 1),
        case("retry", "resume", "ended with an error", failed, 0, code=1, says="dbos workflow fork"),
        case("give-up", "cancel", "enqueued", ready, 0),
        case("give-up", "cancel", "delayed", unwanted, 0),
        case("run-now", "delay", "delayed", later, 1),
    ]
    by_workflow = {"job": "t.workflow_uuid", "order": "t.workflow_uuid"}
    return {
        "cases": cases,
        "owners": {f"workflow_{table}": by_workflow for table in ("status", "input", "output")},
        "differs": {},
    }


def operate(calls):
    own = connect()
    operations = {
        # The call that an executor makes at its start, and on Conductor's behalf.
        "recover": lambda job: own._sys_db.reenqueue_for_recovery(job, ["killed"], "_dbos_internal_queue"),
        "resume": own.resume_workflow,
        "cancel": own.cancel_workflow,
        "delay": lambda job: own.set_workflow_delay(job, delay_seconds=0),
    }
    for call in calls:
        operations[call["call"]](call["job"])


def drain():
    def is_due(workflow):
        return workflow.status in ACTIVE or workflow.delay_until_epoch_ms < time.time() * 1000

    launch(["mail"], "second")
    until("no workflow is due", lambda: not any(map(is_due, DBOS.list_workflows(status=[*ACTIVE, "DELAYED"]))))


if __name__ == "__main__":
    main(arrange, operate, drain)
    # The workflows that hang would keep the process alive.
    os._exit(0)
