"""Oban's Python port: the cases in which pgwake's actions are compared with the library's own. See ../actions.rs."""

import datetime

from driver import WORKERS, install, work
from kit import CASE_WORKER, URL, case, main, query, work_until
from oban import Oban


async def client():
    return Oban(pool=await Oban.create_pool(URL))


async def arrange(_version):
    await install({})
    oban = await client()
    later = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1)

    async def job(state, attempt=0, **options):
        added = await oban.enqueue(WORKERS["mail"].new({}, max_attempts=2, **options))
        await query(
            "update oban_jobs set state = %s, attempt = %s, attempted_at = inserted_at - interval '2 hours'"
            " where id = %s returning id",
            state,
            attempt,
            added.id,
        )
        return str(added.id)

    cancelled = await job("available")
    await oban.cancel_job(int(cancelled))
    stamp = {"oban_jobs.meta": "it holds the time of the cancel"}
    # It has just started, so the library's rescue leaves it alone.
    running = await job("executing", 1)
    await query("update oban_jobs set attempted_at = now() at time zone 'UTC' where id = %s returning id", running)
    signal = {"channel": "public.oban_signal", "payload": f'{{"action":"pkill","job_id":{running}}}'}
    live = ["give-up", running, "--live"]
    cases = [
        case("give-up", "cancel", "running", running, 0, pgwake=live, says="asked to stop", wakes=[signal]),
        case("release", "rescue", "attempts left", await job("executing", 1), 1),
        case("release", "rescue", "last attempt", await job("executing", 2), 0, says="no attempts"),
        case("retry", "retry", "attempts used", await job("discarded", 2), 1),
        case("retry", "retry", "attempts left", await job("discarded", 1), 1),
        case("retry", "retry", "cancelled", cancelled, 1),
        case("give-up", "cancel", "ready", await job("available"), 0, differs=stamp),
        case("give-up", "cancel", "suspended", await job("suspended"), 0, differs=stamp),
        case("run-now", "retry", "scheduled", await job("scheduled", scheduled_at=later), 1),
        case("run-now", "retry", "retryable", await job("retryable", 1, scheduled_at=later), 1),
    ]
    differs = ["oban_jobs.attempted_by", "oban_leaders.*", "oban_producers.*"]
    return {
        "cases": cases,
        "owners": {"oban_jobs": {"job": "t.id", "order": "t.id"}},
        "differs": dict.fromkeys(differs, "each copy has its own worker"),
    }


async def operate(calls):
    oban = await client()
    for call in calls:
        if call["call"] == "rescue":
            # what its Lifeline calls
            await oban._query.rescue_jobs(3600)
        elif call["call"] == "retry":
            await oban.retry_job(int(call["job"]))
        else:
            await oban.cancel_job(int(call["job"]))


async def drain():
    async def none_due():
        # The job that was asked to stop has no worker, and stays.
        return not await query(
            "select 1 from oban_jobs where state = 'available' or state = 'executing' and attempted_by <> '{}'"
        )

    await work_until(none_due, work(CASE_WORKER))


if __name__ == "__main__":
    main(arrange, operate, drain)
