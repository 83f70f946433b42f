"""Procrastinate 2.0 to 3.3: its own schema, client, worker and counts."""

import asyncio
import datetime

import library
from library import app, fail, manager, send
from peer_kit import main, say, until


async def migrate():
    async with app.open_async():
        await app.schema_manager.apply_schema_async()
    return {}


async def finish():
    async with app.open_async():
        for task in [send, send, fail, fail, fail]:
            await task.defer_async()
        await library.work()
    return {"done": 2, "failed": 3}


async def hold():
    async with app.open_async():
        ids = [await send.defer_async() for _ in range(2)]
        worker = asyncio.create_task(app.run_worker_async(concurrency=2, install_signal_handlers=False))

        async def held():
            return len(list(await manager.list_jobs_async(status="doing"))) == 2

        await until("both are held", held)
        say({"holding": [str(i) for i in ids]})
        await worker


async def wait():
    async with app.open_async():
        for _ in range(5):
            await send.defer_async()
        for _ in range(4):
            await send.configure(schedule_in={"hours": 1}).defer_async()
    return {"ready": 5, "scheduled": 4}


async def counts():
    async with app.open_async():
        (queue,) = await manager.list_queues_async()
        todo = await manager.list_jobs_async(status="todo")
    now = datetime.datetime.now(datetime.UTC)
    later = sum(1 for job in todo if job.scheduled_at and job.scheduled_at > now)
    return {
        "ready": queue["todo"] - later,
        "scheduled": later,
        "running": queue["doing"],
        "failed": queue["failed"],
    }


async def work(*ids):
    async with app.open_async():
        await library.work()
    return {"ended": ids}


if __name__ == "__main__":
    main({f.__name__: f for f in (migrate, finish, hold, wait, counts, work)})
