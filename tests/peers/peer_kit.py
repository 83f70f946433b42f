"""What the drivers in Python share. Each driver is a module with coroutines named as the runner's commands."""

import asyncio
import json
import os
import sys
import time

URL = os.environ["DATABASE_URL"]
# in this process handlers of "send" never end
HOLDS = os.environ.get("PEER_HOLD") == "1"


def note(job, what):
    """One line for the start or the end of a run; lines this short are appended whole."""
    with open(os.environ["PEER_RUNS"], "a") as runs:
        runs.write(f"{job} {what}\n")


async def run_send(job):
    """The body of the handler "send"."""
    note(job, "start")
    if HOLDS:
        await asyncio.sleep(3600)
    note(job, "end")


async def until(what, probe, seconds=60):
    """Asks until the answer is true."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        answer = await probe()
        if answer:
            return answer
        await asyncio.sleep(0.1)
    raise SystemExit(f"not within {seconds} s: {what}")


def main(commands):
    """Runs the command of the command line and prints what it gives as one line of JSON."""
    name, args = sys.argv[1], sys.argv[2:]
    answer = asyncio.run(commands[name](*args))
    print(json.dumps(answer), flush=True)


def say(answer):
    """An answer of a command that goes on."""
    print(json.dumps(answer), flush=True)


def case(action, call, name, job, runs, others=None, **more):
    """A case for actions.rs: pgwake's action on a job, and the library's call that it's compared with, if any."""
    return {
        "name": f"{action}: {name}",
        "pgwake": [action, str(job)],
        "library": [{"call": call, "job": job, "refused": more.get("code") == 1}] if call else [],
        "runs": {job: runs, **(others or {})},
        **more,
    }
