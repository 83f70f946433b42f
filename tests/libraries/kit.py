"""What the Python drivers share. The README here explains their commands."""

import asyncio
import inspect
import json
import os
import random
import signal
import sys
import time
from collections.abc import Awaitable, Callable, Coroutine
from datetime import UTC, datetime, timedelta
from typing import Any

#: The fields of a job, a worker or a set-up. Those that don't apply are null or absent.
Fields = dict[str, Any]
#: The healthy day's further types.
MAIL_KINDS = tuple(f"mail_{rank}" for rank in range(2, 20))
#: The rest of the connection comes from the PG* variables.
URL = "postgresql://"
HOUR = 3600
#: The worker for the cases of actions.rs.
CASE_WORKER: Fields = {"kinds": ["mail"], "concurrency": 2, "patient": True}

stop_requests: list[Callable[[], object]] = []


def queue_of(kind: str) -> str:
    return kind.split("_")[0]


def due_time(job: Fields) -> datetime | None:
    return datetime.now(UTC) + timedelta(seconds=job["delay"]) if job["delay"] else None


def report_start() -> None:
    print("started", flush=True)


def note(event: str, job: Fields) -> None:
    """Tells the harness what really happened."""
    with open(os.environ["LEDGER"], "a") as ledger:
        ledger.write(f"{time.time()} {event} {job['id']}\n")


def begin_job(job: Fields) -> float:
    """Returns the seconds for which it runs."""
    note("began", job)
    if job.get("crash"):
        os.kill(os.getpid(), signal.SIGKILL)
    return HOUR if "PEER_HOLD" in os.environ else job.get("ms", 0) / 1000


def end_job(job: Fields) -> None:
    if random.random() < job.get("fail", 0):
        note("failed", job)
        raise ConnectionError("the mail server refused the message")
    note("done", job)


async def run_job(job: Fields) -> None:
    await asyncio.sleep(begin_job(job))
    end_job(job)


def run_job_blocking(job: Fields) -> None:
    time.sleep(begin_job(job))
    end_job(job)


async def add_jobs(add: Callable[[Fields], Awaitable[object]], refusal: type[Exception]) -> list[str]:
    """Adds a job for each line of standard input, and returns their ids. Like a web server, it outlives a failure."""
    report_start()
    ids = []
    while line := await asyncio.to_thread(sys.stdin.readline):
        job = json.loads(line)
        try:
            ids.append(str(await add(job)))
            note("added", job)
        except refusal as error:
            print(error, file=sys.stderr)
    return ids


def on_stop(stop: Callable[[], object]) -> None:
    """Calls `stop` at SIGTERM, or when `work_until` has seen enough."""
    stop_requests.append(stop)
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop)


async def wait_for_stop() -> None:
    """Reports that the worker has started, and returns when it should stop."""
    stopped = asyncio.Event()
    on_stop(stopped.set)
    report_start()
    await stopped.wait()


async def query(sql: str, *values: object) -> list[tuple[Any, ...]]:
    # Not every library comes with psycopg.
    import psycopg

    async with await psycopg.AsyncConnection.connect(autocommit=True) as connection:
        return await (await connection.execute(sql, values)).fetchall()


async def until(what: str, probe: Callable[[], Awaitable[object]]) -> None:
    end = time.monotonic() + 60
    while not await probe():
        if time.monotonic() > end:
            raise TimeoutError(f"not within 60 s: {what}")
        await asyncio.sleep(0.1)


async def work_until(probe: Callable[[], Awaitable[object]], work: Coroutine[None, None, None]) -> None:
    """Runs a driver's worker in this process."""
    working = asyncio.create_task(work)
    try:
        await until("the jobs have ended", probe)
    finally:
        # A worker that hasn't started yet misses the request.
        while not working.done():
            for stop in stop_requests:
                stop()
            await asyncio.sleep(0.05)
        stop_requests.clear()
        await working


def case(
    action: str, call: str | None, name: str, job: object, runs: int, others: Fields | None = None, **more: Any
) -> Fields:
    """A case for actions.rs: pgwake's action on a job, and the library's call that it's compared with, if any."""
    return {
        "name": f"{action}: {name}",
        "pgwake": [action, str(job)],
        "library": [{"call": call, "job": job, "refused": more.get("code") == 1}] if call else [],
        "runs": {job: runs, **(others or {})},
        **more,
    }


def main(*commands: Callable[..., Any]) -> None:
    """Runs the command of the command line, and prints its answer as one line of JSON."""
    name, *arguments = sys.argv[1:]
    answer = {command.__name__: command for command in commands}[name](*map(json.loads, arguments))
    if inspect.iscoroutine(answer):
        answer = asyncio.run(answer)
    if answer is not None:
        print(json.dumps(answer), flush=True)
