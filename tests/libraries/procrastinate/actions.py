"""Procrastinate: cases that compare pgwake's actions with the library's own. See ../actions.rs."""

import datetime
import itertools

# The driver comes first, because it prepares the import of the oldest release.
from driver import app, install, manager

# isort: split
import procrastinate
from kit import case, main, run_job, until
from procrastinate.jobs import Status
from procrastinate.manager import get_channel_for_queues

sql = app.connector.execute_query_async
queues = (f"queue{n}" for n in itertools.count())
LATER = {"schedule_in": {"hours": 1}}


@app.task(name="send", pass_context=True)
async def send(context):
    await run_job({"id": context.job.id})


@app.task(name="break", pass_context=True, retry=2)
async def fail(context):
    await run_job({"id": context.job.id})
    raise RuntimeError("it does not work")


async def waiting(task=send, **options):
    return await task.configure(**options).defer_async()


async def stalled(task=send, queue=None, **options):
    """A job that runs on a worker whose last heartbeat is old."""
    queue = queue or next(queues)
    job = await waiting(task, queue=queue, **options)
    worker = await manager.register_worker()
    await manager.fetch_job([queue], worker)
    await sql("update procrastinate_workers set last_heartbeat = now() - interval '1 hour'")
    return job


async def ended(status, **options):
    job = await stalled(**options)
    await manager.finish_job_by_id_async(job, status, delete_job=False)
    return job


async def cancelled(**options):
    job = await waiting(**options)
    await manager.cancel_job_by_id_async(job)
    return job


async def aborting():
    job = await stalled()
    await manager.cancel_job_by_id_async(job, abort=True)
    return job


async def displaced(job, lock):
    """Lets a waiting job take the queueing lock."""
    await waiting(queueing_lock=lock, **LATER)
    return job


def wakes(queue):
    channels = [*get_channel_for_queues(), *get_channel_for_queues([queue])]
    return [{"channel": channel, "payload": "job_inserted"} for channel in channels]


async def releases(call):
    def release(name, job, runs, **more):
        return case("release", call, name, job, runs, **more)

    spent = await stalled(fail)
    await sql("update procrastinate_jobs set attempts = 2 where id = %(id)s", id=spent)
    orphan = await stalled()
    await sql("update procrastinate_jobs set worker_id = null where id = %(id)s", id=orphan)
    locking = await stalled(lock="account")
    behind = await waiting(lock="account")
    taken = await displaced(await stalled(queueing_lock="taken"), "taken")
    # From 3.12, the library ends such a job as failed. Before, it raises an error.
    is_refused = call == "retry_v1" or tuple(map(int, procrastinate.__version__.split(".")[:2])) < (3, 12)
    return [
        release("named queue", await stalled(queue="mail"), 1, wakes=wakes("mail")),
        release("it fails until no attempt is left", await stalled(fail), 2),
        release("no attempts left", spent, 1),
        release("its worker's row is gone", orphan, 1),
        release("it holds a lock", locking, 1, others={behind: 1}),
        release("its queueing lock is free", await stalled(queueing_lock="free"), 1),
        release("its queueing lock is taken", taken, 0, code=int(is_refused), says="queueing lock"),
        release("abort requested", await aborting(), 0, says="abort"),
    ]


async def retries():
    def retry(name, job, runs, **more):
        return case("retry", "retry", name, job, runs, **more)

    taken = await displaced(await ended(Status.FAILED, queueing_lock="held"), "held")
    unwanted = await aborting()
    await manager.retry_job_by_id_async(unwanted, now())
    bulk = await ended(Status.FAILED, queue="bulk")
    spared = {await ended(Status.ABORTED, queue="bulk"): 0, await cancelled(queue="bulk"): 0}
    everything = ["retry", "--all", "--type", "bulk/send"]
    return [
        retry("named queue", await ended(Status.FAILED, queue="post"), 1, wakes=wakes("post")),
        retry("it fails again", await ended(Status.FAILED, task=fail), 1),
        retry("its queueing lock is taken", taken, 0, code=1, says="queueing lock"),
        retry("failed after a request to abort", unwanted, 0, code=1, says="abort"),
        retry("cancelled", await cancelled(), 0, code=1, says="cancelled"),
        retry("aborted", await ended(Status.ABORTED), 0, code=1, says="aborted"),
        retry("all, but not cancelled or aborted jobs", bulk, 1, pgwake=everything, others=spared),
    ]


