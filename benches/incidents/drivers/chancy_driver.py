"""Chancy's migrations, client and worker. Each kind of job has its own queue, and a tag selects it."""

import asyncio
import dataclasses
import logging

import psycopg
from chancy import Chancy, Job, Queue, Worker
from kit import Fields, add_jobs, main, report_start, run_job

KINDS = ("mail", "invoice", "report")


async def mail(*, job: Fields) -> None:
    await run_job(job)


async def invoice(*, job: Fields) -> None:
    await run_job(job)


async def report(*, job: Fields) -> None:
    await run_job(job)


def connect() -> Chancy:
    """The connection comes from the PG* variables. A logger without a level shows only warnings."""
    return Chancy("", log=logging.getLogger("driver"))


async def install() -> None:
    async with connect() as chancy:
        await chancy.migrate()
        for kind in KINDS:
            queue = Queue(kind, concurrency=1, tags={f"kind={kind}"}, executor=Chancy.Executor.Async)
            await chancy.declare(queue)


async def produce() -> None:
    async with connect() as chancy:

        async def add(job: Fields) -> None:
            await chancy.push(Job(func=f"__main__.{job['kind']}", queue=job["kind"], kwargs={"job": job}))

        await add_jobs(add, psycopg.OperationalError)


async def work(worker: Fields) -> None:
    async with connect() as chancy:
        # Concurrency is a setting of the queue, which all workers share.
        for kind in worker["kinds"]:
            queue = await chancy.get_queue(kind)
            if queue.concurrency < worker["concurrency"]:
                wider = dataclasses.replace(queue, concurrency=worker["concurrency"])
                await chancy.declare(wider, upsert=True)
        async with Worker(chancy, tags={f"kind={kind}" for kind in worker["kinds"]}) as running:
            # The worker finds its queues in the background.
            while not running.executors.keys() >= set(worker["kinds"]):
                await asyncio.sleep(0.05)
            report_start()
            await running.wait_for_shutdown()


if __name__ == "__main__":
    main(install, produce, work)
