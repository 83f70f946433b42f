"""What an open dashboard costs the server, in processor time and pages."""

import json
import os
import re
import subprocess
import sys
import time
from argparse import Namespace
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from benches.incidents.install import ROOT
from benches.incidents.processes import BrokenRun
from benches.peers.server import ticks

from .harness import (
    WATCHER,
    Cluster,
    Dashboard,
    Database,
    Row,
    headline,
    in_parallel,
    print_table,
    report_progress,
)
from .verdict import Shown

#: Seconds between the starts of two dashboards.
STAGGER = 1
HEALTHY = 2_000
SMALL = 100_000
DEAD = 1_000_000
SETTINGS = {
    "shared_buffers": "1GB",
    # Its pages would count as the dashboard's.
    "autovacuum": "off",
    # All work stays in the backends whose processor time is read.
    "max_parallel_workers_per_gather": "0",
}
FIXTURES = ROOT / "tests/libraries/fixtures"


@dataclass(frozen=True)
class Table:
    name: str
    #: A file or a statement for psql. Any rows that it adds are removed.
    schema: str
    columns: str
    #: A row's values, from its number `n`, from `waits`, and from `due`, a time in UTC.
    values: str
    arguments: tuple[str, ...] = ()


HAND_WRITTEN = Table(
    "mail_queue",
    "--command=create table mail_queue (id bigserial primary key, status text not null, run_at timestamptz not null)",
    "status, run_at",
    "case when waits then 'pending' else 'done' end, due",
    arguments=("--table", "mail_queue"),
)
OBAN = Table(
    "oban_jobs",
    f"--file={FIXTURES}/oban.sql",
    "state, worker, attempt, inserted_at, scheduled_at, attempted_at, completed_at",
    """case when waits then 'available'::oban_job_state else 'completed' end, 'Mail', (not waits)::int, due, due,
       case when not waits then due end, case when not waits then due end""",
)
# It deletes finished jobs, so all rows wait.
DELAYED_JOB = Table(
    "delayed_jobs",
    f"--file={FIXTURES}/delayed-job.sql",
    "handler, queue, run_at, created_at, updated_at",
    r"E'--- !ruby/struct:Mail\nto: 1\n', 'default', due, due, due",
)
LARAVEL = Table(
    "jobs",
    f"--file={FIXTURES}/laravel.sql",
    "queue, payload, attempts, available_at, created_at",
    r"""'default', format('{"uuid":"%s","displayName":"App\\Jobs\\Mail","job":"Illuminate\\Queue\\CallQueuedHandler@call","data":"%s"}',
                         gen_random_uuid(), repeat('x', 400)), 0, extract(epoch from due), extract(epoch from due)""",
)
NAMES = ["healthy", "history", "flood", "hand-written", "oban", "delayed_job", "old-snapshot"]


@dataclass(frozen=True)
class Case:
    name: str
    table: Table
    rows: int
    #: Further jobs, before the waiting ones. They are deleted while a session holds an older snapshot.
    dead: int = 0
    waiting_share: float = 0.2

    @property
    def finished(self) -> int:
        return self.rows - round(self.rows * self.waiting_share)


def list_cases(jobs: int) -> list[Case]:
    small = min(SMALL, jobs)
    sizes = sorted({small, jobs})
    return [
        Case("healthy", OBAN, HEALTHY, waiting_share=0),
        Case("history", OBAN, jobs, waiting_share=0),
        *(Case("flood", table, small, waiting_share=1) for table in (HAND_WRITTEN, OBAN, LARAVEL)),
        *(Case("hand-written", HAND_WRITTEN, rows) for rows in sizes),
        *(Case("oban", OBAN, rows) for rows in sizes),
        Case("delayed_job", DELAYED_JOB, small),
        *(Case("old-snapshot", table, small, dead=min(DEAD, jobs)) for table in (HAND_WRITTEN, OBAN)),
    ]


def fill(database: Database, case: Case) -> None:
    table, total = case.table, case.rows + case.dead
    database.run("schema", ["psql", "--set=ON_ERROR_STOP=1", table.schema])
    # Building an index afterwards is much quicker than filling it row by row.
    indexes = json.loads(
        database.sql(
            f"""select coalesce(json_object_agg(indexrelid::regclass, pg_get_indexdef(indexrelid)), '{{}}')
                from pg_index where indrelid = '{table.name}'::regclass and not indisprimary"""
        )
    )
    database.sql(
        # A table that was emptied in the same transaction is filled without WAL.
        "begin",
        f"truncate {table.name}",
        f"alter table {table.name} drop constraint {table.name}_pkey",
        *(f"drop index {name}" for name in indexes),
        f"""insert into {table.name} (id, {table.columns}) select n, {table.values}
            from (select n, n > {case.finished} as waits,
                         localtimestamp - interval '30 minutes' - ({total} - n) * interval '10 ms' as due
                  from (select generate_series(1, {total}) as n) numbers) jobs""",
        f"select setval(pg_get_serial_sequence('{table.name}', 'id'), {total})",
        "commit",
        # Vacuum comes first, so that the index builds find the rows marked as visible.
        f"vacuum (freeze) {table.name}",
        f"alter table {table.name} add primary key (id)",
        *indexes.values(),
    )


