"""DBOS's schema, client, executor and counts. Each kind of job has its own queue."""

import asyncio
import os
from urllib.parse import urlencode

import dbos
from dbos import DBOS, DBOSClient, DBOSConfig, EnqueueOptions
from kit import Fields, add_jobs, main, run_job_blocking, wait_for_stop
from sqlalchemy.exc import SQLAlchemyError

HOST, PORT, USER, DATABASE = (os.environ[f"PG{name}"] for name in ("HOST", "PORT", "USER", "DATABASE"))
if HOST.startswith("/"):
    URL = f"postgresql://{USER}@/{DATABASE}?{urlencode({'host': HOST, 'port': PORT})}"
else:
    URL = f"postgresql://{USER}:{os.environ['PGPASSWORD']}@{HOST}:{PORT}/{DATABASE}"
VERSION = "1"
#: Older releases declare their queues in the process.
IS_OLDER = not hasattr(DBOS, "register_queue")

run_step = DBOS.step()(run_job_blocking)


@DBOS.workflow(name="job")
def run_workflow(job: Fields) -> None:
    run_step(job)


def launch(kinds: list[str], executor: str | None = None) -> None:
    # Executors that share an id take each other's running workflows when they start.
    config: DBOSConfig = {
        "name": "shop",
        "system_database_url": URL,
        "application_version": VERSION,
        "executor_id": executor or f"executor-{os.getpid()}",
        "log_level": "CRITICAL",
    }
    DBOS(config=config)
    if IS_OLDER:
        for kind in kinds:
            dbos.Queue(kind)
    else:
        DBOS.listen_queues(kinds)
    DBOS.launch()


def connect() -> DBOSClient:
    return DBOSClient(system_database_url=URL)


def install(setup: Fields) -> None:
    launch([])
    if not IS_OLDER:
        for kind in setup["kinds"]:
            DBOS.register_queue(kind, **({"polling_interval_sec": 0.1} if setup.get("eager") else {}))
    DBOS.destroy()


async def produce() -> list[str]:
    client = connect()

    async def add(job: Fields) -> str:
        options: EnqueueOptions = {"workflow_name": "job", "queue_name": job["kind"], "app_version": VERSION}
        if job["delay"]:
            options["delay_seconds"] = job["delay"]
        return (await client.enqueue_async(options, job)).get_workflow_id()

    return await add_jobs(add, SQLAlchemyError)


async def work(worker: Fields) -> None:
    """By default, a queue doesn't limit how many workflows run at once."""
    await asyncio.to_thread(launch, worker["kinds"])
    await wait_for_stop()
    await asyncio.to_thread(DBOS.destroy, workflow_completion_timeout_sec=30)


def counts(_kinds: list[str]) -> Fields:
    words = {"ready": "ENQUEUED", "scheduled": "DELAYED", "running": "PENDING", "failed": "ERROR"}
    client = connect()
    return {state: len(client.list_workflows(status=word)) for state, word in words.items()}


if __name__ == "__main__":
    main(install, produce, work, counts)
