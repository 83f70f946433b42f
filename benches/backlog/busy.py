"""What does the dashboard cost its machine and the server on a busy queue, beside pg_activity?"""

import random
import shutil
import time
from argparse import Namespace
from dataclasses import dataclass
from pathlib import Path

from benches.incidents.libraries import GRAPHILE
from benches.incidents.processes import APPLICATION, BrokenRun, Process
from benches.incidents.workload import Job, Worker

from .drain import install, wait_for_start
from .harness import WATCHER, Cluster, Dashboard, Database, print_table

JOBS_PER_SECOND = 20
WARM_UP_S = 15


def produce(producer: Process, seconds: float) -> None:
    """Each job has a commit and a wake-up of its own."""
    began = time.monotonic()
    for n in range(int(seconds * JOBS_PER_SECOND)):
        time.sleep(max(0.0, began + n / JOBS_PER_SECOND - time.monotonic()))
        producer.send(GRAPHILE.producer_line(Job(random.choice(("mail", "invoice")), id=n)))


@dataclass(frozen=True)
class Used:
    """Seconds of processor time."""

    own: float
    server: float


def seconds_of(pids: list[str]) -> float:
    """The ticks of /proc/PID/stat are too coarse for these programs."""
    files = [file for pid in pids for file in Path("/proc", pid, "task").glob("*/schedstat")]
    return sum(int(file.read_text().split()[0]) for file in files) / 1e9


def open_screen(cluster: Cluster, database: Database, role: str, program: Path, *arguments: str) -> Dashboard:
    """Each program has its own role, so that its sessions can be told apart."""
    cluster.admin.sql(f"create role {role} login bypassrls in role {WATCHER}")
    return Dashboard(cluster, database, program, *arguments, "-U", role)


def read_used(cluster: Cluster, role: str, screen: Dashboard) -> Used:
    own = screen.ask_tmux("display-message", "-p", "#{pane_pid}").split()
    backends = cluster.admin.sql(f"select pid from pg_stat_activity where usename = '{role}'").split()
    if not backends:
        raise BrokenRun(f"{screen.program} has no session")
    return Used(seconds_of(own), seconds_of(backends))


def run(options: Namespace) -> int:
    pg_activity = shutil.which("pg_activity")
    if not pg_activity:
        raise BrokenRun("pg_activity isn't on the PATH. Install it with: pipx install 'pg_activity[psycopg]'")
    install(GRAPHILE)
    with Cluster({}) as cluster:
        database = cluster.create_database("busy")
        database.run("install", GRAPHILE.install_command())
        wait_for_start(database.start("worker", GRAPHILE.worker_command(Worker(concurrency=8))), GRAPHILE)
        producer = database.start("producer", GRAPHILE.producer_command())
        screens = {"peer": open_screen(cluster, database, "peer", Path(pg_activity))}
        for n, program in enumerate(options.program):
            screens[f"ours{n}"] = open_screen(cluster, database, f"ours{n}", program, f"--trust={APPLICATION}")
        produce(producer, WARM_UP_S)
        before = {role: read_used(cluster, role, screen) for role, screen in screens.items()}
        produce(producer, options.seconds)
        after = {role: read_used(cluster, role, screen) for role, screen in screens.items()}
        rows = []
        for role, screen in screens.items():
            if role != "peer" and "healthy" not in (verdict := screen.read_verdict()):
                raise BrokenRun(f"the queue isn't healthy: {verdict}")
            own, server = after[role].own - before[role].own, after[role].server - before[role].server
            rows.append(
                {
                    "program": str(screen.program),
                    "% of a core itself": f"{100 * own / options.seconds:.2f}",
                    "times pg_activity": f"{own / (after['peer'].own - before['peer'].own):.2f}",
                    "% of a core in the server": f"{100 * server / options.seconds:.2f}",
                }
            )
        print_table(rows)
    return 0
