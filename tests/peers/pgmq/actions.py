"""pgmq: the cases in which pgwake's actions are compared with the library's own. See ../actions.rs."""

import json
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from peer import handle, migrate, queue
from peer_kit import case, main


async def arrange(_version):
    await migrate()
    client = queue()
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
    client = queue()
    for call in json.loads(calls):
        if call["call"] == "archive":
            client.archive("mail", int(call["job"]))
        else:
            client.set_vt("mail", int(call["job"]), 0)
    return {}


async def drain():
    client = queue()
    await handle(client, lambda: client.metrics("mail").queue_visible_length == 0)
    return {}


if __name__ == "__main__":
    main({f.__name__: f for f in (arrange, operate, drain)})
