"""How long does it take to give up a flood of jobs, and to bring it back?"""

import time
from argparse import Namespace
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from benches.incidents.processes import BrokenRun

from .drain import BACKLOGS, Drain, install
from .harness import Cluster, Database, Row, print_table

FLOODS = [backlog for backlog in BACKLOGS if backlog.library.name in ("pg-boss", "graphile-worker")]


@dataclass(frozen=True)
class Step:
    name: str
    words: tuple[str, ...]
    #: Whether the jobs wait afterwards.
    leaves_jobs: bool = False


STEPS = (
    Step("give up all", ("give-up", "--all")),
    Step("undo", ("undo",), leaves_jobs=True),
    Step("give up by piped ids", ("give-up", "-")),
)


def time_command(database: Database, command: list[str], ids: Path, state: str) -> float:
    began = time.monotonic()
    with ids.open() as piped:
        process = database.start("pgwake", command, variables={"XDG_STATE_HOME": state}, stdin=piped)
        if process.popen.wait() != 0:
            raise process.failure("failed")
    return time.monotonic() - began


def measure(drain: Drain, program: Path, jobs: int) -> Row:
    database, library = drain.database, drain.library
    drain.load(jobs)
    ids = database.folder / "ids"
    ids.write_text(database.sql(f"select id from {library.table}"))
    row = {"library": library.name, "program": str(program)}
    # pgwake writes its files only into a folder of its own user.
    with TemporaryDirectory() as state:
        for step in STEPS:
            files = [str(file) for file in Path(state).glob("pgwake/*.undo")] if step.leaves_jobs else []
            seconds = time_command(database, [str(program), "job", *step.words, *files, "--yes"], ids, state)
            ready = drain.count()[0]
            if ready != (jobs if step.leaves_jobs else 0):
                raise BrokenRun(f"{ready:,} jobs of {library.name} wait after: {step.name}")
            row[step.name] = f"{seconds:.1f} s"
    return row


def run(options: Namespace) -> int:
    rows = []
    for backlog in FLOODS:
        if options.only and backlog.library.name not in options.only:
            continue
        install(backlog.library)
        for program in options.program:
            with Cluster({"fsync": "on", "full_page_writes": "on"}) as cluster:
                rows.append(measure(Drain(backlog, cluster.create_database("flood")), program, options.jobs))
    print_table(rows)
    return 0
