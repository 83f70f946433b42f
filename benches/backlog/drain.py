"""Real workers slowly drain a large backlog. Does the dashboard agree with SQL, and notice when they stop?"""

import re
import time
from argparse import Namespace
from dataclasses import dataclass, field

from benches.incidents.copies import NO_TRIGGERS, copy_only_job
from benches.incidents.libraries import GRAPHILE, NAMED, PG_BOSS, PROCRASTINATE, Library
from benches.incidents.processes import APPLICATION, BrokenRun, Process
from benches.incidents.workload import Job, Worker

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
from .verdict import Shown, Truth, format_duration

LATE = "now() - interval '30 minutes'"
SAYS_STOPPED = re.compile("no worker|no job starts|take no job")


@dataclass(frozen=True)
class Backlog:
    """How to fill one library's table, and how to drain it at about 25 jobs a second."""

    library: Library
    #: The columns that say when a job was added or is due, with their new values.
    times: dict[str, str]
    #: Statements that do what the library's triggers would have done.
    afterwards: tuple[str, ...] = ()
    #: A query for the time at which the oldest waiting job became due, if the job's row doesn't have it.
    oldest: str = ""
    job: Job = field(default_factory=lambda: Job(ms=150))
    worker: Worker = field(default_factory=lambda: Worker(kinds=("mail",)))
    processes: int = 1


BACKLOGS = (
    # A worker of pg-boss claims once a second, so it needs batches.
    Backlog(
        PG_BOSS,
        {"created_on": LATE, "start_after": LATE},
        job=Job(ms=900),
        worker=Worker(kinds=("mail",), concurrency=25, batches=True),
    ),
    Backlog(GRAPHILE, {"created_at": LATE, "updated_at": LATE, "run_at": LATE}),
    # A job that is due at once has no `scheduled_at`. Only its event has a time.
    Backlog(
        PROCRASTINATE,
        {},
        afterwards=(
            "delete from procrastinate_events",
            f"insert into procrastinate_events (job_id, type, at) select id, 'deferred', {LATE} from procrastinate_jobs",
        ),
        oldest="""select at from procrastinate_events where type = 'deferred'
                  and job_id = (select min(id) from procrastinate_jobs where status = 'todo')""",
    ),
    Backlog(
        NAMED["laravel"],
        dict.fromkeys(("created_at", "available_at"), f"extract(epoch from {LATE})"),
        worker=Worker(kinds=("mail",), concurrency=1),
        processes=4,
    ),
)


def install(library: Library) -> None:
    if reason := library.missing():
        raise BrokenRun(f"{library.name} can't run here: {reason}")
    library.install()


def wait_for_start(process: Process, library: Library) -> None:
    deadline = time.monotonic() + 60
    while not library.has_started(process.output):
        if not process.is_alive or time.monotonic() > deadline:
            raise process.failure(f"of {library.name} didn't start")
        time.sleep(0.1)


class Drain:
    """One library's database, workers and dashboards."""

    def __init__(self, backlog: Backlog, database: Database) -> None:
        self.backlog = backlog
        self.library = backlog.library
        self.database = database
        self.workers: list[Process] = []
        self.dashboards: list[Dashboard] = []

    def load(self, jobs: int) -> None:
        library, database, table = self.library, self.database, self.library.table
        database.run("install", library.install_command())
        producer = database.start("producer", library.producer_command())
        producer.send(library.producer_line(self.backlog.job))
        deadline = time.monotonic() + 60
        while database.sql(f"select count(*) from {table}") == "0":
            if not producer.is_alive or time.monotonic() > deadline:
                raise producer.failure(f"of {library.name} added no job")
            time.sleep(0.2)
        producer.kill()
        times = [f"update {table} set {column} = {value}" for column, value in self.backlog.times.items()]
        database.sql(NO_TRIGGERS, *times)
        copy_only_job(database, table, jobs)
        database.sql(NO_TRIGGERS, *self.backlog.afterwards)
        # A session reports its inserts when it ends. They would count twice if that came after the analysis.
        database.sql("vacuum analyze")
        report_progress(f"{library.name} has {jobs:,} jobs")

    def start_workers(self) -> None:
        command = self.library.worker_command(self.backlog.worker)
        self.workers = [self.database.start("worker", command) for _ in range(self.backlog.processes)]
        for worker in self.workers:
            wait_for_start(worker, self.library)

    def count(self) -> tuple[int, float, float]:
        """The number of ready jobs, the age of the oldest, and the server's time."""
        library = self.library
        oldest = f"({self.backlog.oldest})" if self.backlog.oldest else f"min({library.due})"
        ready, age, now = self.database.sql(
            f"""select count(*), coalesce(extract(epoch from now() - {oldest}), 0), extract(epoch from now())
                from {library.table} where {library.waiting}"""
        ).split("|")
        return int(ready), float(age), float(now)

    def compare(self, earlier: tuple[int, float, float]) -> list[Row]:
        verdicts = [dashboard.read_verdict() for dashboard in self.dashboards]
        ready, age, now = self.count()
        truth = Truth(ready, age, growth=(ready - earlier[0]) / (now - earlier[2]))
        for worker in self.workers:
            if not worker.is_alive or truth.growth >= 0:
                raise worker.failure(f"of {self.library.name} doesn't drain the backlog")
        if ready == 0:
            raise BrokenRun(f"{self.library.name} has run out of jobs. Raise --jobs")
        rows = []
        for dashboard, verdict in zip(self.dashboards, verdicts, strict=True):
            report_progress(f"{self.library.name}, {dashboard.program}: {verdict}")
            shown = Shown(verdict)
            differences = shown.differences(truth)
            rows.append(
                {
                    "library": self.library.name,
                    "program": str(dashboard.program),
                    "SQL ready": f"{truth.ready:,}",
                    "shown ready": shown.ready or "—",
                    "SQL age": format_duration(truth.age),
                    "shown age": shown.age or "—",
                    "SQL net rate": f"{truth.growth:+.1f}/s",
                    "shown in rate": shown.arrived or "—",
                    "shown done rate": shown.done or "—",
                    "SQL forecast": format_duration(truth.forecast) if truth.forecast else "—",
                    "shown forecast": shown.forecast or "—",
                    "headline": headline(verdict),
                    "agrees": f"no: {', '.join(differences)}" if differences else "yes",
                }
            )
        return rows

    def stop_workers(self) -> None:
        for worker in self.workers:
            worker.stop()


