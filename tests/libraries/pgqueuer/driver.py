"""PgQueuer's schema, client, worker and counts. Each kind of job has its own entrypoint."""

import json
from collections import Counter
from datetime import timedelta

import asyncpg
from kit import HOUR, Fields, add_jobs, main, on_stop, report_start, run_job
from pgqueuer import PgQueuer, Queries
from pgqueuer.db import AsyncpgDriver
from pgqueuer.executors import DatabaseRetryEntrypointExecutor
from pgqueuer.models import Job


async def connect() -> AsyncpgDriver:
    return AsyncpgDriver(await asyncpg.connect())


async def install(_setup: Fields) -> None:
    await Queries(await connect()).install()


async def produce() -> list[str]:
    queries = Queries(await connect())

    async def add(job: Fields) -> int:
        [added] = await queries.enqueue(job["kind"], json.dumps(job).encode(), 0, timedelta(seconds=job["delay"]))
        return added

    return await add_jobs(add, asyncpg.PostgresError)


async def handle(job: Job) -> None:
    await run_job({"id": job.id, **json.loads(job.payload)})


async def work(worker: Fields) -> None:
    """`limits` has the concurrency limits of entrypoints, for the cases of actions.rs."""
    manager = PgQueuer(await connect())
    # A job can't limit its attempts. So it's either held after its first failure, or retried.
    holds, retries = {"on_failure": "hold"}, {"executor_factory": DatabaseRetryEntrypointExecutor}
    for kind in worker["kinds"]:
        limit = worker.get("limits", {}).get(kind, 0)
        manager.entrypoint(kind, concurrency_limit=limit, **(holds if worker.get("keeps_failed") else retries))(handle)
    on_stop(manager.shutdown.set)
    rescue = HOUR if worker.get("patient") else worker.get("rescue")
    times = {"dequeue_timeout": worker.get("fallback"), "heartbeat_timeout": rescue}
    report_start()
    await manager.run(
        # The library wants room for two batches.
        batch_size=worker["concurrency"] // 2,
        max_concurrent_tasks=worker["concurrency"],
        **{name: timedelta(seconds=seconds) for name, seconds in times.items() if seconds},
    )


async def counts(_kinds: list[str]) -> Fields:
    connection = await connect()
    own: Counter[str] = Counter()
    for row in await Queries(connection).queue_size():
        own[row.status] += row.count
    # Its own counts don't say which jobs are due later.
    later = len(await connection.fetch("select id from pgqueuer where status = 'queued' and execute_after > now()"))
    return {"ready": own["queued"] - later, "scheduled": later, "running": own["picked"], "failed": own["failed"]}


if __name__ == "__main__":
    main(install, produce, work, counts)
