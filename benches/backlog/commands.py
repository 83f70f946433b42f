"""How long does each command take, near and far, on a small table and on a large one?"""

import shutil
import time
from argparse import Namespace
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from benches.incidents.processes import BrokenRun

from .cost import SETTINGS, Case, Table, fill
from .finished import FIRST_ORDER, TABLE, wait_for
from .harness import (
    WATCHER,
    Cluster,
    Dashboard,
    Database,
    Row,
    print_table,
    report_progress,
)
from .link import Link

ROUND_TRIP_S = 0.08
SMALL = 2_000
LEASES = 5
#: The scheduled jobs, which are postponed and given up, are this part of the finished ones.
FLOOD_PART = 50


@dataclass(frozen=True)
class Kind:
    title: str
    table: Table
    #: Adds `{jobs}` jobs that are due tomorrow.
    add_flood: str
    #: Gives the first `{jobs}` jobs expired leases.
    add_leases: str


OBAN = Kind(
    "Oban",
    TABLE,
    """insert into oban_jobs (state, worker, args, scheduled_at)
       select 'scheduled', 'Letter', '{{"tenant": 7}}', localtimestamp + interval '1 day' from generate_series(1, {jobs})""",
    """update oban_jobs set state = 'executing', completed_at = null, attempted_at = localtimestamp - interval '3 hours',
       attempted_by = array['gone'] where id <= {jobs}""",
)
HAND_WRITTEN = Kind(
    "hand-written",
    Table(
        "mails",
        """--command=create table mails (id bigserial primary key, kind text not null, payload jsonb,
           status text not null default 'pending', attempts int not null default 0, run_at timestamptz not null default now(),
           locked_by text, locked_until timestamptz, finished_at timestamptz); create index on mails (status, run_at)""",
        "kind, payload, status, attempts, run_at, finished_at",
        f"'Mail', jsonb_build_object('order', {FIRST_ORDER} + n), 'done', 1, due, due",
    ),
    """insert into mails (kind, payload, run_at)
       select 'Letter', '{{"tenant": 7}}', now() + interval '1 day' from generate_series(1, {jobs})""",
    """update mails set status = 'running', finished_at = null, locked_by = 'gone', locked_until = now() - interval '1 hour'
       where id <= {jobs}""",
)
PROFILE = """table = "mails"
fencing = "holder-attempts"
states = { ready = "pending", running = "running", done = "done", failed = "failed" }
[columns]
id = "id"
job_type = "kind"
payload = "payload"
status = "status"
attempts = "attempts"
run_at = "run_at"
locked_by = "locked_by"
locked_until = "locked_until"
finished_at = "finished_at"
"""


@dataclass(frozen=True)
class Step:
    name: str
    words: str
    #: A part of the right answer.
    prints: str


STEPS = (
    Step("`job ID`, finished", "job 100", "it's done"),
    Step("`job ID`, a typo", "job 999999999", "no job has the id"),
    Step("`job leases`", "job leases", "gone"),
    Step("`job --list --payload`", "job --list --state done --payload", "order"),
    Step("`job --find`, the oldest job", f"job --find order={FIRST_ORDER + 50}", "Mail"),
    Step(f"`job release`, {LEASES} jobs", "job release --expired --live --yes", f"{LEASES} jobs released"),
    Step("`job --common`, 2 % of the table", "job --type {flood} --common", "tenant = 7"),
    Step("`job postpone` of those", "job postpone --type {flood} --by 2d --over 2h --yes", "jobs postponed"),
    Step("`job give-up` of those", "job give-up --type {flood} --yes", "jobs given up"),
    Step("`job undo` of that", "job undo {file} --yes", "jobs restored"),
    Step("`status`", "status", "ready"),
    Step("`check`", "check --timeout 30s", "PGWAKE"),
    Step("`doctor`", "doctor", "grants"),
)


class Site:
    """One table, and a way to it from near and from far."""

    def __init__(self, cluster: Cluster, kind: Kind, rows: int) -> None:
        self.cluster = cluster
        self.title = f"{kind.title}, {rows:,}"
        self.database: Database = cluster.create_database(f"{kind.table.name}_{rows}")
        self.add_leases = kind.add_leases.format(jobs=LEASES)
        self.flood = "default/Letter" if kind is OBAN else "Letter"
        # pgwake uses only a folder of its own user.
        self.folder = Path(cluster.enter_context(TemporaryDirectory()))
        self.link = Link(cluster.server.folder, self.folder, ROUND_TRIP_S)
        self.arguments = []
        if kind is HAND_WRITTEN:
            (self.folder / "mails.toml").write_text(PROFILE)
            self.arguments = ["--profile", str(self.folder / "mails.toml")]
        fill(self.database, Case("commands", kind.table, rows, waiting_share=0))
        self.database.sql(
            f"select setval('{kind.table.name}_id_seq', {rows})",
            kind.add_flood.format(jobs=max(2, rows // FLOOD_PART)),
            f"grant all on all tables in schema public to {WATCHER}",
            "vacuum analyze",
        )
        self.database.environment["XDG_STATE_HOME"] = str(self.folder)

    def time_command(self, program: Path, step: Step) -> float:
        file = max(self.folder.glob("pgwake/given-up-*.undo"), default=None)
        words = step.words.format(flood=self.flood, file=file).split()
        began = time.monotonic()
        process = self.database.start("timed", [str(program), *words, *self.arguments], WATCHER)
        process.popen.wait()
        if step.prints not in process.output:
            raise process.failure(f"didn't do its job: {step.words}")
        return time.monotonic() - began

    def time_first_frame(self, program: Path, arguments: list[str], figure: str) -> float:
        began = time.monotonic()
        dashboard = Dashboard(self.cluster, self.database, program, *arguments)
        if not wait_for(dashboard, figure, patience_s=60):
            raise BrokenRun(f"{program} shows no figures: {dashboard.ask_tmux('capture-pane', '-p').strip()}")
        seconds = time.monotonic() - began
        dashboard.close()
        return seconds

    def measure(self, program: Path, is_far: bool) -> dict[str, str]:
        """A cell for each command."""
        self.database.environment["PGHOST"] = str(self.cluster.server.folder)
        self.database.sql(self.add_leases)
        if is_far:
            self.database.environment["PGHOST"] = str(self.link.folder)
        cells = {"the first frame": f"{self.time_first_frame(program, self.arguments, ' ready'):.2f} s"}
        if pg_activity := shutil.which("pg_activity"):
            cells["that of pg_activity"] = f"{self.time_first_frame(Path(pg_activity), [], 'RUNNING QUERIES'):.2f} s"
        for step in STEPS:
            before = self.link.round_trips
            cells[step.name] = f"{self.time_command(program, step):.2f} s"
            if is_far:
                cells[step.name] += f" ({self.link.round_trips - before})"
        return cells


def run(options: Namespace) -> int:
    rows: dict[tuple[Path, str], Row] = {}
    with Cluster(SETTINGS) as cluster:
        for kind, size in ((OBAN, SMALL), (OBAN, options.jobs), (HAND_WRITTEN, options.jobs)):
            site = Site(cluster, kind, size)
            for program in options.program:
                for distance in ("near", "far"):
                    report_progress(f"{site.title}, {distance}")
                    for name, cell in site.measure(program, distance == "far").items():
                        row = rows.setdefault((program, name), {"program": str(program), "command": name})
                        row[f"{site.title}, {distance}"] = cell
    print_table(list(rows.values()))
    return 0
