"""pgmq: the cases in which pgwake's actions are compared with the library's own. See ../actions.rs."""

from driver import connect, install, work
from kit import CASE_WORKER, case, main, work_until


async def arrange(_version):
    install({"kinds": ["mail"], "eager": True})
    client = connect()
    read = str(client.send("mail", {}))
    held = str(client.send("mail", {"n": 2}))
    client.read("mail", vt=3600, qty=2)
    cases = [
        case("release", "set_vt", "read once", read, 1, pgwake=["release", "--live", read]),
        case("run-now", "set_vt", "delayed", str(client.send("mail", {}, delay=3600)), 1),
        case("give-up", "archive", "visible", str(client.send("mail", {"n": 1})), 0),
        case("give-up", "archive", "being read", held, 0, pgwake=["give-up", "--live", held]),
    ]
    owner = {"job": "t.msg_id", "order": "t.msg_id"}
    return {"cases": cases, "owners": {"q_mail": owner, "a_mail": owner}, "differs": {}}


async def operate(calls):
    client = connect()
    for call in calls:
        if call["call"] == "archive":
            client.archive("mail", int(call["job"]))
        else:
            client.set_vt("mail", int(call["job"]), 0)


async def drain():
    client = connect()

    async def none_due():
        return client.metrics("mail").queue_visible_length == 0

    await work_until(none_due, work(CASE_WORKER))


if __name__ == "__main__":
    main(arrange, operate, drain)
