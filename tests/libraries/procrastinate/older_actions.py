"""Procrastinate 2.0 to 3.3: cases that compare pgwake's actions with the library's own. See ../actions.rs."""

import inspect
import os

from actions import LATER, fail, operate, queues, send, waiting
from driver import app, install, manager
from kit import case, main
from procrastinate.jobs import Status
from procrastinate.manager import get_channel_for_queues

IS_2 = os.environ["PEER_RELEASE"].startswith("2.")
CAN_CANCEL = hasattr(manager, "cancel_job_by_id_async")
HAS_WORKERS = hasattr(manager, "register_worker")


async def fetch(queue):
    if "worker_id" in inspect.signature(manager.fetch_job).parameters:
        return await manager.fetch_job([queue], await manager.register_worker())
    return await manager.fetch_job([queue])


async def stalled(task=send, queue=None, **options):
    """A job that started two hours ago, on a worker that hasn't been heard of since."""
    queue = queue or next(queues)
    job = await waiting(task, queue=queue, **options)
    await fetch(queue)
    sql = app.connector.execute_query_async
    await sql("update procrastinate_events set at = at - interval '2 hours' where job_id = %(id)s", id=job)
    if HAS_WORKERS:
        await sql("update procrastinate_workers set last_heartbeat = now() - interval '2 hours'")
    return job


def release(name, job, runs, **more):
    return case("release", "retry", name, job, runs, **more)


async def releases():
    channels = [*get_channel_for_queues(), *get_channel_for_queues(["post"])]
    wakes = [{"channel": channel, "payload": "send" if IS_2 else "job_inserted"} for channel in channels]
    locking = await stalled(lock="account")
    behind = await waiting(lock="account")
    taken = await stalled(queueing_lock="taken")
    await waiting(queueing_lock="taken", **LATER)
    return [
        release("named queue", await stalled(queue="post"), 1, wakes=wakes),
        release("it fails until no attempt is left", await stalled(fail), 2),
        release("it holds a lock", locking, 1, others={behind: 1}),
        release("its queueing lock is free", await stalled(queueing_lock="free"), 1),
        release("its queueing lock is taken", taken, 0, code=1, says="queueing lock"),
    ]


async def cancellations():
    if not CAN_CANCEL:
        return [case("give-up", None, "ready", await waiting(), 1, code=1, says="can't cancel")]
    aborting, cancelled = await stalled(), await waiting()
    await manager.cancel_job_by_id_async(aborting, abort=True)
    await manager.cancel_job_by_id_async(cancelled)
    return [
        release("abort requested", aborting, 0, code=1 if IS_2 else 0, says="abort"),
        case("give-up", "cancel", "ready", await waiting(), 0),
        case("give-up", "cancel", "scheduled, with a lock", await waiting(queueing_lock="k", **LATER), 0),
        case("retry", None, "cancelled", cancelled, 0, code=1, says="cancelled"),
    ]


async def refusals():
    failed = await stalled()
    await manager.finish_job_by_id_async(failed, Status.FAILED, delete_job=False)
    cases = [case("retry", "retry", "failed", failed, 0, code=1, says="3.4")]
    if not HAS_WORKERS:
        later = await waiting(**LATER)
        cases.append(case("run-now", None, "scheduled", later, 0, code=1, says="no such operation"))
    return cases


async def arrange(_version):
    await install({})
    async with app.open_async():
        cases = [*await releases(), *await cancellations(), *await refusals()]
    return {
        "cases": cases,
        "owners": {
            "procrastinate_jobs": {"job": "t.id", "order": "t.id"},
            "procrastinate_events": {"job": "t.job_id", "order": "t.id"},
        },
        "differs": {"procrastinate_events.id": "the events of all jobs share a sequence"},
    }


async def drain():
    async with app.open_async():
        await app.run_worker_async(wait=False, install_signal_handlers=False)


if __name__ == "__main__":
    main(arrange, operate, drain)