async def others():
    alone = "the library has no such operation, so its copy of the job stays scheduled"
    changed = ["scheduled_at", "status", "attempts"]
    differs = dict.fromkeys(
        ["runs", "procrastinate_events.rows", *(f"procrastinate_jobs.{c}" for c in changed)], alone
    )
    urgent = await waiting(queue="urgent", **LATER)
    running = await stalled(queue="hung")
    live = ["give-up", str(running), "--live"]
    signal = {"channel": "procrastinate_queue_v1#hung", "payload": "abort_job_requested"}
    return [
        case("give-up", "abort", "running", running, 0, pgwake=live, says="asked to stop", wakes=[signal]),
        case("give-up", "cancel", "ready", await waiting(), 0),
        case("give-up", "cancel", "scheduled, with a lock", await waiting(queueing_lock="k", **LATER), 0),
        case("run-now", None, "named queue", urgent, 1, wakes=wakes("urgent"), differs=differs),
    ]


def now():
    return datetime.datetime.now(datetime.UTC)


async def before_3_4():
    """Version 3.4 added the function that retries failed jobs."""
    failed = await ended(Status.FAILED)
    cases = [*await releases("retry_v1"), case("retry", None, "failed", failed, 0, code=1, says="3.4")]
    await sql("drop function procrastinate_retry_job_v2")
    return cases


async def arrange(version):
    await install({})
    async with app.open_async():
        if version == "current":
            cases = [*await releases("retry"), *await retries(), *await others()]
        else:
            cases = await before_3_4()
    return {
        "cases": cases,
        "owners": {
            "procrastinate_jobs": {"job": "t.id", "order": "t.id"},
            "procrastinate_events": {"job": "t.job_id", "order": "t.id"},
        },
        "differs": {"procrastinate_events.id": "the events of all jobs share a sequence"},
    }


RETRY_V1 = "select procrastinate_retry_job_v1(%(id)s, now(), null, null, null)"
OPERATIONS = {
    "retry": lambda job: manager.retry_job_by_id_async(job, now()),
    "retry_v1": lambda job: sql(RETRY_V1, id=job),
    "cancel": lambda job: manager.cancel_job_by_id_async(job),
    "abort": lambda job: manager.cancel_job_by_id_async(job, abort=True),
}


async def operate(calls):
    async with app.open_async():
        for call in calls:
            try:
                await OPERATIONS[call["call"]](call["job"])
            except procrastinate.exceptions.ConnectorException:
                if not call["refused"]:
                    raise


async def drain():
    async with app.open_async():
        # The worker of this version needs the function that the old schema lacks.
        await sql(
            """do $$ begin
                 create function procrastinate_retry_job_v2(bigint, timestamptz, integer, varchar, varchar)
                 returns void language sql as 'select procrastinate_retry_job_v1($1, $2, $3, $4, $5)';
               exception when duplicate_function then null; end $$"""
        )
        names = [queue["name"] for queue in await manager.list_queues_async()]
        due = """select from procrastinate_jobs
                 where status = 'todo' and coalesce(scheduled_at <= now(), true)"""

        async def work():
            await app.run_worker_async(queues=names, wait=False, install_signal_handlers=False)
            return not await app.connector.execute_query_all_async(due)

        await until("no job is due", work)


if __name__ == "__main__":
    main(arrange, operate, drain)
