"""The five queues: how to install each schema, add jobs and start a worker."""

import json
from dataclasses import asdict, dataclass
from pathlib import Path

from install import PEERS_HOME
from workload import Job, Worker

DRIVERS = Path(__file__).resolve().parent / "drivers"
#: `pgwake` and `psql` in a command stand for the programs that the run uses.
Command = list[str]


@dataclass(frozen=True)
class Library:
    """A library with a driver in drivers/."""

    name: str
    table: str
    #: The column that says when a job is due.
    due: str
    #: The condition for a job that hasn't started.
    waiting: str
    #: Seconds without a heartbeat after which the library takes a worker for dead, if it records workers.
    dead_after: int | None = None
    driver: str = ""

    def driver_command(self, *words: str) -> Command:
        home = PEERS_HOME / self.name
        runtime = "node_modules/.bin/node" if self.driver.endswith(".mjs") else "venv/bin/python"
        return [str(home / runtime), str(DRIVERS / self.driver), str(home), *words]

    def install_command(self) -> Command:
        return self.driver_command("install")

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
    def install_command(self) -> Command:
        return ["pgwake", "migrate", "--scratch"]

    def worker_command(self, worker: Worker) -> Command:
        if worker.poll:
            return ["psql", f"--set=seconds={worker.poll}", f"--file={DRIVERS}/pgwake-poller.sql"]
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


PGWAKE = Pgwake("pgwake", "pgwake.jobs", due="run_at", waiting="status = 'ready'", dead_after=15)
GRAPHILE = Library(
    "graphile-worker",
    "graphile_worker._private_jobs",
    due="run_at",
    waiting="is_available",
    driver="graphile-worker.mjs",
)
# The driver's heartbeat interval is 5 s, and pg-boss allows three missed heartbeats.
PG_BOSS = Library(
    "pg-boss",
    "pgboss.job",
    due="start_after",
    waiting="state < 'active'",
    dead_after=15,
    driver="pg-boss.mjs",
)
PROCRASTINATE = Library(
    "procrastinate",
    "procrastinate_jobs",
    due="scheduled_at",
    waiting="status = 'todo'",
    dead_after=30,
    driver="procrastinate_driver.py",
)
PGQUEUER = Library(
    "pgqueuer", "pgqueuer", due="execute_after", waiting="status = 'queued'", driver="pgqueuer_driver.py"
)

LIBRARIES = (PGWAKE, GRAPHILE, PG_BOSS, PROCRASTINATE, PGQUEUER)
#: These can run the jobs of one key one at a time.
WITH_KEYS = (GRAPHILE, PG_BOSS, PROCRASTINATE)
