"""Chancy's migrations, client and worker. Each kind of job has its own queue, and a tag selects it."""

import asyncio
import dataclasses
import logging
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import psycopg
from chancy import Chancy, Job, Queue, Worker
from kit import Fields, add_jobs, due_time, main, query, report_start, run_job


async def mail(*, job: Fields) -> None:
    await run_job(job)


async def invoice(*, job: Fields) -> None:
    await run_job(job)


async def report(*, job: Fields) -> None:
    await run_job(job)


def connect() -> Chancy:
    """The connection comes from the PG* variables. A logger without a level shows only warnings."""
    return Chancy("", log=logging.getLogger("driver"))


async def install(setup: Fields) -> None:
    async with connect() as chancy:
        await chancy.migrate()
        for kind in setup["kinds"]:
            queue = Queue(kind, concurrency=1, tags={f"kind={kind}"}, executor=Chancy.Executor.Async)
            await chancy.declare(queue)


async def produce() -> list[str]:
    async with connect() as chancy:

        async def add(job: Fields) -> object:
            new = Job(func=f"__main__.{job['kind']}", queue=job["kind"], kwargs={"job": job})
            due = due_time(job)
            return (await chancy.push(new.with_scheduled_at(due) if due else new)).identifier

        return await add_jobs(add, psycopg.OperationalError)


@asynccontextmanager
async def start_worker(worker: Fields) -> AsyncIterator[Worker]:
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
            yield running


async def work(worker: Fields) -> None:
    async with start_worker(worker) as running:
        report_start()
        await running.wait_for_shutdown()


async def counts(_kinds: list[str]) -> Fields:
    """Counts rows by their states, because the library has no counts."""
    rows = await query("select state, scheduled_at > now(), count(*) from chancy_jobs group by 1, 2")
    total = dict.fromkeys(("ready", "scheduled", "running", "failed", "done"), 0)
    words = {"running": "running", "failed": "failed", "succeeded": "done"}
    for state, is_later, number in rows:
        total[words.get(state, "scheduled" if is_later else "ready")] += number
    return total


if __name__ == "__main__":
    main(install, produce, work, counts)
