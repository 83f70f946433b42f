"""Chancy: the cases in which pgwake's actions are compared with the library's own. See ../actions.rs."""

import datetime
import sys

from chancy import QueuedJob, Reference, Worker, job
from chancy.plugins.recovery import Recovery
from driver import connect, install, start_worker
from kit import CASE_WORKER, case, main, query, run_job, until
from psycopg.errors import UniqueViolation
from psycopg.rows import dict_row


@job(queue="mail")
async def send(*, context: QueuedJob):
    if sys.argv[1] == "arrange":
        raise RuntimeError("it does not work")
    await run_job({"id": context.id})


async def drain():
    async def none_due():
        return not await query(
            "select 1 from chancy_jobs where state not in ('succeeded', 'failed') and scheduled_at <= now()"
        )

    async with start_worker(CASE_WORKER):
        await until("no job is due", none_due)


async def arrange(_version):
    await install({"kinds": ["mail"]})
    later = send.job.with_scheduled_at(datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1))
    async with connect() as chancy:

        async def push(which=send.job):
            return str((await chancy.push(which)).identifier)

        failed, taken = await push(), await push(send.job.with_unique_key("taken"))
        await drain()
        await push(later.with_unique_key("taken"))
        running = await push()
        async with chancy.pool.connection() as connection:
            await Worker(chancy).fetch_jobs(await chancy.get_queue("mail"), connection)
        cancelled = await push()
        await chancy.cancel_job(Reference(cancelled))
        stops = [{"channel": "chancy_events", "payload": "job.recovered"}]
        cases = [
            case("release", "recover", "its worker is gone", running, 1, wakes=stops),
            case("retry", "retry", "attempts used", failed, 1),
            case("retry", "retry", "cancelled", cancelled, 1),
            case("retry", "retry", "its unique key is taken", taken, 0, code=1, says="unique key"),
            case("give-up", "cancel", "ready", await push(), 0),
            case("give-up", "cancel", "scheduled", await push(later), 0),
        ]
    of_workers = ["jobs.taken_by", "jobs.claim_id", "workers.*", "leader.*", "metrics.*"]
    return {
        "cases": cases,
        "owners": {"chancy_jobs": {"job": "t.id", "order": "t.id"}},
        "differs": {f"chancy_{what}": "each copy has its own worker" for what in of_workers},
    }


async def operate(calls):
    async with connect() as chancy:
        for call in calls:
            if call["call"] == "recover":
                async with chancy.pool.connection() as connection, connection.cursor(row_factory=dict_row) as cursor:
                    await Recovery.recover(Worker(chancy), chancy, cursor)
            elif call["call"] == "cancel":
                await chancy.cancel_job(Reference(call["job"]))
            else:
                try:
                    await chancy.retry_jobs([Reference(call["job"])])
                except UniqueViolation:
                    if not call["refused"]:
                        raise


if __name__ == "__main__":
    main(arrange, operate, drain)
