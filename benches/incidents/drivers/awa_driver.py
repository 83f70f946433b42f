"""awa's migrations, client and worker. Each kind of job has its own handler and queue."""

import asyncio
import os
import signal
from dataclasses import dataclass

import awa
from kit import Fields, add_jobs, main, report_start, run_job

#: The rest of the connection comes from the other PG* variables.
URL = f"postgresql:///?host={os.environ['PGHOST']}"


@dataclass
class Arguments:
    job: Fields


async def handle(job: "awa.Job[Arguments]") -> None:
    await run_job(job.args.job)


async def install() -> None:
    async with awa.AsyncClient(URL) as client:
        await client.migrate()


async def produce() -> None:
    async with awa.AsyncClient(URL) as client:

        async def add(job: Fields) -> None:
            await client.insert(Arguments(job), kind=job["kind"], queue=job["kind"])

        await add_jobs(add, awa.DatabaseError)


async def work(worker: Fields) -> None:
    stopped = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopped.set)
    async with awa.AsyncClient(URL) as client:
        for kind in worker["kinds"]:
            client.task(Arguments, kind=kind, queue=kind)(handle)
        await client.start([(kind, worker["concurrency"]) for kind in worker["kinds"]])
        report_start()
        await stopped.wait()
        await client.shutdown()


if __name__ == "__main__":
    main(install, produce, work)
