"""PgQueuer: its own schema (pgq install), client, worker and counts (Queries.queue_size)."""

import asyncio
import datetime
import os
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import asyncpg
from peer_kit import URL, main, run_send, say, until
from pgqueuer import PgQueuer
from pgqueuer.db import AsyncpgDriver
from pgqueuer.queries import Queries


async def connected():
    connection = await asyncpg.connect(URL)
    return connection, Queries(AsyncpgDriver(connection))


async def size(queries):
    out = {}
    for row in await queries.queue_size():
        out[row.status] = out.get(row.status, 0) + row.count
    return out


async def migrate():
    pgq = os.path.join(os.path.dirname(sys.executable), "pgq")
    subprocess.run([pgq, "install"], check=True, stdout=sys.stderr)
    return {}


async def worker(connection):
    pgq = PgQueuer(AsyncpgDriver(connection))

    @pgq.entrypoint("send")
    async def send(job):
        await run_send(job.id)

    # kept in the table, as failed
    @pgq.entrypoint("break", on_failure="hold")
    async def fail(job):
        raise RuntimeError("it does not work")

    return pgq


async def worker_until(probe):
    connection = await asyncpg.connect(URL)
    pgq = await worker(connection)
    # On a busy machine, the default of 30 s would let it take over the jobs of the killed worker.
    patience = datetime.timedelta(hours=1)
    running = asyncio.create_task(pgq.run(batch_size=2, heartbeat_timeout=patience))
    try:
        return await until("the jobs have ended", probe)
    finally:
        pgq.shutdown.set()
        await asyncio.wait([running], timeout=10)
        await connection.close()


async def finish():
    connection, queries = await connected()
    await queries.enqueue(["send"] * 2 + ["break"] * 3, [b"{}"] * 5, [0] * 5)

    async def ended():
        now = await size(queries)
        return now == {"failed": 3}

    await worker_until(ended)
    return {"done": 2, "failed": 3}


async def hold():
    connection, queries = await connected()
    ids = await queries.enqueue(["send"] * 2, [b"{}"] * 2, [0] * 2)
    pgq = await worker(await asyncpg.connect(URL))
    running = asyncio.create_task(pgq.run(batch_size=2))

    async def held():
        return (await size(queries)).get("picked") == 2

    await until("both are held", held)
    say({"holding": [str(i) for i in ids]})
    await running


async def wait():
    _, queries = await connected()
    await queries.enqueue(["send"] * 5, [b"{}"] * 5, [0] * 5)
    hour = datetime.timedelta(hours=1)
    await queries.enqueue(["send"] * 4, [b"{}"] * 4, [0] * 4, [hour] * 4)
    return {"ready": 5, "scheduled": 4}


async def counts():
    connection, queries = await connected()
    now = await size(queries)
    # its own counts do not tell what is due later
    later = await connection.fetchval(
        "select count(*) from pgqueuer where status = 'queued' and execute_after > now()"
    )
    return {
        "ready": now.get("queued", 0) - later,
        "scheduled": later,
        "running": now.get("picked", 0),
        "failed": now.get("failed", 0),
        "done": None,
    }


async def work(*ids):
    connection, _ = await connected()

    async def ended():
        left = await connection.fetchval(
            "select count(*) from pgqueuer where id = any ($1::bigint[])", [int(i) for i in ids]
        )
        return left == 0

    await worker_until(ended)
    return {"ended": list(ids)}


if __name__ == "__main__":
    main({f.__name__: f for f in (migrate, finish, hold, wait, counts, work)})
