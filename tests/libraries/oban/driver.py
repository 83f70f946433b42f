"""The schema, client and worker of Oban's Python port. Each kind of job has its own worker and queue."""

import psycopg
from kit import (
    MAIL_KINDS,
    URL,
    Fields,
    add_jobs,
    due_time,
    main,
    query,
    queue_of,
    run_job,
    wait_for_stop,
)
from oban import Job, Oban, schema, worker


class Simulated:
    async def process(self, job: Job) -> None:
        await run_job({"id": job.id, **job.args})


WORKERS = {
    kind: worker(queue=queue_of(kind))(type(kind.title(), (Simulated,), {}))
    for kind in ("mail", "invoice", "report", *MAIL_KINDS)
}


async def install(_setup: Fields) -> None:
    async with await Oban.create_pool(URL) as pool:
        await schema.install(pool)


async def produce() -> list[str]:
    async with await Oban.create_pool(URL) as pool:
        oban = Oban(pool=pool)

        async def add(job: Fields) -> int:
            options = {"scheduled_at": due_time(job), "max_attempts": job["attempts"]}
            given = {name: value for name, value in options.items() if value}
            return (await oban.enqueue(WORKERS[job["kind"]].new(job, **given))).id

        return await add_jobs(add, psycopg.OperationalError)


async def work(settings: Fields) -> None:
    queues = dict.fromkeys(map(queue_of, settings["kinds"]), settings["concurrency"])
    async with await Oban.create_pool(URL) as pool, Oban(pool=pool, queues=queues):
        await wait_for_stop()


async def counts(_kinds: list[str]) -> Fields:
    """Counts rows by their states, because the library's counts are estimates."""
    own = dict(await query("select state::text, count(*) from oban_jobs group by 1"))
    return {
        "ready": own.get("available", 0),
        "scheduled": own.get("scheduled", 0) + own.get("retryable", 0),
        "running": own.get("executing", 0),
        "failed": own.get("discarded", 0),
        "done": own.get("completed", 0),
    }


if __name__ == "__main__":
    main(install, produce, work, counts)
