"""DBOS's schema, client and executor. Each kind of job has its own queue."""

import asyncio
import os
import signal
from urllib.parse import urlencode

from dbos import DBOS, DBOSClient, DBOSConfig, EnqueueOptions
from kit import Fields, add_jobs, main, report_start, run_job_blocking
from sqlalchemy.exc import SQLAlchemyError

KINDS = ("mail", "invoice", "report")
SOCKET = urlencode({"host": os.environ["PGHOST"], "port": os.environ["PGPORT"]})
URL = f"postgresql://{os.environ['PGUSER']}@/{os.environ['PGDATABASE']}?{SOCKET}"

run_step = DBOS.step()(run_job_blocking)


@DBOS.workflow(name="job")
def run_workflow(job: Fields) -> None:
    run_step(job)


def launch(kinds: list[str]) -> None:
    # Executors that share an id take each other's running workflows when they start.
    executor = f"executor-{os.getpid()}"
    config: DBOSConfig = {"name": "shop", "system_database_url": URL, "executor_id": executor}
    config["log_level"] = "CRITICAL"
    DBOS(config=config)
    DBOS.listen_queues(kinds)
    DBOS.launch()


def register_queues() -> None:
    launch([])
    for kind in KINDS:
        DBOS.register_queue(kind)
    DBOS.destroy()


async def install() -> None:
    await asyncio.to_thread(register_queues)


async def produce() -> None:
    client = DBOSClient(system_database_url=URL)

    async def add(job: Fields) -> None:
        options: EnqueueOptions = {"workflow_name": "job", "queue_name": job["kind"]}
        await client.enqueue_async(options, job)

    await add_jobs(add, SQLAlchemyError)


async def work(worker: Fields) -> None:
    """By default, a queue doesn't limit how many workflows run at once."""
    stop = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    await asyncio.to_thread(launch, worker["kinds"])
    report_start()
    await stop.wait()
    await asyncio.to_thread(DBOS.destroy, workflow_completion_timeout_sec=30)


if __name__ == "__main__":
    main(install, produce, work)
