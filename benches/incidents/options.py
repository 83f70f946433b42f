"""The options of run.sh."""

import argparse
import os
from dataclasses import dataclass
from pathlib import Path

#: With seven, some workers fall behind for lack of a processor.
JOBS_PER_CORE = 4


@dataclass(frozen=True)
class Options:
    pgwake: Path | None
    only: list[str]
    jobs: int
    day: float
    seed: int
    markdown: str | None
    record: Path | None
    dashboard: bool
    list_runs: bool


def parse_options() -> Options:
    parser = argparse.ArgumentParser(
        prog="run.sh incidents", description="Scores what pgwake says about healthy and broken queues."
    )
    jobs = JOBS_PER_CORE * (os.cpu_count() or 1)
    add = parser.add_argument
    add("--pgwake", type=Path, metavar="FILE", help="score this binary, instead of building one")
    add(
        "--only",
        action="append",
        default=[],
        metavar="WHAT",
        help="a scenario, a library, SCENARIO/LIBRARY, 'healthy', 'faults' or 'common'; may contain *; repeatable",
    )
    add(
        "--jobs",
        type=int,
        default=jobs,
        metavar="N",
        help=f"runs side by side, beside the healthy day [{jobs}]",
    )
    add("--day", type=float, default=30, metavar="MINUTES", help="how long the healthy day lasts, on average [30]")
    add("--seed", type=int, default=1, metavar="N", help="draws when each healthy day ends in its fault [1]")
    add("--markdown", metavar="FILE", help="write the table for a results page; - is standard output")
    add("--record", type=Path, metavar="DIR", help="keep each run's timeline and logs here")
    add("--dashboard", action="store_true", help="with --record, also record a dashboard for `pgwake replay`")
    add("--list", action="store_true", dest="list_runs", help="print the scenarios and their truths")
    options = Options(**vars(parser.parse_args()))
    if options.jobs < 1:
        parser.error("--jobs starts at 1")
    if not 1 <= options.day <= 24 * 60:
        parser.error("--day is 1 to 1440 minutes")
    if options.dashboard and not options.record:
        parser.error("--dashboard needs --record")
    if options.pgwake and not (options.pgwake.is_file() and os.access(options.pgwake, os.X_OK)):
        parser.error(f"--pgwake: {options.pgwake} isn't a program")
    if options.markdown and not Path(options.markdown).parent.is_dir():
        parser.error(f"--markdown: the folder of {options.markdown} doesn't exist")
    if options.record and options.record.exists() and not options.record.is_dir():
        parser.error(f"--record: {options.record} isn't a folder")
    return options
