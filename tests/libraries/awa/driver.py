"""awa's migrations, client and worker. Each kind of job has its own handler and queue.

awa keeps to its canonical tables only if they have jobs when the first worker starts.
"""

import json
import os
from dataclasses import dataclass

import awa
from kit import Fields, add_jobs, due_time, main, query, run_job, wait_for_stop

#: The rest of the connection comes from the other PG* variables.
URL = f"postgresql:///?host={os.environ['PGHOST']}"


@dataclass
class Arguments:
    job: Fields


async def handle(job: awa.Job[Arguments]) -> None:
    await run_job({"id": job.id, **job.args.job})


async def install(_setup: Fields) -> None:
    async with awa.AsyncClient(URL) as client:
        await client.migrate()


async def add_in_sql(job: Fields) -> int:
    """The trigger sends no wake-up for the client's jobs, which are due a little after their transaction began."""
    sql = "select id from awa.insert_job_compat(%s, %s, %s::jsonb, p_run_at => now() - interval '1 second')"
    [(added,)] = await query(sql, job["kind"], job["kind"], json.dumps({"job": job}))
    return added


async def produce() -> list[str]:
    async with awa.AsyncClient(URL) as client:

        async def add(job: Fields) -> int:
            if job.get("form") == 1 and not job["delay"]:
                return await add_in_sql(job)
            options = {"run_at": due_time(job)}
            if job["attempts"]:
                options["max_attempts"] = job["attempts"]
            return (await client.insert(Arguments(job), kind=job["kind"], queue=job["kind"], **options)).id

        return await add_jobs(add, awa.DatabaseError)


async def work(worker: Fields) -> None:
    async with awa.AsyncClient(URL) as client:
        for kind in worker["kinds"]:
            client.task(Arguments, kind=kind, queue=kind)(handle)
        await client.start([(kind, worker["concurrency"]) for kind in worker["kinds"]])
        await wait_for_stop()
        await client.shutdown()


async def counts(_kinds: list[str]) -> Fields:
    """Counts rows by their states, because queue_stats reads a cache that the workers refresh."""
    hot = dict(await query("select state::text, count(*) from awa.jobs_hot group by 1"))
    [(later,)] = await query("select count(*) from awa.scheduled_jobs")
    return {
        "ready": hot.get("available", 0),
        "scheduled": later,
        "running": hot.get("running", 0) + hot.get("waiting_external", 0),
        "failed": hot.get("failed", 0),
        "done": hot.get("completed", 0),
    }


if __name__ == "__main__":
    main(install, produce, work, counts)
