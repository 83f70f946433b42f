"""Oban, its Python port: its own schema, client and worker. Its counts are of a queue and estimated: exact counts by its states."""

import asyncio
import datetime
import os
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import psycopg
from oban import Oban, worker
from peer_kit import URL, main, run_send, say, until


@worker(queue="mail")
class Send:
    async def process(self, job):
        await run_send(job.id)


@worker(queue="mail", max_attempts=1)
class Break:
    async def process(self, job):
        raise RuntimeError("it does not work")


async def asked(sql, *args):
    async with await psycopg.AsyncConnection.connect(URL, autocommit=True) as connection:
        return await (await connection.execute(sql, args)).fetchall()


async def client():
    return Oban(pool=await Oban.create_pool(URL))


async def working():
    return Oban(pool=await Oban.create_pool(URL), queues={"mail": 2})


async def migrate():
    oban = os.path.join(os.path.dirname(sys.executable), "oban")
    subprocess.run([oban, "install", "--dsn", URL], check=True, stdout=sys.stderr)
    return {}


async def worker_until(probe):
    async with await working():
        return await until("the jobs have ended", probe)


async def finish():
    oban = await client()
    for _ in range(2):
        await oban.enqueue(Send.new({}))
    for _ in range(3):
        await oban.enqueue(Break.new({}))

    async def ended():
        now = dict(await asked("select state::text, count(*) from oban_jobs group by 1"))
        return now == {"completed": 2, "discarded": 3}

    await worker_until(ended)
    return {"done": 2, "failed": 3}


async def hold():
    oban = await client()
    ids = [str((await oban.enqueue(Send.new({}))).id) for _ in range(2)]

    async def held():
        return await asked("select 1 from oban_jobs where state = 'executing' having count(*) = 2")

    async with await working():
        await until("both are held", held)
        say({"holding": ids})
        await asyncio.sleep(3600)


async def wait():
    oban = await client()
    later = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1)
    for _ in range(5):
        await oban.enqueue(Send.new({}))
    for _ in range(4):
        await oban.enqueue(Send.new({}, scheduled_at=later))
    return {"ready": 5, "scheduled": 4}


async def counts():
    now = dict(await asked("select state::text, count(*) from oban_jobs group by 1"))
    return {
        "ready": now.get("available", 0),
        "scheduled": now.get("scheduled", 0) + now.get("retryable", 0),
        "running": now.get("executing", 0),
        "failed": now.get("discarded", 0),
        "done": now.get("completed", 0),
    }


async def work(*ids):
    async def ended():
        sql = "select 1 from oban_jobs where id = any (%s::bigint[]) and state not in ('completed', 'discarded')"
        return not await asked(sql, list(ids))

    await worker_until(ended)
    return {"ended": list(ids)}


if __name__ == "__main__":
    main({f.__name__: f for f in (migrate, finish, hold, wait, counts, work)})
