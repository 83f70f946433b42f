"""Absurd: the cases in which pgwake's actions are compared with the library's own. See ../actions.rs."""

from absurd_sdk import AsyncAbsurd
from driver import handle, install, work
from kit import CASE_WORKER, HOUR, URL, case, main, query, work_until

FIRST_RUN = "(select r.run_id from absurd.r_mail r where r.task_id = t.task_id and r.attempt = 1)"


async def arrange(_version):
    install({"kinds": ["mail"]})
    absurd = AsyncAbsurd(URL, queue_name="mail")

    async def spawn(delay=0, **options):
        return str((await absurd.spawn("mail", {"delay": delay}, queue="mail", **options))["run_id"])

    async def claimed(**options):
        run = await spawn(**options)
        [(task,)] = await query("select task_id from absurd.claim_task('mail', 'gone', 3600)")
        return run, task

    asleep = await spawn(delay=HOUR)
    await drain()
    waiting, task = await claimed()
    await query("select absurd.await_event('mail', %s, %s::uuid, 'step', 'paid', 3600)", task, waiting)
    backs_off, _ = await claimed(retry_strategy={"kind": "fixed", "base_seconds": 3600})
    last, _ = await claimed(max_attempts=1)
    await query("update absurd.r_mail set claim_expires_at = now() where state = 'running' returning 1")
    ready = await spawn()
    await absurd.close()

    reason = {"r_mail.failure_reason": "it says that the run was released by hand"}
    new_run = dict.fromkeys(["r_mail.run_id", "t_mail.last_attempt_run"], "the next run has a random id")
    cases = [
        case("run-now", None, "asleep", asleep, 0, code=1, says="sleep"),
        case("run-now", None, "waits for an event", waiting, 0, code=1),
        case("give-up", "cancel", "waits for an event", waiting, 0),
        case("give-up", "cancel", "ready", ready, 0),
        case("release", "expire", "attempts left", backs_off, 0, differs=reason | new_run),
        case("release", "expire", "last attempt", last, 0, says="no attempts", differs=reason),
    ]
    owners = {"r_mail": {"job": FIRST_RUN, "order": "t.attempt"}, "t_mail": {"job": FIRST_RUN, "order": "t.task_id"}}
    return {"cases": cases, "owners": owners, "differs": {}}


async def operate(calls):
    absurd = AsyncAbsurd(URL, queue_name="mail")
    for call in calls:
        if call["call"] == "cancel":
            [(task,)] = await query("select task_id::text from absurd.r_mail where run_id = %s::uuid", call["job"])
            await absurd.cancel_task(task)
        else:
            # Each claim first fails one run whose claim has expired.
            assert not await query("select * from absurd.claim_task('mail', 'next')")
    await absurd.close()


async def handle_as_first_run(job, context):
    """Each attempt is a run with an id of its own."""
    sql = "select run_id::text from absurd.r_mail where task_id = %s and attempt = 1"
    [(first,)] = await query(sql, context.task_id)
    await handle({"id": first, **job}, context)


async def drain():
    async def none_due():
        return not await query(
            "select 1 from absurd.r_mail where state in ('pending', 'running', 'sleeping') and available_at <= now()"
        )

    await work_until(none_due, work(CASE_WORKER, handle_as_first_run))


if __name__ == "__main__":
    main(arrange, operate, drain)
