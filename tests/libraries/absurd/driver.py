"""Absurd's schema, client, worker and counts. Each kind of job has its own task, queue and worker loop."""

import asyncio
import os
import subprocess
import sys
from collections import Counter
from collections.abc import Awaitable, Callable
from pathlib import Path

import psycopg
from absurd_sdk import AsyncAbsurd, AsyncTaskContext
from kit import HOUR, URL, Fields, add_jobs, main, on_stop, report_start, run_job

Handler = Callable[[Fields, AsyncTaskContext], Awaitable[None]]


def absurdctl(*words: str) -> str:
    command = [Path(sys.executable).with_name("absurdctl"), *words, "--database", os.environ["PGDATABASE"]]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


async def handle(job: Fields, context: AsyncTaskContext) -> None:
    if job.get("delay"):
        await context.sleep_for("delay", job["delay"])
    await run_job(job)


def install(setup: Fields) -> None:
    absurdctl("init")
    for kind in setup["kinds"]:
        absurdctl("create-queue", kind)


async def produce() -> list[str]:
    absurd = AsyncAbsurd(URL)

    async def add(job: Fields) -> object:
        nonlocal absurd
        try:
            return (await absurd.spawn(job["kind"], job, max_attempts=job["attempts"], queue=job["kind"]))["run_id"]
        except psycopg.OperationalError:
            # A client has one connection, and never opens it again.
            await absurd.close()
            absurd = AsyncAbsurd(URL)
            raise

    ids = await add_jobs(add, psycopg.OperationalError)
    await absurd.close()
    return ids


async def work(worker: Fields, handler: Handler = handle) -> None:
    connections, clients = [], []
    for kind in worker["kinds"]:
        connections.append(await psycopg.AsyncConnection.connect(URL, autocommit=True))
        clients.append(AsyncAbsurd(connections[-1], queue_name=kind))
        clients[-1].register_task(kind)(handler)

    def stop() -> None:
        for absurd in clients:
            absurd.stop_worker()

    on_stop(stop)
    report_start()
    lease = {"claim_timeout": HOUR} if worker.get("patient") else {}
    await asyncio.gather(*(absurd.start_worker(concurrency=worker["concurrency"], **lease) for absurd in clients))
    for connection in connections:
        await connection.close()


def counts(kinds: list[str]) -> Fields:
    listed = [word for kind in kinds for word in absurdctl("list-tasks", f"--queue={kind}", "--limit=1000").split()]
    own = Counter(word.removeprefix("status=") for word in listed if word.startswith("status="))
    return {
        "ready": own["pending"],
        "scheduled": own["sleeping"],
        "running": own["running"],
        "failed": own["failed"],
        "done": own["completed"],
    }


if __name__ == "__main__":
    main(install, produce, work, counts)