@dataclass
class Subject:
    """One program on one case. It has a database to itself, because pages are counted by database."""

    case: Case
    program: Path
    database: Database
    indexes: str = "own"

    def prepare(self) -> None:
        case, database = self.case, self.database
        if case.dead:
            holder = database.start("snapshot", ["psql", "--file=-"])
            holder.send("begin isolation level repeatable read; select 'started';")
            while "started" not in holder.output:
                if not holder.is_alive:
                    raise holder.failure("has ended")
                time.sleep(0.05)
            first = case.finished + 1
            database.sql(f"delete from {case.table.name} where id >= {first} and id < {first + case.dead}")
        database.sql(f"analyze {case.table.name}")

    def ask_doctor(self) -> list[str]:
        """The indexes that `pgwake doctor` advises, as statements."""
        command = [str(self.program), "doctor", "--json", *self.case.table.arguments]
        doctor = self.database.finish("doctor", command, WATCHER)
        try:
            findings = json.JSONDecoder().raw_decode(doctor.output, doctor.output.index("{"))[0]["findings"]
        except (ValueError, KeyError):
            raise doctor.failure("gave no findings") from None
        advice = ";".join(text for finding in findings for text in as_list(finding.get("sql")))
        return re.findall(r"create (?:unique )?index [^;]+", advice, re.IGNORECASE)

    def add_indexes(self, statements: list[str]) -> None:
        for statement in statements:
            report_progress(f"{self.database.name}: {statement}")
            # A concurrent build would wait for the old snapshot.
            self.database.sql(re.sub(" concurrently", "", statement, flags=re.IGNORECASE))
        if statements:
            self.database.sql(f"analyze {self.case.table.name}")
        self.indexes = f"own + {len(statements)} advised" if statements else "own, none advised"


def as_list(value: str | list[str] | None) -> list[str]:
    return [value] if isinstance(value, str) else value or []


def create_subjects(cluster: Cluster, case: Case, programs: list[Path]) -> list[Subject]:
    name = f"{case.name}-{case.table.name}-{case.rows}"
    first = cluster.create_database(f"{name}-1")
    fill(first, case)
    copies = [cluster.create_database(f"{name}-{n + 1}", first.name) for n in range(1, len(programs))]
    subjects = [Subject(case, *pair) for pair in zip(programs, [first, *copies], strict=True)]
    for subject in subjects:
        subject.prepare()
    report_progress(f"{case.name} has {case.rows:,} rows")
    return subjects


def add_advised_indexes(subjects: list[Subject]) -> list[Subject]:
    """Returns the subjects that got an index. Advice for a large table is also followed in the small ones."""
    advice: dict[tuple[Table, Path], set[str]] = {}
    for subject, statements in zip(subjects, in_parallel(Subject.ask_doctor, subjects), strict=True):
        advice.setdefault((subject.case.table, subject.program), set()).update(statements)
    in_parallel(lambda s: s.add_indexes(sorted(advice[s.case.table, s.program])), subjects)
    return [s for s in subjects if advice[s.case.table, s.program]]


@dataclass(frozen=True)
class Usage:
    at: float
    cpu_seconds: float
    pages: int
    #: Pages that weren't in the server's shared buffers.
    misses: int


