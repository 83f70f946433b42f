"""Procrastinate: its own schema, client, worker and counts (JobManager.list_queues_async)."""

import asyncio
import datetime
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import procrastinate
from peer_kit import URL, main, run_send, say, until

app = procrastinate.App(connector=procrastinate.PsycopgConnector(conninfo=URL))


@app.task(name="send", queue="mail", pass_context=True)
async def send(context):
    await run_send(context.job.id)


@app.task(name="break", queue="mail", pass_context=True)
async def fail(context):
    raise RuntimeError("it does not work")


async def states(*ids):
    jobs = await app.job_manager.list_jobs_async()
    return {j.id: j.status for j in jobs if not ids or j.id in ids}


async def migrate():
    async with app.open_async():
        await app.schema_manager.apply_schema_async()
    return {}


async def worker_until(probe):
    worker = asyncio.create_task(app.run_worker_async(queues=["mail"], concurrency=2, install_signal_handlers=False))
    try:
        return await until("the jobs have ended", probe)
    finally:
        worker.cancel()
        await asyncio.gather(worker, return_exceptions=True)


async def finish():
    async with app.open_async():
        for _ in range(2):
            await send.defer_async()
        for _ in range(3):
            await fail.defer_async()

        async def ended():
            now = list((await states()).values())
            return now.count("succeeded") == 2 and now.count("failed") == 3

        await worker_until(ended)
    return {"done": 2, "failed": 3}


async def hold():
    async with app.open_async():
        ids = [await send.defer_async() for _ in range(2)]
        worker = asyncio.create_task(app.run_worker_async(queues=["mail"], concurrency=2, install_signal_handlers=False))

        async def held():
            return set((await states(*ids)).values()) == {"doing"}

        await until("both are held", held)
        say({"holding": [str(i) for i in ids]})
        await worker


async def wait():
    later = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1)
    async with app.open_async():
        for _ in range(5):
            await send.defer_async()
        for _ in range(4):
            await send.configure(schedule_at=later).defer_async()
    return {"ready": 5, "scheduled": 4}


async def counts():
    async with app.open_async():
        queues = await app.job_manager.list_queues_async()
        todo = await app.job_manager.list_jobs_async(status="todo")
    now = datetime.datetime.now(datetime.timezone.utc)
    later = sum(1 for j in todo if j.scheduled_at and j.scheduled_at > now)
    total = {key: sum(q[key] for q in queues) for key in ("todo", "doing", "succeeded", "failed")}
    return {
        "ready": total["todo"] - later,
        "scheduled": later,
        "running": total["doing"],
        "failed": total["failed"],
        "done": total["succeeded"],
    }


async def work(*ids):
    ids = [int(i) for i in ids]
    async with app.open_async():

        async def ended():
            return all(s in ("succeeded", "failed") for s in (await states(*ids)).values())

        await worker_until(ended)
    return {"ended": [str(i) for i in ids]}


if __name__ == "__main__":
    main({f.__name__: f for f in (migrate, finish, hold, wait, counts, work)})
