"""awa: the cases in which pgwake's actions are compared with the library's own. See ../actions.rs."""

import awa
from driver import URL, Arguments, install, work
from kit import CASE_WORKER, case, main, query, until, work_until

STALE = "state = 'running', heartbeat_at = now() - interval '1 hour'"
TIMED_OUT = "state = 'waiting_external', callback_id = gen_random_uuid(), callback_timeout_at = now()"


async def arrange(_version):
    await install({})
    async with awa.AsyncClient(URL) as client:

        async def job(change="state = state", attempt=0):
            added = await client.insert(Arguments({}), kind="mail", queue="mail", max_attempts=2)
            await query(f"update awa.jobs_hot set {change}, attempt = %s where id = %s returning id", attempt, added.id)
            return str(added.id)

        cancelled = await job()
        await client.cancel(int(cancelled))
        error = {"jobs_hot.errors": "the error says that the job was released by hand"}
        cases = [
            case("release", "rescue", "attempts left", await job(STALE, 1), 1, differs=error),
            case("release", "rescue", "last attempt", await job(STALE, 2), 1, differs=error),
            case("release", "rescue", "last wait for a callback", await job(TIMED_OUT, 2), 0, differs=error),
            case("retry", "retry", "attempts used", await job("state = 'failed', finalized_at = now()", 2), 1),
            case("retry", "retry", "cancelled", cancelled, 1),
        ]
    tables = await query("select tablename from pg_tables where schemaname = 'awa'")
    of_jobs = ("jobs_hot", "scheduled_jobs", "job_unique_claims")
    return {
        "cases": cases,
        "owners": {"jobs_hot": {"job": "t.id", "order": "t.id"}},
        "differs": {f"{name}.*": "workers keep their notes there" for (name,) in tables if name not in of_jobs},
    }


async def operate(calls):
    client = awa.AsyncClient(URL)
    for call in calls:
        if call["call"] == "retry":
            await client.retry(int(call["job"]))

    # Only a running client rescues jobs. This one serves another queue, so it doesn't start them.
    @client.task(Arguments, kind="idle", queue="idle")
    async def idle(job):
        pass

    async def rescued():
        return not await query("select 1 from awa.jobs where state in ('running', 'waiting_external', 'retryable')")

    timers = ("leader_election", "heartbeat_rescue", "callback_rescue", "promote")
    await client.start([("idle", 1)], **{f"{timer}_interval_ms": 100 for timer in timers})
    await until("the jobs are rescued", rescued)
    await client.shutdown()
    await client.close()


async def drain():
    async def none_due():
        return not await query("select 1 from awa.jobs_hot where state in ('available', 'running')")

    await work_until(none_due, work(CASE_WORKER))


if __name__ == "__main__":
    main(arrange, operate, drain)
