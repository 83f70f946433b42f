"""Absurd's schema, client and worker. Each kind of job has its own task, queue and worker loop."""

import asyncio
import os
import signal
import sys
from pathlib import Path

import psycopg
from absurd_sdk import AsyncAbsurd, AsyncTaskContext
from kit import Fields, add_jobs, main, report_start, run_job

KINDS = ("mail", "invoice", "report")
#: The connection comes from the PG* variables.
URL = "postgresql://"


async def handle(job: Fields, _context: AsyncTaskContext) -> None:
    await run_job(job)


async def install() -> None:
    program = Path(sys.executable).with_name("absurdctl")
    absurdctl = await asyncio.create_subprocess_exec(program, "init", "--database", os.environ["PGDATABASE"])
    if await absurdctl.wait():
        sys.exit("absurdctl init failed")
    absurd = AsyncAbsurd(URL)
    for kind in KINDS:
        await absurd.create_queue(kind)
    await absurd.close()


async def produce() -> None:
    absurd = AsyncAbsurd(URL)

    async def add(job: Fields) -> None:
        nonlocal absurd
        try:
            await absurd.spawn(job["kind"], job, queue=job["kind"])
        except psycopg.OperationalError:
            # A client has one connection, and never opens it again.
            await absurd.close()
            absurd = AsyncAbsurd(URL)
            raise

    await add_jobs(add, psycopg.OperationalError)
    await absurd.close()


async def work(worker: Fields) -> None:
    clients = []
    for kind in worker["kinds"]:
        absurd = AsyncAbsurd(await psycopg.AsyncConnection.connect(URL, autocommit=True), queue_name=kind)
        absurd.register_task(kind)(handle)
        clients.append(absurd)

    def stop() -> None:
        for absurd in clients:
            absurd.stop_worker()

    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop)
    report_start()
    await asyncio.gather(*(absurd.start_worker(concurrency=worker["concurrency"]) for absurd in clients))


if __name__ == "__main__":
    main(install, produce, work)
