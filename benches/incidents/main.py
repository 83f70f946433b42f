"""Runs the chosen scenarios side by side, and prints the scorecard."""

import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from importlib import import_module
from pathlib import Path

from .install import build_pgwake
from .judge import Run
from .libraries import LIBRARIES, WITHOUT_DRIVER, Library
from .options import Options, parse_options
from .play import play
from .pooler import PGBOUNCER
from .processes import BrokenRun
from .report import Scorecard, describe_grades, describe_run, describe_truth
from .scenario import SCENARIOS, Scenario
from .servers import SETTINGS, Template
from .stage import interrupted

SCENARIO_MODULES = (
    "healthy_day",
    "healthy_workloads",
    "job_faults",
    "worker_faults",
    "leader_faults",
    "database_faults",
    "wake_up_faults",
    "varied_scenarios",
)
#: Seconds between the starts of two runs. Starting costs more processor time than running.
START_GAP = 1.2


def choose_scenarios(patterns: list[str]) -> list[Scenario]:
    for module in SCENARIO_MODULES:
        import_module(f".{module}", __package__)
    for pattern in patterns:
        if not any(scenario.matches(pattern) for scenario in SCENARIOS):
            sys.exit(f"run.sh: --only {pattern} matches nothing; --list shows the scenarios")
    return [scenario for scenario in SCENARIOS if not patterns or any(map(scenario.matches, patterns))]


def find_missing(scenarios: list[Scenario]) -> dict[str, str]:
    """Why a library or a variant can't run on this machine, by its name."""
    missing = {}
    for library in dict.fromkeys(scenario.library for scenario in scenarios):
        if reason := library.missing():
            missing[library.name] = reason
    for scenario in scenarios:
        if scenario.variant.pooler and not PGBOUNCER:
            missing[scenario.variant.name] = "run: apt-get install pgbouncer"
    return missing


def play_all(scenarios: list[Scenario], pgwake: Path, options: Options) -> list[Run]:
    templates: dict[Library, Template] = {}
    start_lock = threading.Lock()

    def play_one(scenario: Scenario) -> Run:
        with start_lock:
            if interrupted.wait(START_GAP):
                return Run(scenario, error="interrupted")
        run = play(scenario, templates[scenario.library], pgwake, options)
        if not interrupted.is_set():
            sys.stderr.write(f"{scenario.title}: {describe_grades(run)} (load {os.getloadavg()[0]:.1f})\n")
        return run

    with ExitStack() as cleanup:
        for library in LIBRARIES:
            if any(scenario.library is library for scenario in scenarios):
                library.install()
                templates[library] = Template(library, SETTINGS)
                cleanup.callback(templates[library].stop)
                templates[library].install(pgwake)
        days = sum(scenario.is_day for scenario in scenarios)
        pool = cleanup.enter_context(ThreadPoolExecutor(options.jobs + days))
        # After Ctrl-C or an error, this ends the runs before the pool waits for them.
        cleanup.callback(interrupted.set)
        return list(pool.map(play_one, scenarios))


def main() -> int:
    options = parse_options()
    scenarios = choose_scenarios(options.only)
    if options.list_runs:
        for scenario in scenarios:
            print(scenario.title, *describe_truth(scenario), sep="\n")
        return 0
    not_run = find_missing(scenarios)
    scenarios = [each for each in scenarios if not {each.library.name, each.variant.name} & not_run.keys()]
    if not scenarios:
        sys.exit("run.sh: " + "; ".join(f"{name} can't run here ({why})" for name, why in not_run.items()))
    if not options.only:
        not_run[", ".join(WITHOUT_DRIVER)] = "no driver"
    pgwake = (options.pgwake or build_pgwake()).resolve()
    started = time.monotonic()
    runs = play_all(scenarios, pgwake, options)
    for run in runs:
        if options.markdown != "-" and not run.is_flawless:
            print(describe_run(run))
    scorecard = Scorecard(runs, not_run)
    print(scorecard.markdown(), end="")
    if options.markdown and options.markdown != "-":
        Path(options.markdown).write_text(scorecard.markdown())
    print(f"took {time.monotonic() - started:.0f} s", file=sys.stderr)
    return 0 if scorecard.meets_goals else 1


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main())
    except BrokenRun as error:
        sys.exit(f"run.sh: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
