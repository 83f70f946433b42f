"""Procrastinate's schema, client and worker. Each kind of job has its own task and queue."""

import procrastinate
from kit import MAIL_KINDS, Fields, add_jobs, main, queue_of, report_start, run_job

KINDS = ("mail", "invoice", "report", "sync", *MAIL_KINDS)
RETRY = procrastinate.RetryStrategy(max_attempts=10, exponential_wait=2)

app = procrastinate.App(connector=procrastinate.PsycopgConnector(min_size=1, max_size=4))
tasks = {kind: app.task(name=kind, queue=queue_of(kind), retry=RETRY)(run_job) for kind in KINDS}


async def install() -> None:
    async with app.open_async():
        await app.schema_manager.apply_schema_async()


async def produce() -> None:
    async def add(job: Fields) -> None:
        schedule = {"schedule_in": {"seconds": job["delay"]}} if job["delay"] else {}
        await tasks[job["kind"]].configure(lock=job["key"], **schedule).defer_async(job=job)

    async with app.open_async():
        await add_jobs(add, procrastinate.exceptions.ConnectorException)


async def work(worker: Fields) -> None:
    interval = worker["poll"] or worker["fallback"]
    async with app.open_async():
        report_start()
        await app.run_worker_async(
            queues=worker["kinds"],
            concurrency=worker["concurrency"],
            listen_notify=not worker["poll"],
            **({"fetch_job_polling_interval": interval} if interval else {}),
        )


if __name__ == "__main__":
    main(install, produce, work)
