"""Procrastinate's schema, client, worker and counts, from 2.0 on. Each kind of job has its own task and queue."""

import importlib.metadata
import os
from datetime import UTC, datetime

from kit import MAIL_KINDS, Fields, add_jobs, main, queue_of, report_start, run_job

if os.environ.get("PEER_RELEASE") == "2.0.0":
    # It asks for metadata that it doesn't have, which is an error since Python 3.15.
    metadata = type(importlib.metadata.metadata("procrastinate"))
    metadata.__getitem__ = metadata.get

import procrastinate

KINDS = ("mail", "invoice", "report", "sync", *MAIL_KINDS)
ONE_QUEUE = os.environ.get("PEER_QUEUE")
RETRY = procrastinate.RetryStrategy(max_attempts=10, exponential_wait=2, retry_exceptions=[ConnectionError])


async def handle(job: Fields) -> None:
    try:
        await run_job(job)
    except ConnectionError as error:
        # The number of attempts is a setting of the task, but the type of an error can forbid a retry.
        if job["attempts"] == 1:
            raise RuntimeError(error) from error
        raise


# The listener of version 2.0 fails without `kwargs`.
app = procrastinate.App(connector=procrastinate.PsycopgConnector(min_size=1, max_size=4, kwargs={}))
manager = app.job_manager
tasks = {kind: app.task(name=kind, queue=ONE_QUEUE or queue_of(kind), retry=RETRY)(handle) for kind in KINDS}


async def install(_setup: Fields) -> None:
    async with app.open_async():
        await app.schema_manager.apply_schema_async()


async def produce() -> list[str]:
    async def add(job: Fields) -> int:
        schedule = {"schedule_in": {"seconds": job["delay"]}} if job["delay"] else {}
        return await tasks[job["kind"]].configure(lock=job.get("key"), **schedule).defer_async(job=job)

    async with app.open_async():
        return await add_jobs(add, procrastinate.exceptions.ConnectorException)


async def work(worker: Fields) -> None:
    interval = worker.get("poll") or worker.get("fallback")
    async with app.open_async():
        report_start()
        await app.run_worker_async(
            queues=[ONE_QUEUE] if ONE_QUEUE else worker["kinds"],
            concurrency=worker["concurrency"],
            listen_notify=not worker.get("poll"),
            **({"fetch_job_polling_interval": interval} if interval else {}),
        )


async def counts(_kinds: list[str]) -> Fields:
    async with app.open_async():
        queues = list(await manager.list_queues_async())
        todo = await manager.list_jobs_async(status="todo")
    later = sum(1 for job in todo if job.scheduled_at and job.scheduled_at > datetime.now(UTC))
    total = {key: sum(queue[key] for queue in queues) for key in ("todo", "doing", "succeeded", "failed")}
    return {
        "ready": total["todo"] - later,
        "scheduled": later,
        "running": total["doing"],
        "failed": total["failed"],
        "done": total["succeeded"],
    }


if __name__ == "__main__":
    main(install, produce, work, counts)