@dataclass
class Reaction:
    """What one dashboard says after its workers have stopped."""

    library: str
    dashboard: Dashboard
    #: Seconds since which the verdict has said neither that the queue is healthy nor that it catches up.
    not_fine: float | None = None
    named: float | None = None
    verdict: str = ""

    def update(self, seconds: float) -> None:
        self.verdict = self.dashboard.read_verdict()
        if "healthy" in headline(self.verdict) or Shown(self.verdict).direction == "shrinks":
            self.not_fine = None
        elif self.not_fine is None:
            self.not_fine = seconds
        if SAYS_STOPPED.search(headline(self.verdict)):
            self.named = seconds

    def row(self, patience: int) -> Row:
        def after(seconds: float | None) -> str:
            return f"not in {patience} s" if seconds is None else f"{seconds:.0f} s"

        return {
            "library": self.library,
            "program": str(self.dashboard.program),
            "not catching up after": after(self.not_fine),
            "names the stop after": after(self.named),
            "verdict": self.verdict,
        }


def watch_stop(drain: Drain, patience: int) -> list[Row]:
    drain.stop_workers()
    stopped = time.monotonic()
    reactions = [Reaction(drain.library.name, dashboard) for dashboard in drain.dashboards]
    while time.monotonic() - stopped < patience and (pending := [r for r in reactions if r.named is None]):
        for reaction in pending:
            reaction.update(time.monotonic() - stopped)
        time.sleep(0.5)
    return [reaction.row(patience) for reaction in reactions]


def measure(backlogs: list[Backlog], options: Namespace) -> tuple[list[Row], list[Row]]:
    with Cluster({"shared_buffers": "1GB"}) as cluster:
        # Graphile Worker turns on row security. With a role that may bypass it, pgwake asks whom to trust.
        cluster.admin.sql(f"alter role {WATCHER} bypassrls")
        trust = f"--trust={APPLICATION}"
        drains = [Drain(backlog, cluster.create_database(backlog.library.name)) for backlog in backlogs]
        in_parallel(lambda drain: drain.load(options.jobs), drains)
        in_parallel(Drain.start_workers, drains, len(drains))
        for drain in drains:
            drain.dashboards = [Dashboard(cluster, drain.database, program, trust) for program in options.program]
        report_progress(f"watching for {options.seconds} s")
        time.sleep(options.seconds / 3)
        counts = [drain.count() for drain in drains]
        time.sleep(options.seconds * 2 / 3)
        figures = [row for drain, earlier in zip(drains, counts, strict=True) for row in drain.compare(earlier)]
        report_progress(f"stopping the workers, and watching for up to {options.patience} s")
        stops = in_parallel(lambda drain: watch_stop(drain, options.patience), drains, len(drains))
        return figures, [row for rows in stops for row in rows]


def run(options: Namespace) -> int:
    backlogs = [backlog for backlog in BACKLOGS if not options.only or backlog.library.name in options.only]
    for backlog in backlogs:
        install(backlog.library)
    groups = [backlogs] if options.side_by_side else [[backlog] for backlog in backlogs]
    results = [measure(group, options) for group in groups]
    report_progress("done")
    print_table([row for figures, _ in results for row in figures])
    print_table([row for _, stops in results for row in stops])
    return 0
