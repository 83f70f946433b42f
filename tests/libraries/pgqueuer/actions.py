"""PgQueuer: cases that compare pgwake's actions with the library's own. See ../actions.rs."""

import datetime
import uuid

import asyncpg
from driver import connect, install, work
from kit import case, main, work_until
from pgqueuer import errors
from pgqueuer.db import AsyncpgDriver
from pgqueuer.ports.repository import EntrypointExecutionParameter
from pgqueuer.queries import Queries

DUPLICATE = (asyncpg.UniqueViolationError, errors.DuplicateJobError)
AT_ONCE = datetime.timedelta(0)
HOUR = datetime.timedelta(hours=1)
# Entrypoints and their concurrency limits.
LIMITS = {"send": 0, "bulk": 0, "single": 1}


class Jobs:
    """Brings jobs into each state, with the library's own queries."""

    def __init__(self, connection):
        self.connection = connection
        self.queries = Queries(AsyncpgDriver(connection))

    async def queued(self, entrypoint="send", key=None, delay=AT_ONCE):
        [job] = await self.queries.enqueue(entrypoint, b"{}", 3, delay, key)
        return job

    async def pick(self, entrypoint):
        wanted = {entrypoint: EntrypointExecutionParameter(concurrency_limit=LIMITS[entrypoint])}
        [job] = await self.queries.dequeue(1, wanted, uuid.uuid4(), None, 24 * HOUR)
        return job

    async def picked(self, entrypoint="send", key=None):
        """A job in its second attempt."""
        await self.queued(entrypoint, key)
        await self.queries.retry_job(await self.pick(entrypoint), AT_ONCE, None)
        return await self.pick(entrypoint)

    async def stale(self, entrypoint="send", key=None):
        job = await self.picked(entrypoint, key)
        age = "update pgqueuer set heartbeat = now() - interval '1 hour' where id = $1"
        await self.connection.execute(age, job.id)
        return job.id

    async def cancelled_and_failed(self):
        """Since 2.3, its row keeps the request to cancel it. Before, the cancel deletes it."""
        job = await self.picked()
        if hasattr(job, "cancel_requested"):
            await self.queries.mark_job_as_cancelled([job.id])
        await self.queries.log_jobs([(job, "failed", None)])
        return job.id

    async def failed(self, entrypoint="send", key=None):
        job = await self.picked(entrypoint, key)
        await self.queries.log_jobs([(job, "failed", None)])
        return job.id


async def retries(jobs):
    def retry(name, job, runs, **more):
        return case("retry", "requeue", name, job, runs, **more)

    taken = await jobs.failed(key="taken")
    await jobs.queued(key="taken", delay=HOUR)
    cancelled = await jobs.queued()
    await jobs.queries.mark_job_as_cancelled([cancelled])
    return [
        retry("attempts used", await jobs.failed(), 1),
        retry("cancelled while it ran", await jobs.cancelled_and_failed(), 1),
        retry("concurrency limit", await jobs.failed("single"), 1),
        retry("its dedupe key is free", await jobs.failed(key="free"), 1),
        retry("its dedupe key is taken", taken, 0, code=1, says="dedupe key"),
        retry("cancelled", cancelled, 0, code=1),
        retry("all", await jobs.failed("bulk"), 1, pgwake=["retry", "--all", "--type", "bulk"]),
    ]


async def releases(jobs):
    # The library has two ways to run a picked job again, and a release lies between them.
    rescued = dict.fromkeys(
        ["pgqueuer.status", "pgqueuer.queue_manager_id", "pgqueuer.updated", "pgqueuer_log.rows"],
        "the library's rescue picks a stale job again without queueing it first",
    )
    retried = dict.fromkeys(
        ["pgqueuer.attempts", "pgqueuer.execute_after"],
        "retry_job counts an attempt and sets a new time; the library's rescue and pgwake don't",
    )
    limited = await jobs.stale("single")
    return [
        case("release", None, "beside the rescue", await jobs.stale(), 1, differs=rescued),
        case("release", "retry", "beside retry_job", await jobs.stale(), 1, differs=retried),
        case("release", "retry", "dedupe key", await jobs.stale(key="own"), 1, differs=retried),
        case("release", "retry", "concurrency limit", limited, 1, differs=retried),
    ]


async def others(jobs):
    differs = dict.fromkeys(
        ["runs", "pgqueuer.execute_after", "pgqueuer.updated", "pgqueuer.rows", "pgqueuer_log.rows"],
        "the library has no such operation, so its copy of the job stays scheduled",
    )
    return [
        case("give-up", None, "not offered", await jobs.queued(), 1, code=1, says="Queries.mark_job_as_cancelled"),
        case("run-now", None, "scheduled", await jobs.queued(key="urgent", delay=HOUR), 1, differs=differs),
    ]


async def arrange(_version):
    await install({})
    jobs = Jobs(await asyncpg.connect())
    statistics = "the worker sums up the log from time to time"
    return {
        "cases": [*await retries(jobs), *await releases(jobs), *await others(jobs)],
        "owners": {
            "pgqueuer": {"job": "t.id", "order": "t.id"},
            "pgqueuer_log": {"job": "t.job_id", "order": "t.id"},
        },
        "differs": {
            "pgqueuer_log.id": "the entries of all jobs share a sequence",
            "pgqueuer_log.aggregated": statistics,
            "pgqueuer_statistics.*": statistics,
        },
    }


async def operate(calls):
    queries = Queries(await connect())
    for call in calls:
        try:
            if call["call"] == "requeue":
                await queries.requeue_jobs([call["job"]])
            else:
                await queries.retry_job(await queries.queue_job_by_id(call["job"]), AT_ONCE, None)
        except DUPLICATE:
            if not call["refused"]:
                raise


async def drain():
    connection = await asyncpg.connect()

    async def none_due():
        due = "select from pgqueuer where status <> 'failed' and execute_after <= now()"
        return not await connection.fetch(due)

    await work_until(none_due, work({"kinds": list(LIMITS), "limits": LIMITS, "concurrency": 20, "fallback": 0.2}))


if __name__ == "__main__":
    main(arrange, operate, drain)