class Meter:
    """Adds up the processor time of each database's backends. It remembers backends that have ended."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.ticks: dict[tuple[str, str], int] = {}

    def read_backends(self) -> None:
        assert self.cluster.server.process
        postmaster = self.cluster.server.process.pid
        for pid in Path(f"/proc/{postmaster}/task/{postmaster}/children").read_text().split():
            try:
                title = re.match(rf"postgres: {WATCHER} (\S+) ", Path(f"/proc/{pid}/cmdline").read_text())
                if title:
                    self.ticks[title[1], pid] = ticks(int(pid), 13, 15)
            except OSError:
                continue

    def run_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            time.sleep(min(left, 0.25))
            self.read_backends()

    def read_usage(self) -> dict[str, Usage]:
        lines = self.cluster.admin.sql("select datname, blks_hit, blks_read from pg_stat_database").splitlines()
        usage = {}
        for name, hits, misses in (line.split("|") for line in lines):
            used = sum(count for (database, _), count in self.ticks.items() if database == name)
            usage[name] = Usage(time.monotonic(), used / os.sysconf("SC_CLK_TCK"), int(hits) + int(misses), int(misses))
        return usage


def measure(cluster: Cluster, subjects: list[Subject], options: Namespace) -> dict[str, Row]:
    """Has all dashboards open at the same time. Returns a row for each database."""
    seconds, warm_up = options.seconds, options.warm_up
    cluster.admin.sql("checkpoint")
    # The sessions that loaded the tables report their pages as they end.
    time.sleep(1)
    report_progress(f"measuring for {warm_up} + {seconds} s")
    meter = Meter(cluster)
    readings: dict[str, list[Usage]] = {}
    dashboards: dict[str, list[Dashboard]] = {}
    # Dashboards that start at the same moment make each other's first samples slow, and then sample less often.
    moments = [(n * STAGGER + at, n) for n in range(len(subjects)) for at in (0, warm_up, warm_up + seconds)]
    began = time.monotonic()
    for at, n in sorted(moments):
        meter.run_for(began + at - time.monotonic())
        subject, name = subjects[n], subjects[n].database.name
        readings.setdefault(name, []).append(meter.read_usage()[name])
        if name not in dashboards:
            arguments = subject.case.table.arguments
            dashboards[name] = [
                Dashboard(cluster, subject.database, subject.program, *arguments) for _ in range(options.dashboards)
            ]
    rows = {}
    for subject in subjects:
        case, name = subject.case, subject.database.name
        first = dashboards[name][0]
        verdict, interval = first.read_verdict(), first.read_interval()
        names_snapshot = "old snapshot" in first.ask_tmux("capture-pane", "-p").lower()
        for dashboard in dashboards[name]:
            dashboard.close()
        if not any(database == name for database, _ in meter.ticks):
            raise BrokenRun(f"{subject.program} has no backend in {name}: {verdict}")
        before, warm, after = readings[name]
        elapsed = after.at - warm.at
        rows[name] = {
            "case": case.name,
            "table": case.table.name,
            "rows": f"{case.rows:,}" + (f" + {case.dead:,} dead" if case.dead else ""),
            "indexes": subject.indexes,
            "program": str(subject.program),
            "% of a core": f"{100 * (after.cpu_seconds - warm.cpu_seconds) / elapsed:.2f}",
            "pages/s": f"{(after.pages - warm.pages) / elapsed:,.0f}",
            "of them read/s": f"{(after.misses - warm.misses) / elapsed:,.0f}",
            f"first {warm_up} s: CPU ms": f"{1000 * warm.cpu_seconds:,.0f}",
            f"first {warm_up} s: pages": f"{warm.pages - before.pages:,}",
            "sampled every": interval,
            "shown ready": Shown(verdict).ready or "—",
            "headline": headline(verdict) + (" (names the old snapshot)" if names_snapshot else ""),
        }
    report_progress(f"the load average was {os.getloadavg()[0]:.1f}")
    return rows


@contextmanager
def busy_processors(is_wanted: bool) -> Iterator[None]:
    """Keeps each processor busy with a loop."""
    count = (os.cpu_count() or 1) if is_wanted else 0
    loops = [subprocess.Popen([sys.executable, "-c", "while True: pass"]) for _ in range(count)]
    try:
        yield
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def run(options: Namespace) -> int:
    cases = [case for case in list_cases(options.jobs) if not options.only or case.name in options.only]
    with Cluster(SETTINGS) as cluster:
        slowest_first = sorted(cases, key=lambda case: (case.rows, case.table is OBAN), reverse=True)
        loaded = in_parallel(lambda case: create_subjects(cluster, case, options.program), slowest_first)
        subjects = sorted((s for group in loaded for s in group), key=lambda s: cases.index(s.case))
        with busy_processors(options.busy):
            own = measure(cluster, subjects, options)
        indexed = [] if options.own_indexes else add_advised_indexes(subjects)
        with busy_processors(options.busy):
            advised = measure(cluster, indexed, options) if indexed else {}
    rows = []
    for subject in subjects:
        name = subject.database.name
        rows += [own[name], advised[name]] if name in advised else [own[name] | {"indexes": subject.indexes}]
    report_progress("done")
    print_table(rows)
    return 0
