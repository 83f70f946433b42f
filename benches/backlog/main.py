"""The command line of the benchmarks."""

import argparse
import shutil
import signal
import sys
from pathlib import Path

from benches.incidents.install import build_pgwake
from benches.incidents.processes import BrokenRun

from . import busy, commands, cost, drain, finished, give_up


def program_path(text: str) -> Path:
    found = shutil.which(text)
    if not found:
        raise argparse.ArgumentTypeError(f"{text} isn't a program")
    return Path(found).absolute()


def positive(text: str) -> int:
    if int(text) <= 0:
        raise argparse.ArgumentTypeError("must be above 0")
    return int(text)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="run.sh backlog", description="Measures pgwake on large backlogs.")
    benchmarks = parser.add_subparsers(dest="benchmark", required=True)

    def add_command(name: str, about: str, names: list[str], jobs: int, seconds: int) -> argparse.ArgumentParser:
        """A benchmark doesn't get the options whose defaults are empty or 0."""
        command = benchmarks.add_parser(name, help=about, description=about)
        add = command.add_argument
        add("--program", type=program_path, action="append", metavar="PATH", help="repeatable (default: a new build)")
        if jobs:
            add("--jobs", type=positive, default=jobs, metavar="N", help=f"rows in the largest table (default: {jobs:,})")
        if names:
            add("--only", choices=names, action="append", help="repeatable (default: all)")
        if seconds:
            add("--seconds", type=positive, default=seconds, metavar="S", help=f"time to measure (default: {seconds})")
        return command

    libraries = [backlog.library.name for backlog in drain.BACKLOGS]
    add = add_command("drain", "Compare the dashboard with SQL while workers drain.", libraries, 400_000, 45).add_argument
    add("--side-by-side", action="store_true", help="run all libraries at the same time, on one server")
    add("--patience", type=positive, default=90, metavar="S", help="time to notice that workers stopped (default: 90)")
    add = add_command("cost", "Measure what an open dashboard costs the server.", cost.NAMES, 10_000_000, 60).add_argument
    add("--dashboards", type=positive, default=1, metavar="N", help="dashboards on each database (default: 1)")
    add("--warm-up", type=positive, default=15, metavar="S", help="time before the measurement (default: 15)")
    add("--busy", action="store_true", help="keep all processors busy meanwhile")
    add("--own-indexes", action="store_true", help="don't measure again with the indexes that doctor advises")
    add_command("give-up", "Time giving up a flood.", [flood.library.name for flood in give_up.FLOODS], 50_000, 0)
    add_command("finished", "Time a search, check and the first frame on finished jobs.", [], 1_000_000, 0)
    add_command("commands", "Time each command, near and far, on a small table and a large one.", [], 1_000_000, 0)
    add_command("busy", "Compare the dashboard's processor time with pg_activity's.", [], 0, 60)
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    if not shutil.which("tmux"):
        sys.exit("run.sh: this needs tmux, to open the dashboard")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    options.program = options.program or [build_pgwake()]
    benchmarks = {"drain": drain, "cost": cost, "give-up": give_up, "finished": finished, "commands": commands, "busy": busy}
    try:
        return int(benchmarks[options.benchmark].run(options))
    except BrokenRun as error:
        sys.exit(f"run.sh: {error}")
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
