"""Times single jobs on an idle queue, from the return of their commit to the start of their handler.

Each handler writes a line into a pipe. This process commits and reads the pipe, so both times are from one clock.
"""

import asyncio
import os
import random
import signal
import statistics
import subprocess
import time
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Protocol

import asyncpg

from .peers import Peer

#: Longer than pgwake's debounce, so that each job finds an idle worker.
QUIET_S = (0.4, 0.6)
DEADLINE_S = 30
#: The statement that adds one job with its wake-up.
ADD = {
    "pgwake": "select pgwake.enqueue('noop')",
    "graphile-worker (npm)": "select graphile_worker.add_job('noop')",
    "pg-boss": "insert into pgboss.job (name) values ('noop'); "
    "select pg_notify('pgboss_' || left(encode(sha224('pgboss'), 'hex'), 24), 'noop')",
    "pgqueuer": "insert into pgqueuer (priority, status, entrypoint) values (0, 'queued', 'noop')",
}


class Site(Protocol):
    cache: Path
    pgwake: Path
    jobs: int

    def command(self, peer: Peer) -> list[str]: ...
    def environment(self, database: str) -> dict[str, str]: ...
    async def connect(self, database: str) -> asyncpg.Connection: ...
    async def fill(self, peer: Peer) -> str: ...


@dataclass
class Contender:
    title: str
    peer: Peer
    command: list[str]


def contenders(site: Site, peers: list[Peer], pipe: Path) -> list[Contender]:
    found = []
    for peer in peers:
        if not peer.at_defaults or peer.name not in ADD:
            continue
        if peer.name != "pgwake":
            telling = replace(peer, settings={**peer.settings, "tell": 1})
            found.append(Contender(f"{peer.name} {peer.version}", peer, site.command(telling)))
            continue
        in_rust = site.pgwake.parent / "examples/rust_handler"
        if in_rust.exists():
            found.append(Contender("pgwake, eager, with a Rust handler", peer, [str(in_rust)]))
        else:
            print(f"no row for a Rust handler, because {in_rust} is missing")
        handler = ["--queue", "jobs", "--", "sh", "-c", 'echo started >"$0"', str(pipe)]
        for options in ([], ["--eager"]):
            found.append(Contender(" ".join(["pgwake", *options]), peer, [str(site.pgwake), "work", *options, *handler]))
    return found


async def time_commits(db: asyncpg.Connection, sql: str, starts: asyncio.Queue[float], jobs: int) -> list[float]:
    waits_ms = []
    for _ in range(jobs + 1):
        await asyncio.sleep(random.uniform(*QUIET_S))
        await db.execute(sql)
        committed = time.monotonic()
        started = await asyncio.wait_for(starts.get(), DEADLINE_S)
        waits_ms.append(max(0.0, started - committed) * 1000)
    # The first one also prepares statements.
    return waits_ms[1:]


async def time_worker(site: Site, contender: Contender, pipe: Path, jobs: int) -> list[float]:
    admin = await site.connect("postgres")
    await admin.execute(f'create database run template "{await site.fill(contender.peer)}"')
    db = await site.connect("run")
    starts: asyncio.Queue[float] = asyncio.Queue()
    ends = os.open(pipe, os.O_RDWR)

    def read_starts() -> None:
        now = time.monotonic()
        for _ in range(os.read(ends, 4096).count(b"started")):
            starts.put_nowait(now)

    asyncio.get_running_loop().add_reader(ends, read_starts)
    worker = await asyncio.create_subprocess_exec(
        *contender.command, env=site.environment("run"), stdout=ends, stderr=subprocess.DEVNULL, start_new_session=True
    )
    try:
        # The database comes with one job, which shows that the worker is ready.
        await asyncio.wait_for(starts.get(), DEADLINE_S)
        return await time_commits(db, ADD[contender.peer.name], starts, jobs)
    finally:
        os.killpg(worker.pid, signal.SIGKILL)
        await worker.wait()
        asyncio.get_running_loop().remove_reader(ends)
        os.close(ends)
        await db.close()
        await admin.execute("drop database run with (force)")
        await admin.close()


async def time_bare_notify(site: Site, jobs: int) -> list[float]:
    db, listener = await site.connect("postgres"), await site.connect("postgres")
    heard: asyncio.Queue[float] = asyncio.Queue()
    await listener.add_listener("bare", lambda *_: heard.put_nowait(time.monotonic()))
    waits_ms = await time_commits(db, "notify bare", heard, jobs)
    await db.close()
    await listener.close()
    return waits_ms


def print_row(title: str, waits_ms: list[float]) -> None:
    print(f"{title:40} {statistics.median(waits_ms):9.2f} {min(waits_ms):9.2f} {max(waits_ms):9.2f}", flush=True)


async def compare(site: Site, peers: list[Peer], jobs: int) -> None:
    site.jobs = 1
    pipe = site.cache / "starts"
    pipe.unlink(missing_ok=True)
    os.mkfifo(pipe)
    print(f"\n{f'ms from commit to start, {jobs} jobs':40} {'median':>9} {'min':>9} {'max':>9}")
    print_row("a bare NOTIFY", await time_bare_notify(site, jobs))
    for contender in contenders(site, peers, pipe):
        print_row(contender.title, await time_worker(site, contender, pipe, jobs))
