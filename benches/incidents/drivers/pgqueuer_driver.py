"""PgQueuer's schema, client and worker. Each kind of job has its own entrypoint."""

import asyncio
import json
import signal
from datetime import timedelta

import asyncpg
from kit import Fields, add_jobs, main, report_start, run_job
from pgqueuer import PgQueuer, Queries
from pgqueuer.db import AsyncpgDriver
from pgqueuer.executors import DatabaseRetryEntrypointExecutor
from pgqueuer.models import Job


async def connect() -> AsyncpgDriver:
    return AsyncpgDriver(await asyncpg.connect())


async def install() -> None:
    await Queries(await connect()).install()


async def produce() -> None:
    queries = Queries(await connect())

    async def add(job: Fields) -> None:
        await queries.enqueue(job["kind"], json.dumps(job).encode(), 0, timedelta(seconds=job["delay"]))

    await add_jobs(add, asyncpg.PostgresError)


async def handle(job: Job) -> None:
    await run_job(json.loads(job.payload))


async def work(worker: Fields) -> None:
    manager = PgQueuer(await connect())
    for kind in worker["kinds"]:
        manager.entrypoint(kind, executor_factory=DatabaseRetryEntrypointExecutor)(handle)
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, manager.shutdown.set)
    times = {"dequeue_timeout": worker["fallback"], "heartbeat_timeout": worker["rescue"]}
    report_start()
    await manager.run(
        # The library wants room for two batches.
        batch_size=worker["concurrency"] // 2,
        max_concurrent_tasks=worker["concurrency"],
        **{name: timedelta(seconds=seconds) for name, seconds in times.items() if seconds},
    )


if __name__ == "__main__":
    main(install, produce, work)
