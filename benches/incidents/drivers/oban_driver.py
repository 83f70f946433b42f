"""The schema, client and worker of Oban's Python port. Each kind of job has its own worker and queue."""

import asyncio
import signal

import psycopg
from kit import MAIL_KINDS, Fields, add_jobs, main, queue_of, report_start, run_job
from oban import Job, Oban, schema, worker

#: The connection comes from the PG* variables.
URL = "postgresql://"


class Simulated:
    async def process(self, job: Job) -> None:
        await run_job(job.args)


WORKERS = {
    kind: worker(queue=queue_of(kind))(type(kind.title(), (Simulated,), {}))
    for kind in ("mail", "invoice", "report", *MAIL_KINDS)
}


async def install() -> None:
    async with await Oban.create_pool(URL) as pool:
        await schema.install(pool)


async def produce() -> None:
    async with await Oban.create_pool(URL) as pool:
        oban = Oban(pool=pool)
        await add_jobs(lambda job: oban.enqueue(WORKERS[job["kind"]].new(job)), psycopg.OperationalError)


async def work(settings: Fields) -> None:
    stopped = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopped.set)
    queues = dict.fromkeys(map(queue_of, settings["kinds"]), settings["concurrency"])
    async with await Oban.create_pool(URL) as pool, Oban(pool=pool, queues=queues):
        report_start()
        await stopped.wait()


if __name__ == "__main__":
    main(install, produce, work)
