"""What the Python drivers share. A driver's command line is: FOLDER_OF_THE_LIBRARY COMMAND [JSON]"""

import asyncio
import json
import os
import random
import signal
import sys
import time
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

#: The fields of a `Job` or a `Worker` from workload.py.
Fields = dict[str, Any]
#: The healthy day's further types.
MAIL_KINDS = tuple(f"mail_{rank}" for rank in range(2, 20))


def queue_of(kind: str) -> str:
    return kind.split("_")[0]


def report_start() -> None:
    print("started", flush=True)


def note(event: str, job: Fields) -> None:
    """Tells the harness what really happened."""
    with open(os.environ["LEDGER"], "a") as ledger:
        ledger.write(f"{time.time()} {event} {job['id']}\n")


def begin_job(job: Fields) -> None:
    note("began", job)
    if job["crash"]:
        os.kill(os.getpid(), signal.SIGKILL)


def end_job(job: Fields) -> None:
    if random.random() < job["fail"]:
        note("failed", job)
        raise ConnectionError("the mail server refused the message")
    note("done", job)


async def run_job(job: Fields) -> None:
    begin_job(job)
    await asyncio.sleep(job["ms"] / 1000)
    end_job(job)


def run_job_blocking(job: Fields) -> None:
    begin_job(job)
    time.sleep(job["ms"] / 1000)
    end_job(job)


async def add_jobs(add: Callable[[Fields], Awaitable[object]], refusal: type[Exception]) -> None:
    """Adds a job for each line of standard input. Like a web server, it outlives a failed attempt."""
    report_start()
    while line := await asyncio.to_thread(sys.stdin.readline):
        job = json.loads(line)
        try:
            await add(job)
            note("added", job)
        except refusal as error:
            print(error, file=sys.stderr)


def main(*commands: Callable[..., Coroutine[None, None, None]]) -> None:
    _home, name, *arguments = sys.argv[1:]
    command = next(command for command in commands if command.__name__ == name)
    asyncio.run(command(*map(json.loads, arguments)))
