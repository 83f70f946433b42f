"""How long do a search, `check` and the first frame take on a table of finished jobs?"""

import os
import time
from argparse import Namespace
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import median

from benches.incidents.processes import BrokenRun

from .cost import OBAN, SETTINGS, Case, Table, fill
from .harness import WATCHER, Cluster, Dashboard, Database, Row, print_table

ROUNDS = 5
PATIENCE_S = 5
#: A search for a single digit would be slower, because most payloads contain it.
FIRST_ORDER = 1_000_000
TABLE = replace(OBAN, columns=OBAN.columns + ", args", values=OBAN.values + f", jsonb_build_object('order', {FIRST_ORDER} + n, 'to', md5(n::text))")
RANDOM_IDS = """create table tasks as
    select gen_random_uuid() as id, worker as job_type, 'done' as status, args as payload, attempt as attempts,
           scheduled_at::timestamptz as run_at, completed_at::timestamptz as finished_at from oban_jobs order by oban_jobs.id"""
WITH_RANDOM_IDS = Table("tasks", "", "", "", arguments=("--table", "tasks"))


@dataclass(frozen=True)
class Timed:
    seconds: float
    peak_mib: float
    exit_code: int

    def __str__(self) -> str:
        return f"{self.seconds:.2f} s, {self.peak_mib:.0f} MiB"


def time_command(database: Database, command: list[str]) -> Timed:
    """The median of several runs."""
    runs = []
    for _ in range(ROUNDS):
        began = time.monotonic()
        _, status, usage = os.wait4(database.start("timed", command, WATCHER).popen.pid, 0)
        runs.append(Timed(time.monotonic() - began, usage.ru_maxrss / 1024, os.waitstatus_to_exitcode(status)))
    return sorted(runs, key=lambda run: run.seconds)[ROUNDS // 2]


def wait_for(dashboard: Dashboard, text: str, patience_s: float = PATIENCE_S) -> bool:
    began = time.monotonic()
    while text not in dashboard.ask_tmux("capture-pane", "-p"):
        if time.monotonic() - began > patience_s:
            return False
        time.sleep(0.005)
    return True


def time_first_frame(cluster: Cluster, database: Database, program: Path, table: Table) -> float:
    """Until the dashboard shows a verdict."""
    times = []
    for _ in range(ROUNDS):
        began = time.monotonic()
        dashboard = Dashboard(cluster, database, program, *table.arguments)
        if not wait_for(dashboard, " ready"):
            raise BrokenRun(f"{program} shows no figures: {dashboard.ask_tmux('capture-pane', '-p').strip()}")
        times.append(time.monotonic() - began)
        dashboard.close()
    return median(times)


def time_search_on_screen(cluster: Cluster, database: Database, program: Path, table: Table, text: str) -> str:
    """From Enter until the job is listed. The search goes on after that."""
    dashboard = Dashboard(cluster, database, program, *table.arguments)
    wait_for(dashboard, " ready")
    dashboard.ask_tmux("send-keys", "2", "/", text)
    wait_for(dashboard, text)
    began = time.monotonic()
    dashboard.ask_tmux("send-keys", "Enter")
    shown = f"{time.monotonic() - began:.2f} s" if wait_for(dashboard, f"{text} · 1 job") else "—"
    dashboard.close()
    return shown


def measure(cluster: Cluster, database: Database, program: Path, table: Table, jobs: int) -> Row:
    payload = "args" if table is TABLE else "payload"

    def scan(condition: str) -> str:
        return f"{time_command(database, ['psql', '-c', f'select id from {table.name} where {condition}']).seconds:.2f} s"

    def search(*options: str) -> str:
        timed = time_command(database, [str(program), "job", "--list", *options, *table.arguments])
        return str(timed) if timed.exit_code == 0 else "—"

    return {
        "table": table.name,
        "program": str(program),
        "first frame": f"{time_first_frame(cluster, database, program, table):.2f} s",
        "check": "—" if table.arguments else str(time_command(database, [str(program), "check"])),
        "a recent job": time_search_on_screen(cluster, database, program, table, f"order={FIRST_ORDER + jobs - 100}"),
        "the oldest": search("--search", f"order={FIRST_ORDER + 1}"),
        "SQL with ->>": scan(f"{payload} ->> 'order' = '{FIRST_ORDER + 1}'"),
        "SQL with like": scan(f"""{payload}::text like '%"order": {FIRST_ORDER + 1}%'"""),
    }


def run(options: Namespace) -> int:
    rows = []
    with Cluster(SETTINGS) as cluster:
        numbered = cluster.create_database("numbered")
        fill(numbered, Case("finished", TABLE, options.jobs, waiting_share=0))
        random = cluster.create_database("random", numbered.name)
        random.sql(RANDOM_IDS, "drop table oban_jobs", "alter table tasks add primary key (id)", "create index on tasks (finished_at)")
        random.sql("alter table tasks alter status set default 'pending'", f"grant select on tasks to {WATCHER}")
        for database, table in ((numbered, TABLE), (random, WITH_RANDOM_IDS)):
            database.sql("vacuum analyze")
            rows += [measure(cluster, database, program, table, options.jobs) for program in options.program]
    print_table(rows)
    return 0
