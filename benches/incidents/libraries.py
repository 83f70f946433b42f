"""The queues: how to install each schema, add jobs and start a worker. Each has a folder in tests/libraries."""

import json
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path

from tests.libraries.install import PEERS, Command, Runtime, language_of

from .workload import Job, Worker

POLLER = Path(__file__).with_name("pgwake-poller.sql")


@dataclass(frozen=True, eq=False)
class Library:
    name: str
    table: str
    #: The library's default poll interval in seconds. No fault can be told sooner.
    poll: float
    runtime: Runtime | None = None
    #: Seconds after a worker's death until the database proves it, where it does.
    dead_after: float | None = None
    #: Seconds until a dead worker's job runs again, where it does.
    rescue_after: float | None = None
    #: Whether a job that hangs or has lost its worker fails for good before its alarm is due.
    ends_stuck_jobs: bool = False
    #: Whether a worker can be limited to some queues or types.
    has_queues: bool = True
    #: Whether finished jobs leave their run time in the database.
    keeps_past: bool = True
    #: Whether a job that failed leaves other rows than one that succeeded.
    records_failures: bool = True
    #: Whether a worker holds its job by a row lock alone.
    locks_rows: bool = False
    #: Whether a worker claims no job until all jobs of its last claim have ended.
    waits_for_batch: bool = False
    #: Whether its workers get wake-ups, so that a new job doesn't wait for the next poll.
    listens: bool = False
    #: Whether its workers always have a session. If not, a missing session doesn't show that they're gone.
    keeps_connection: bool = True
    #: The kinds of job that get a queue when the schema is created.
    kinds: tuple[str, ...] = ("mail", "invoice", "report")
    #: What pgwake needs to find the queue.
    options: tuple[str, ...] = ()
    #: For scenarios that use SQL: the column that says when a job is due.
    due: str = ""
    #: For scenarios that use SQL: the condition for a job that hasn't started.
    waiting: str = ""

    @property
    def has_ledger(self) -> bool:
        """Drivers note what happens to each job. pgwake's own worker has no driver."""
        return self.runtime is not None

    @property
    def usual_wait(self) -> float:
        return 0 if self.listens else self.poll

    def missing(self) -> str | None:
        assert self.runtime
        return self.runtime.missing()

    def install(self) -> None:
        assert self.runtime
        self.runtime.install()

    def driver_command(self, *words: str) -> Command:
        assert self.runtime
        return [*self.runtime.command(), *words]

    def install_command(self) -> Command:
        return self.driver_command("install", json.dumps({"kinds": self.kinds}))

    def worker_command(self, worker: Worker) -> Command:
        return self.driver_command("work", json.dumps(asdict(worker)))

    def producer_command(self) -> Command:
        return self.driver_command("produce")

    def producer_line(self, job: Job) -> str:
        return json.dumps(asdict(job))

    def has_started(self, output: str) -> bool:
        """Whether a worker or producer with this output is ready."""
        return "started\n" in output


class Pgwake(Library):
    def missing(self) -> str | None:
        return None

    def install(self) -> None:
        """The program under test is its own worker."""

    def install_command(self) -> Command:
        return ["pgwake", "migrate", "--scratch"]

    def worker_command(self, worker: Worker) -> Command:
        if worker.poll:
            return ["psql", f"--set=seconds={worker.poll}", f"--file={POLLER}"]
        command = ["pgwake", "work", "--queue", "jobs", "--concurrency", str(worker.concurrency)]
        command += [f"--type={kind}" for kind in worker.kinds if worker.names_kinds]
        command += [f"--name={worker.name}"] if worker.name else []
        command += [f"--fallback={worker.fallback}s"] if worker.fallback else []
        if worker.rescue:
            # The practice handler can't crash, so a command kills the worker that started it.
            script = """if grep -q '"crash": true'; then kill -KILL $PPID; fi"""
            return [*command, f"--lease={worker.rescue}s", "--handler=exec", "--", "sh", "-c", script]
        return [*command, "--handler=simulate"]

    def producer_command(self) -> Command:
        return ["psql", "-c", r"\echo started", "-f", "-"]

    def producer_line(self, job: Job) -> str:
        payload = json.dumps({"ms": job.ms, "fail": job.fail, "crash": job.crash})
        values = f"'{job.kind}', '{payload}', now() + interval '{job.delay} s'"
        if job.unannounced:
            return f"insert into pgwake.jobs (job_type, payload, run_at) values ({values});"
        return f"select pgwake.enqueue({values});"

    def has_started(self, output: str) -> bool:
        return bool(output)


def read_libraries() -> Iterator[Library]:
    for file in PEERS.glob("*/library.toml"):
        runtime = language_of(file.parent.name)(file.parent.name)
        for name, keys in runtime.settings.get("incidents", {}).items():
            # Only the driver of hand-written tables reads this.
            keys.pop("sql", None)
            lists = {key: tuple(value) for key, value in keys.items() if isinstance(value, list)}
            yield Library(name, runtime=runtime, **keys | lists)


PGWAKE = Pgwake(
    "pgwake",
    "pgwake.jobs",
    poll=30,
    listens=True,
    dead_after=15,
    rescue_after=120,
    options=("--queue", "jobs"),
    due="run_at",
    waiting="status = 'ready'",
)
LIBRARIES = (PGWAKE, *sorted(read_libraries(), key=lambda library: library.name))
NAMED = {library.name: library for library in LIBRARIES}
GRAPHILE = NAMED["graphile-worker"]
PG_BOSS = NAMED["pg-boss"]
PROCRASTINATE = NAMED["procrastinate"]
PGQUEUER = NAMED["pgqueuer"]

#: Their drivers know every field of a job and of a worker, so the special scenarios run on them.
IN_DEPTH = (PGWAKE, GRAPHILE, PG_BOSS, PROCRASTINATE, PGQUEUER)
#: Here a stuck job stays a fault until its alarm is due.
WITH_STUCK_JOBS = tuple(library for library in LIBRARIES if not library.ends_stuck_jobs)
#: These can run the jobs of one key one at a time.
WITH_KEYS = (GRAPHILE, PG_BOSS, PROCRASTINATE)
#: Libraries that pgwake knows, and that have no driver.
WITHOUT_DRIVER = ("Hangfire", "db-scheduler", "JobRunr", "Spring Modulith", "CAP")
