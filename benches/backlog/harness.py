"""What the benchmarks need: a server with several databases, dashboards in tmux, and a table of results."""

import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import takewhile
from os import cpu_count
from pathlib import Path
from typing import Self

from benches.incidents.processes import APPLICATION, BrokenRun, Processes
from benches.peers.server import Server

#: The role of the dashboards. It may read the tables and see all sessions.
WATCHER = "watcher"
SETTINGS = {
    "timezone": "UTC",
    "max_connections": "200",
    # These only make loading quick.
    "fsync": "off",
    "full_page_writes": "off",
    "wal_level": "minimal",
    "max_wal_senders": "0",
    "max_wal_size": "4GB",
    "maintenance_work_mem": "1GB",
}
#: The first box.
BELOW_VERDICT = re.compile("╭")
# The rates and the forecast, in the evidence below the graphs.
EVIDENCE = re.compile(r"^ (\S+ in, \S+ done|catching up, empty in \S+)", re.MULTILINE)
BEGAN = time.monotonic()

#: One line of a table, by column.
Row = dict[str, str]


class Database(Processes):
    """Starts programs that connect to one database."""

    time_limit = 1800

    def __init__(self, server: Server, name: str) -> None:
        super().__init__(server, Path("pgwake"), logs=f"logs-{name}")
        self.name = name
        self.environment |= {"PGDATABASE": name, "LC_ALL": "C.UTF-8"}


class Cluster(ExitStack):
    """A throwaway server. Leaving the `with` block ends it, and all that was started for it."""

    def __init__(self, settings: dict[str, str]) -> None:
        super().__init__()
        self.settings = SETTINGS | settings

    def __enter__(self) -> Self:
        self.server = Server(self.settings)
        self.callback(self.server.stop)
        try:
            self.admin = self.connect("postgres")
            self.admin.sql(f"create role {APPLICATION} login", f"create role {WATCHER} login in role pg_monitor")
        except BaseException:
            self.close()
            raise
        return self

    def connect(self, name: str) -> Database:
        database = Database(self.server, name)
        self.callback(database.kill_all)
        return database

    def create_database(self, name: str, template: str = "template0") -> Database:
        # Before PostgreSQL 15 there is no choice, and files are always copied.
        has_strategy = int(self.admin.sql("show server_version_num")) >= 150000
        strategy = "strategy file_copy" if has_strategy else ""
        self.admin.sql(f'create database "{name}" owner {APPLICATION} template "{template}" {strategy}')
        database = self.connect(name)
        database.sql(
            f"alter default privileges for role {APPLICATION} grant usage on schemas to {WATCHER}",
            f"alter default privileges for role {APPLICATION} grant select on tables to {WATCHER}",
            f"alter default privileges for role {APPLICATION} grant select on sequences to {WATCHER}",
        )
        return database


class Dashboard:
    """The real dashboard, in a tmux server of its own."""

    def __init__(self, cluster: Cluster, database: Database, program: Path, *arguments: str) -> None:
        self.program = program
        self.database = database
        socket = database.folder / f"tmux-{len(database.started)}"
        self.tmux = ["tmux", "-u", "-f", "/dev/null", "-S", str(socket)]
        cluster.callback(self.close)
        keep_errors = ["start-server", ";", "set", "-g", "remain-on-exit", "on", ";"]
        session = ["new-session", "-d", "-x", "190", "-y", "40", "env", str(program), *arguments]
        database.run("tmux", [*self.tmux, *keep_errors, *session], WATCHER)

    def ask_tmux(self, *words: str) -> str:
        return subprocess.run([*self.tmux, *words], capture_output=True, encoding="utf-8", check=False).stdout

    def read_verdict(self) -> str:
        """The verdict's lines, its evidence and the number of ready jobs, as one line. Two spaces follow the headline."""
        screen = self.ask_tmux("capture-pane", "-p")
        if "1 Overview" not in screen or self.ask_tmux("display-message", "-p", "#{pane_dead}").strip() != "0":
            output = self.ask_tmux("capture-pane", "-p", "-S", "-").strip()
            raise BrokenRun(f"{self.program} shows no dashboard for {self.database.name}: {' '.join(output.split())}")
        lines = (line.strip("▶ ") for line in screen.splitlines()[2:])
        verdict = takewhile(lambda line: line and not BELOW_VERDICT.search(line), lines)
        return " ".join([*verdict, *EVIDENCE.findall(screen), *re.findall(r"│ Queue +(\S+ ready)", screen)])

    def read_interval(self) -> str:
        """The time between samples, which the title line shows if the dashboard has slowed down."""
        slowed = re.search(r"sampled every (\S+)", self.ask_tmux("capture-pane", "-p"))
        return slowed[1] if slowed else "default"

    def close(self) -> None:
        self.ask_tmux("kill-server")


def headline(verdict: str) -> str:
    return verdict.split("  ")[0]


def in_parallel[Item, Result](
    work: Callable[[Item], Result], items: Iterable[Item], threads: int | None = None
) -> list[Result]:
    """Uses one thread for each core, unless `threads` says otherwise."""
    pool = ThreadPoolExecutor(threads or cpu_count())
    try:
        return list(pool.map(work, items))
    finally:
        # After an error or Ctrl-C, the threads end when the server does.
        pool.shutdown(wait=False, cancel_futures=True)


def report_progress(text: str) -> None:
    print(f"{time.monotonic() - BEGAN:4.0f} s  {text}", file=sys.stderr)


def print_table(rows: list[Row]) -> None:
    """Prints Markdown. The column `program` is left out if there is only one."""
    has_several = len({row["program"] for row in rows}) > 1
    columns = [column for column in rows[0] if column != "program" or has_several]
    print(f"| {' | '.join(columns)} |\n{'|---' * len(columns)}|")
    for row in rows:
        print("| " + " | ".join(row[column].replace("|", r"\|") for column in columns) + " |")
    print(flush=True)
