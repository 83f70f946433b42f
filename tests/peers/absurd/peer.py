"""Absurd: its own schema (absurdctl init), client, worker and counts (absurdctl list-tasks)."""

import asyncio
import collections
import os
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import psycopg
from absurd_sdk import AsyncAbsurd
from peer_kit import URL, main, run_send, say, until


async def asked(sql, *args):
    async with await psycopg.AsyncConnection.connect(URL, autocommit=True) as connection:
        return await (await connection.execute(sql, args)).fetchall()


def absurdctl(*args):
    tool = os.path.join(os.path.dirname(sys.executable), "absurdctl")
    command = [tool, *args, "--database", URL]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


async def migrate():
    absurdctl("init")
    absurdctl("create-queue", "mail")
    return {}


def connected():
    absurd = AsyncAbsurd(URL, queue_name="mail", default_max_attempts=5)

    @absurd.register_task("send")
    async def send(params, context):
        # each attempt is a run with an id of its own: all are written down as the first
        [(first,)] = await asked(
            "select run_id::text from absurd.r_mail where task_id = %s and attempt = 1", context.task_id
        )
        await run_send(first)

    @absurd.register_task("break", default_max_attempts=1)
    async def fail(params, context):
        raise RuntimeError("it does not work")

    @absurd.register_task("nap")
    async def nap(params, context):
        await context.sleep_for("an hour", 3600)

    return absurd


async def spawn(absurd, number, name):
    return [str((await absurd.spawn(name, {}))["run_id"]) for _ in range(number)]


async def states():
    return dict(await asked("select state, count(*) from absurd.t_mail group by 1"))


def worker(absurd):
    # the lease is longer than the runner: nothing is swept behind its back
    return asyncio.create_task(absurd.start_worker(claim_timeout=3600, concurrency=2))


async def worker_until(probe):
    absurd = connected()
    working = worker(absurd)
    try:
        return await until("the jobs have ended", probe)
    finally:
        # A worker that hasn't started yet misses the request.
        while not working.done():
            absurd.stop_worker()
            await asyncio.sleep(0.05)
        await working
        await absurd.close()


async def finish():
    absurd = connected()
    await spawn(absurd, 2, "send")
    await spawn(absurd, 3, "break")
    await absurd.close()

    async def ended():
        return await states() == {"completed": 2, "failed": 3}

    await worker_until(ended)
    return {"done": 2, "failed": 3}


async def hold():
    absurd = connected()
    ids = await spawn(absurd, 2, "send")

    async def held():
        return (await states()).get("running") == 2

    working = worker(connected())
    await until("both are held", held)
    say({"holding": ids})
    await working


async def wait():
    absurd = connected()
    await spawn(absurd, 4, "nap")

    # what waits for a time is a task that sleeps
    async def asleep():
        return (await states()).get("sleeping") == 4

    await worker_until(asleep)
    await spawn(absurd, 5, "send")
    await absurd.close()
    return {"ready": 5, "scheduled": 4}


async def counts():
    listed = absurdctl("list-tasks", "--queue=mail", "--limit=1000").split()
    own = collections.Counter(word.removeprefix("status=") for word in listed if word.startswith("status="))
    return {
        "ready": own["pending"],
        "scheduled": own["sleeping"],
        "running": own["running"],
        "failed": own["failed"],
        "done": own["completed"],
    }


async def work(*ids):
    async def ended():
        left = await asked(
            "select 1 from absurd.r_mail r join absurd.t_mail t using (task_id)"
            " where r.run_id = any (%s::uuid[]) and t.state not in ('completed', 'failed', 'cancelled')",
            list(ids),
        )
        return not left

    await worker_until(ended)
    return {"ended": list(ids)}


if __name__ == "__main__":
    main({f.__name__: f for f in (migrate, finish, hold, wait, counts, work)})
