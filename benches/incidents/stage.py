"""What a scenario can do: run workers, add jobs, open sessions, and mark the start of its fault."""

import itertools
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from math import inf
from pathlib import Path

from .copies import NO_TRIGGERS, copy_only_job
from .ledger import Ledger, Wait
from .libraries import Library
from .pooler import PORT, start_pooler
from .processes import APPLICATION, BrokenRun, Process, Processes
from .statements import View
from .variants import Variant
from .watcher import Watcher
from .workload import USUAL_JOBS, Job, Worker

WARM_UP = 15
#: More due jobs than this after a warm-up mean that the workers don't keep up.
MOST_WAITING = 15
SCRAPE_INTERVAL = 2
ORDINARY_WORKER = Worker()
#: Set by Ctrl-C, to end all runs.
interrupted = threading.Event()


@dataclass(frozen=True)
class Excuse:
    """Findings that the stage itself makes true for a time, on the monotonic clock."""

    findings: tuple[str, ...]
    start: float
    end: float


class Stage:
    def __init__(
        self,
        library: Library,
        variant: Variant,
        processes: Processes,
        recording: Path | None,
        day_seconds: float,
    ) -> None:
        self.library = library
        self.variant = variant
        self.day_seconds = day_seconds
        self.excuses: list[Excuse] = []
        #: The first thing that went wrong in the background.
        self.failure: BrokenRun | None = None
        self.processes = processes
        self.recording = recording
        self.sql = processes.sql
        self.workers: list[Process] = []
        #: Where workers connect, if not to the server itself.
        self.worker_port = PORT if variant.pooler else None
        self.watcher: Watcher | None = None
        self.fault_at: float | None = None
        #: Text that the right answer must contain, such as the pid that holds a lock.
        self.culprit = ""
        #: Jobs that arrive evenly spread over each second. Assign to it to change the traffic.
        self.traffic: Sequence[Job] = ()
        self.producer_lock = threading.Lock()
        self.ids = itertools.count(1)
        self.ended = threading.Event()
        self.threads: list[threading.Thread] = []
        self.producer = processes.start("producer", library.producer_command())

    def wait(self, seconds: float) -> None:
        if interrupted.wait(seconds):
            raise BrokenRun("interrupted")

    def wait_until(self, what: str, is_true: Callable[[], bool]) -> None:
        deadline = time.monotonic() + 60
        while not is_true():
            if time.monotonic() > deadline:
                raise BrokenRun(f"waited in vain until {what}")
            self.wait(0.2)

    def every(self, seconds: float, action: Callable[[], None]) -> None:
        """Repeats an action in the background, starting now."""

        def repeat() -> None:
            started = time.monotonic()
            for turn in itertools.count(1):
                try:
                    action()
                except BrokenRun as error:
                    self.failure = self.failure or error
                    return
                if self.ended.wait(started + turn * seconds - time.monotonic()):
                    return

        self.threads.append(threading.Thread(target=repeat))
        self.threads[-1].start()

    def add(self, job: Job, count: int = 1) -> None:
        with self.producer_lock:
            for _ in range(count):
                self.producer.send(self.library.producer_line(replace(job, id=next(self.ids))))

    def add_traffic(self) -> None:
        jobs = self.traffic
        for index, job in enumerate(jobs):
            self.ended.wait(1 / len(jobs) if index else 0)
            self.add(job)

    def ensure_started(self, process: Process) -> None:
        self.wait_until(
            f"{process.log.stem} has started",
            lambda: not process.is_alive or self.library.has_started(process.output),
        )
        if not process.is_alive:
            raise process.failure("didn't start")

    def launch_worker(self, worker: Worker) -> Process:
        variables = {"PGPORT": self.worker_port} if self.worker_port else {}
        process = self.processes.start("worker", self.library.worker_command(worker), variables=variables)
        self.workers.append(process)
        return process

    def start_worker(self, worker: Worker = ORDINARY_WORKER) -> Process:
        process = self.launch_worker(worker)
        self.ensure_started(process)
        return process

    def count_workers(self) -> int:
        return sum(worker.is_alive for worker in self.workers)

    def supervise(self, worker: Worker, seconds: float) -> None:
        """Looks at this interval, and starts a worker if there's none, as systemd or Kubernetes would."""

        def restart() -> None:
            if not self.count_workers():
                self.launch_worker(worker)

        self.every(seconds, restart)

    def excuse(self, findings: tuple[str, ...], seconds: float) -> None:
        self.excuses.append(Excuse(findings, time.monotonic(), time.monotonic() + seconds))

    def fill_table(self, jobs: int) -> None:
        # Slow jobs, so that draining them costs little.
        self.add(Job(ms=900))
        self.wait_until("the first job is there", lambda: self.count_jobs("true") == 1)
        copy_only_job(self.processes, self.library.table, jobs)

    def prepare_variant(self) -> None:
        if self.variant.true_findings:
            self.excuse(self.variant.true_findings, inf)
        if self.variant.pooler:
            self.wait_until("the pooler is ready", start_pooler(self.processes).exists)
        if self.variant.backlog:
            self.fill_table(self.variant.backlog)
            self.sql(f"analyze {self.library.table}")
        if self.variant.dead_rows:
            self.open_session("begin isolation level repeatable read; select 1")
            self.fill_table(self.variant.dead_rows)
            self.sql(NO_TRIGGERS, f"delete from {self.library.table}")

    def begin(self, worker: Worker = ORDINARY_WORKER, traffic: Sequence[Job] = USUAL_JOBS) -> Process:
        """Starts the first worker and the traffic."""
        self.ensure_started(self.producer)
        self.prepare_variant()
        process = self.start_worker(worker)
        self.traffic = traffic
        self.every(1, self.add_traffic)
        return process

    def watch(self, seconds: float, role: str | None = None) -> None:
        """Starts pgwake and lets it watch. From here on, every statement is judged."""
        self.watcher = Watcher(self.processes, self.library, role or self.variant.role, self.count_workers)
        if self.recording:
            self.watcher.record(self.recording)
        self.every(1, self.watcher.notice_exits)
        self.wait_for_statement(View.WATCHER)
        self.every(SCRAPE_INTERVAL, self.watcher.scrape)
        self.wait(seconds)

    def wait_for_statement(self, view: View) -> None:
        assert self.watcher
        timeline = self.watcher.timelines[view]
        self.wait_until(f"the {view} prints", lambda: bool(timeline))

    def warm_up(self, worker: Worker = ORDINARY_WORKER, traffic: Sequence[Job] = USUAL_JOBS) -> Process:
        """Shows pgwake how this queue normally behaves."""
        process = self.begin(worker, traffic)
        self.watch(WARM_UP + self.library.usual_wait)
        self.ensure_workers_keep_up(MOST_WAITING)
        return process

    def begin_fault(self) -> None:
        self.fault_at = time.monotonic()

    def open_session(self, statements: str) -> str:
        """Runs statements in a session that then stays open, and returns its pid."""
        session = self.processes.start("session", ["psql", "--set=ON_ERROR_STOP=1"], APPLICATION)
        session.send(f"select pg_backend_pid(); {statements};\n\\echo done")
        self.wait_until("a session is ready", lambda: "done\n" in session.output or not session.is_alive)
        if not session.is_alive:
            raise session.failure("failed")
        return session.output.split()[0]

    def count_jobs(self, condition: str) -> int:
        return int(self.sql(f"select count(*) from {self.library.table} where {condition}"))

    def ensure_producer_lives(self) -> None:
        if not self.producer.is_alive:
            raise self.producer.failure("has ended")
        if self.failure:
            raise self.failure

    def read_ledger(self) -> Ledger:
        return Ledger(self.processes.ledger, copies=max(0, self.variant.backlog - 1))

    def read_waits(self) -> list[Wait]:
        """On the monotonic clock. pgwake's own worker writes no ledger, so the rows give its jobs' last waits."""
        waits = self.read_ledger().waits()
        if not self.library.has_ledger:
            rows = self.sql(
                f"""select concat_ws(' ', extract(epoch from run_at),
                      extract(epoch from case when {self.library.waiting} then 'infinity' else started_at end))
                    from {self.library.table}"""
            )
            waits = [Wait(*map(float, row.split())) for row in rows.splitlines()]
        offset = time.monotonic() - time.time()
        return [Wait(wait.start + offset, wait.end + offset) for wait in waits]

    def ensure_workers_keep_up(self, most_waiting: int) -> None:
        self.ensure_producer_lives()
        if not self.count_workers():
            raise self.workers[-1].failure("has ended")
        if self.library.due:
            is_due = f"coalesce({self.library.due}, now()) <= now()"
            waiting = self.count_jobs(f"{self.library.waiting} and {is_due}")
        else:
            waiting = self.read_ledger().not_begun(time.time())
        most_waiting += int(len(self.traffic) * self.library.usual_wait)
        if self.variant.backlog:
            most_waiting += self.variant.backlog + MOST_WAITING
        if waiting > most_waiting:
            raise BrokenRun(f"{waiting} jobs wait in a workload that should be healthy")

    def end(self) -> None:
        self.ended.set()
        # A thread may be writing to a producer that a lock holds up.
        self.producer.kill()
        for thread in self.threads:
            thread.join()
