"""awa: its own migrations, client, worker and counts (queue_stats), with its canonical tables."""

import asyncio
import datetime
import os
import sys
from dataclasses import dataclass

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import awa
import psycopg
from peer_kit import URL, main, run_send, say, until


@dataclass
class Send:
    n: int


@dataclass
class Break:
    n: int


async def asked(sql, *args):
    async with await psycopg.AsyncConnection.connect(URL, autocommit=True) as connection:
        return await (await connection.execute(sql, args)).fetchall()


async def migrate():
    async with awa.AsyncClient(URL) as client:
        await client.migrate()
    return {}


async def started():
    client = awa.AsyncClient(URL)

    @client.task(Send, queue="mail")
    async def send(job):
        await run_send(job.id)

    @client.task(Break, queue="mail")
    async def fail(job):
        raise RuntimeError("it does not work")

    await client.start([("mail", 2)])
    return client


async def worker_until(probe):
    client = await started()
    try:
        return await until("the jobs have ended", probe)
    finally:
        await client.shutdown()
        await client.close()


async def finish():
    async with awa.AsyncClient(URL) as client:
        for n in range(2):
            await client.insert(Send(n), queue="mail")
        for n in range(3):
            await client.insert(Break(n), queue="mail", max_attempts=1)

    async def ended():
        now = dict(await asked("select state::text, count(*) from awa.jobs_hot group by 1"))
        return now == {"completed": 2, "failed": 3}

    await worker_until(ended)
    return {"done": 2, "failed": 3}


async def hold():
    async with awa.AsyncClient(URL) as client:
        ids = [str((await client.insert(Send(n), queue="mail")).id) for n in range(2)]
    await started()

    async def held():
        return await asked("select 1 from awa.jobs_hot where state = 'running' having count(*) = 2")

    await until("both are held", held)
    say({"holding": ids})
    await asyncio.sleep(3600)


async def wait():
    later = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1)
    async with awa.AsyncClient(URL) as client:
        for n in range(4):
            await client.insert(Send(n), queue="mail")
        # for those its trigger sends no wake-up: they are due a little after their transaction began
        due = "select awa.insert_job_compat('send', 'mail', '{\"n\": 4}', p_run_at => now() - interval '1 second')"
        await asked(due)
        for n in range(4):
            await client.insert(Send(n), queue="mail", run_at=later)
    return {"ready": 5, "scheduled": 4}


async def counts():
    # exact, by its own states: queue_stats reads a cache that its workers refresh
    hot = dict(await asked("select state::text, count(*) from awa.jobs_hot group by 1"))
    later = (await asked("select count(*) from awa.scheduled_jobs"))[0][0]
    return {
        "ready": hot.get("available", 0),
        "scheduled": later,
        "running": hot.get("running", 0) + hot.get("waiting_external", 0),
        "failed": hot.get("failed", 0),
        "done": hot.get("completed", 0),
    }


async def work(*ids):
    async def ended():
        sql = "select 1 from awa.jobs_hot where id = any (%s::bigint[]) and state not in ('completed', 'failed')"
        return not await asked(sql, list(ids))

    await worker_until(ended)
    return {"ended": list(ids)}


if __name__ == "__main__":
    main({f.__name__: f for f in (migrate, finish, hold, wait, counts, work)})
