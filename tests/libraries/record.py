"""Records the dashboard beside a real library, for tests/recordings: three types of jobs, a deploy, and one fault.

The PG* variables name a throwaway server that has pg_stat_statements loaded. A recording takes three minutes,
or up to 17 if the dashboard opens late.
"""

import argparse
import fcntl
import getpass
import json
import os
import pty
import random
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import termios
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from install import LIBRARIES_HOME, language_of

KINDS = ["mail", "invoice", "report"]
#: Seconds after the warm-up, as all times of a story are.
DEPLOY, FAULT = 30, 60
#: The most bytes that a recording in the repository may have.
HEAVIEST = 450 * 1024


class Stage:
    def __init__(self, driver: list[str], env: dict[str, str]) -> None:
        self.driver = driver
        self.env = env
        self.workers: list[subprocess.Popen[bytes]] = []
        self.failing: str | None = None
        self.report_ms = 3000

    def start_workers(self, kinds: list[str] = KINDS) -> None:
        worker = json.dumps({"kinds": kinds, "concurrency": 3, "fallback": None})
        command = [*self.driver, "work", worker]
        quiet = subprocess.DEVNULL
        self.workers = [
            subprocess.Popen(command, env=self.env, stdout=quiet, stderr=quiet, start_new_session=True)
            for _ in range(2)
        ]

    def stop_workers(self, how: signal.Signals = signal.SIGTERM) -> None:
        for worker in self.workers:
            os.killpg(worker.pid, how)
        self.workers = []


def kill_workers(stage: Stage) -> None:
    stage.stop_workers(signal.SIGKILL)
    # as a supervisor would
    threading.Timer(5, stage.start_workers).start()


def forget_a_type(stage: Stage) -> None:
    stage.stop_workers()
    stage.start_workers(["mail", "report"])


def break_a_type(stage: Stage) -> None:
    stage.failing = "invoice"


def slow_down_a_type(stage: Stage) -> None:
    stage.report_ms = 80_000


def kill_for_good(stage: Stage) -> None:
    stage.stop_workers(signal.SIGKILL)


@dataclass(frozen=True)
class Story:
    folder: str
    fault: Callable[[Stage], None]
    counts_statements: bool
    options: tuple[str, ...] = ()
    warm_up: int = 20
    opens: int = 0
    ends: int = 145
    env: dict[str, str] = field(default_factory=dict)
    #: The table whose suggested profile is saved before the dashboard opens.
    saved_table: str | None = None
    keys: dict[int, bytes] = field(default_factory=dict)


STORIES = {
    "graphile-worker": Story("graphile-worker", kill_workers, counts_statements=True),
    "pg-boss": Story("pg-boss", forget_a_type, counts_statements=False),
    "laravel": Story("laravel", break_a_type, counts_statements=False),
    "river": Story("river", kill_workers, counts_statements=True),
    "outbox": Story("own-tables", Stage.stop_workers, counts_statements=True, options=("--table", "outbox_events")),
    "late-kill": Story("graphile-worker", kill_workers, counts_statements=True, opens=545, ends=590),
    "late-slow": Story(
        "procrastinate",
        slow_down_a_type,
        counts_statements=True,
        warm_up=150,
        opens=780,
        ends=825,
        env={"PEER_QUEUE": "default"},
    ),
    "drain": Story(
        "own-tables",
        kill_for_good,
        counts_statements=True,
        options=("--command", "sleep 0.15"),
        opens=400,
        ends=470,
        env={"LIBRARY": "own-status"},
        saved_table="background_jobs",
        keys={415: b"w", 420: b"\r", 425: b"\r"},
    ),
}
STORIES["watched-drain"] = replace(STORIES["drain"], opens=0, ends=185, keys={140: b"w", 145: b"\r", 150: b"\r"})


def jobs_of(second: int, stage: Stage) -> list[dict[str, object]]:
    runs = [("mail", 300)] * random.choice([1, 2, 2, 3]) + [("invoice", 1200)]
    runs += [("report", stage.report_ms)] * (second % 4 == 0)
    plain = {"delay": 0, "attempts": None, "key": None}
    return [
        {"id": 0, "kind": kind, "ms": int(ms * random.uniform(0.7, 1.3)), "fail": int(kind == stage.failing), **plain}
        for kind, ms in runs
    ]


