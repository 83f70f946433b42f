"""The options of run.sh."""

import argparse
import os
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Options:
    pgwake: Path | None
    only: list[str]
    jobs: int
    patience: float
    markdown: str | None
    record: Path | None
    list_runs: bool


def parse_options() -> Options:
    parser = argparse.ArgumentParser(
        prog="run.sh", description="Scores what pgwake says about healthy and broken queues."
    )
    add = parser.add_argument
    add("--pgwake", type=Path, metavar="FILE", help="score this binary, instead of building one")
    add(
        "--only",
        action="append",
        default=[],
        metavar="WHAT",
        help="a scenario, a library, SCENARIO/LIBRARY, 'healthy' or 'faults'; may contain *; repeatable",
    )
    add("--jobs", type=int, default=24, metavar="N", help="runs side by side [24]")
    add(
        "--patience",
        type=float,
        default=25,
        metavar="SECONDS",
        help="how long to wait for the right answer once a fault can be told [25]",
    )
    add("--markdown", metavar="FILE", help="write the table for a results page; - is standard output")
    add("--record", type=Path, metavar="DIR", help="keep each run's timeline, recording and logs here")
    add("--list", action="store_true", dest="list_runs", help="print the scenarios and their truths")
    options = Options(**vars(parser.parse_args()))
    if options.jobs < 1:
        parser.error("--jobs starts at 1")
    if not options.patience >= 15:
        parser.error("--patience starts at 15, the goal")
    if options.pgwake and not (options.pgwake.is_file() and os.access(options.pgwake, os.X_OK)):
        parser.error(f"--pgwake: {options.pgwake} isn't a program")
    if options.markdown and not Path(options.markdown).parent.is_dir():
        parser.error(f"--markdown: the folder of {options.markdown} doesn't exist")
    if options.record and options.record.exists() and not options.record.is_dir():
        parser.error(f"--record: {options.record} isn't a folder")
    return options
