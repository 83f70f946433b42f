"""What the Python drivers share. A driver's command line is: FOLDER_OF_THE_LIBRARY COMMAND [JSON]"""

import asyncio
import json
import os
import random
import signal
import sys
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

#: The fields of a `Job` or a `Worker` from workload.py.
Fields = dict[str, Any]


def report_start() -> None:
    print("started", flush=True)


async def run_job(job: Fields) -> None:
    if job["crash"]:
        os.kill(os.getpid(), signal.SIGKILL)
    await asyncio.sleep(job["ms"] / 1000)
    if random.random() < job["fail"]:
        raise ConnectionError("the mail server refused the message")


async def add_jobs(add: Callable[[Fields], Awaitable[object]], refusal: type[Exception]) -> None:
    """Adds a job for each line of standard input. Like a web server, it outlives a failed attempt."""
    report_start()
    while line := await asyncio.to_thread(sys.stdin.readline):
        try:
            await add(json.loads(line))
        except refusal as error:
            print(error, file=sys.stderr)


def main(*commands: Callable[..., Coroutine[None, None, None]]) -> None:
    _home, name, *arguments = sys.argv[1:]
    command = next(command for command in commands if command.__name__ == name)
    asyncio.run(command(*map(json.loads, arguments)))