def open_dashboard(command: list[str], env: dict[str, str], story: Story) -> subprocess.Popen[bytes]:
    if story.saved_table:
        profile = Path(env["XDG_CONFIG_HOME"], "pgwake", "profiles", "own.toml")
        profile.parent.mkdir(parents=True)
        profile.write_bytes(subprocess.check_output([command[0], "profile", "suggest", story.saved_table], env=env))
    ours, theirs = pty.openpty()
    for second, key in story.keys.items():
        threading.Timer(second - story.opens, os.write, (ours, key)).start()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))

    def read_screen() -> None:
        with suppress(OSError):
            while os.read(ours, 65536):
                pass

    threading.Thread(target=read_screen, daemon=True).start()
    return subprocess.Popen(["setsid", "--ctty", *command], env=env, stdin=theirs, stdout=theirs, stderr=theirs)


def play(stage: Stage, story: Story, dashboard: list[str]) -> None:
    producer = subprocess.Popen(
        [*stage.driver, "produce"], env=stage.env, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True
    )
    assert producer.stdin
    stage.start_workers()
    watcher = None
    began = time.monotonic() + story.warm_up
    try:
        for second in range(-story.warm_up, story.ends):
            if second == story.opens:
                watcher = open_dashboard(dashboard, stage.env, story)
            if second == DEPLOY:
                stage.stop_workers()
                stage.start_workers()
            if second == FAULT:
                story.fault(stage)
            jobs = jobs_of(second, stage)
            for number, job in enumerate(jobs, 1):
                print(json.dumps(job), file=producer.stdin, flush=True)
                time.sleep(max(0, began + second + number / len(jobs) - time.monotonic()))
    finally:
        if watcher:
            watcher.terminate()
            watcher.wait()
        producer.terminate()
        stage.stop_workers(signal.SIGKILL)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pgwake", help="the program")
    parser.add_argument("name", choices=STORIES)
    parser.add_argument("output", type=Path)
    options = parser.parse_args()
    story = STORIES[options.name]
    runtime = language_of(story.folder)(story.folder, LIBRARIES_HOME)
    if reason := runtime.missing():
        sys.exit(f"{options.name} can't run here: {reason}")
    runtime.install()
    database = f"recording_{os.getpid()}"
    subprocess.run(["createdb", database], check=True)
    with tempfile.TemporaryDirectory() as folder:
        own = {"LEDGER": f"{folder}/ledger", "XDG_CONFIG_HOME": folder, "XDG_STATE_HOME": folder}
        env = {**os.environ, **own, "PGDATABASE": database, "LIBRARY": "own-outbox", "TZ": "UTC", "TERM": "xterm"}
        env |= story.env
        if story.counts_statements:
            subprocess.run(["psql", "-Xqc", "create extension pg_stat_statements"], env=env, check=True)
        subprocess.run([*runtime.command(), "install", json.dumps({"kinds": KINDS})], env=env, check=True)
        raw = Path(folder, "raw.jsonl")
        play(Stage(runtime.command(), env), story, [options.pgwake, "--record", str(raw), *story.options])
        text = raw.read_text()
    address = f"{env['PGUSER']}@{env['PGHOST']}:{env['PGPORT']}/{database}"
    names = {address: "shop@db-1:5432/orders", database: "orders", env["PGHOST"]: "10.0.0.7", folder: "~"}
    names |= {f'"{socket.gethostname()}{end}': f'"app-1{end}' for end in '":_'}
    names[f"{getpass.getuser()}@{socket.gethostname()}"] = "me@laptop"
    for name, neutral in names.items():
        text = text.replace(name, neutral)
    kept = text.encode()[:HEAVIEST]
    options.output.write_bytes(kept[: kept.rindex(b"\n") + 1])
    subprocess.run(["dropdb", "--force", database], check=True)


if __name__ == "__main__":
    main()
