"""What does the dashboard itself cost on a busy queue, beside pg_activity?"""

import random
import shutil
import time
from argparse import Namespace
from pathlib import Path

from benches.incidents.libraries import GRAPHILE
from benches.incidents.processes import APPLICATION, BrokenRun, Process
from benches.incidents.workload import Job, Worker

from .drain import install, wait_for_start
from .harness import WATCHER, Cluster, Dashboard, print_table

JOBS_PER_SECOND = 20
WARM_UP_S = 15


def produce(producer: Process, seconds: float) -> None:
    """Each job has a commit and a wake-up of its own."""
    began = time.monotonic()
    for n in range(int(seconds * JOBS_PER_SECOND)):
        time.sleep(max(0.0, began + n / JOBS_PER_SECOND - time.monotonic()))
        producer.send(GRAPHILE.producer_line(Job(random.choice(("mail", "invoice")), id=n)))


def own_seconds(screen: Dashboard) -> float:
    """The ticks of /proc/PID/stat are too coarse for these programs."""
    threads = Path("/proc", screen.ask_tmux("display-message", "-p", "#{pane_pid}").strip(), "task")
    return sum(int(file.read_text().split()[0]) for file in threads.glob("*/schedstat")) / 1e9


def run(options: Namespace) -> int:
    pg_activity = shutil.which("pg_activity")
    if not pg_activity:
        raise BrokenRun("pg_activity isn't on the PATH. Install it with: pipx install 'pg_activity[psycopg]'")
    install(GRAPHILE)
    with Cluster({}) as cluster:
        cluster.admin.sql(f"alter role {WATCHER} bypassrls")
        database = cluster.create_database("busy")
        database.run("install", GRAPHILE.install_command())
        wait_for_start(database.start("worker", GRAPHILE.worker_command(Worker(concurrency=8))), GRAPHILE)
        producer = database.start("producer", GRAPHILE.producer_command())
        peer = Dashboard(cluster, database, Path(pg_activity))
        ours = [Dashboard(cluster, database, program, f"--trust={APPLICATION}") for program in options.program]
        produce(producer, WARM_UP_S)
        before = [own_seconds(screen) for screen in (peer, *ours)]
        produce(producer, options.seconds)
        used = [own_seconds(screen) - earlier for screen, earlier in zip((peer, *ours), before, strict=True)]
        for screen in ours:
            if "healthy" not in (verdict := screen.read_verdict()):
                raise BrokenRun(f"the queue isn't healthy: {verdict}")
        rows = []
        for screen, own in zip((peer, *ours), used, strict=True):
            share = 100 * own / options.seconds
            ratio = f"{own / used[0]:.1f}"
            rows.append({"program": str(screen.program), "% of a core": f"{share:.2f}", "times pg_activity": ratio})
        print_table(rows)
    return 0
