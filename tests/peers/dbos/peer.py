"""DBOS: its own migrations, client, executor and counts (list_workflows)."""

import json
import os
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import dbos
from dbos import DBOS, DBOSClient
from peer_kit import HOLDS, URL, note, say

ACTIVE = ["ENQUEUED", "PENDING"]
# Older releases have no delays, and declare their queues in the process.
IS_OLDER = not hasattr(DBOS, "register_queue")


@DBOS.workflow(name="send")
def send():
    note(DBOS.workflow_id, "start")
    if HOLDS:
        time.sleep(3600)
    note(DBOS.workflow_id, "end")


@DBOS.workflow(name="fail")
def fail():
    raise RuntimeError("it does not work")


def launch(executor):
    """Starts an executor. It recovers only the workflows of an earlier one with its name."""
    DBOS(config={"name": "peer", "system_database_url": URL, "application_version": "1", "executor_id": executor})
    if IS_OLDER:
        dbos.Queue("mail")
    DBOS.launch()
    if not IS_OLDER:
        DBOS.register_queue("mail", polling_interval_sec=0.1)


def client():
    return DBOSClient(system_database_url=URL)


def enqueue(name, count=1, **options):
    own = client()
    options = {"workflow_name": name, "queue_name": "mail", "app_version": "1", **options}
    return [own.enqueue(options).get_workflow_id() for _ in range(count)]


def until(what, probe):
    end = time.monotonic() + 60
    while not probe():
        if time.monotonic() > end:
            raise TimeoutError(f"not within 60 s: {what}")
        time.sleep(0.1)


def migrate():
    launch("first")
    return {}


def finish():
    enqueue("send", 2)
    enqueue("fail", 3)
    return work()


def hold():
    launch("killed")
    ids = enqueue("send", 2)
    until("both are held", lambda: len(DBOS.list_workflows(status="PENDING")) == 2)
    say({"holding": ids})
    time.sleep(3600)


def wait():
    enqueue("send", 5)
    if not IS_OLDER:
        enqueue("send", 4, delay_seconds=3600)
    return {}


def counts():
    words = {"ready": "ENQUEUED", "scheduled": "DELAYED", "running": "PENDING", "failed": "ERROR"}
    own = client()
    return {state: len(own.list_workflows(status=word)) for state, word in words.items()}


def work(*ids):
    def is_left(workflow):
        return workflow.status == "ENQUEUED" or workflow.executor_id != "killed"

    launch("second")
    until("the workflows have ended", lambda: not any(map(is_left, DBOS.list_workflows(status=ACTIVE))))
    return {"ended": list(ids)}


def main(*commands):
    """Like the kit's main, but ends without waiting for the executor's threads."""
    answer = {f.__name__: f for f in commands}[sys.argv[1]](*sys.argv[2:])
    print(json.dumps(answer), flush=True)
    os._exit(0)


if __name__ == "__main__":
    main(migrate, finish, hold, wait, counts, work)
