"""Plays one scenario on a server of its own."""

import json
import random
import shutil
import time
from dataclasses import asdict
from pathlib import Path

from .figures import find_untrue_figures
from .judge import GOAL, STANDS, Grade, Run
from .options import Options
from .processes import BrokenRun, Processes
from .scenario import Scenario
from .servers import Copy, Template
from .stage import Stage
from .statements import LATE_VIEWS, View

#: Seconds for which a latecomer watches a healthy workload.
GLANCE = 8


def play(scenario: Scenario, template: Template, pgwake: Path, options: Options) -> Run:
    run = Run(scenario)
    folder = options.record.resolve() / scenario.title if options.record else None
    if folder:
        folder.mkdir(parents=True, exist_ok=True)
    server = Copy(template)
    processes = Processes(server, pgwake)
    try:
        recording = folder / "recording.jsonl" if folder and options.dashboard else None
        day_seconds = options.day * 60 * random.Random(f"{options.seed} {scenario.title}").uniform(0.8, 1.2)
        stage = Stage(scenario.library, scenario.variant, processes, recording, day_seconds)
        try:
            observe(stage, run)
        except BrokenRun as error:
            run.error = str(error)
        finally:
            # Ending the stage is a fault of its own, so later statements don't count.
            run.timelines = {view: list(timeline) for view, timeline in run.timelines.items()}
            stage.end()
        if scenario.is_day or scenario.is_common_fault:
            run.waits = stage.read_waits()
        if scenario.library.has_ledger:
            ledger = stage.read_ledger()
            for view in (View.WATCHER, *LATE_VIEWS):
                run.untrue_figures += find_untrue_figures(run.timelines[view], ledger)
        if folder:
            write_timelines(run, folder / "timeline.jsonl")
            shutil.copytree(processes.folder, folder / "logs", dirs_exist_ok=True)
            shutil.copy(server.log, folder / "logs/server.log")
    finally:
        processes.kill_all()
        server.stop()
    return run


def observe(stage: Stage, run: Run) -> None:
    try:
        run.scenario.script(stage)
    finally:
        if stage.watcher:
            run.timelines = stage.watcher.timelines
        run.fault_at = stage.fault_at
        run.culprit = stage.culprit
        run.excuses = stage.excuses
    assert stage.watcher
    if run.scenario.is_day:
        return
    if run.scenario.truth:
        # An alarm that comes at the last moment still gets the time to stand.
        stage.wait(run.alarm_due_at + GOAL + STANDS - time.monotonic())
    else:
        stage.ensure_workers_keep_up(run.scenario.most_waiting)
    for view in LATE_VIEWS:
        stage.watcher.start_status(view)
    stage.watcher.check()
    for view in LATE_VIEWS:
        stage.wait_for_statement(view)
    if run.scenario.truth:
        for view in LATE_VIEWS:
            wait_for_latecomer(stage, run, view)
    else:
        stage.wait(GLANCE)
    stage.ensure_producer_lives()


def wait_for_latecomer(stage: Stage, run: Run, view: View) -> None:
    timeline = run.timelines[view]
    while run.named_at(view) is None:
        # A right answer that comes at the last moment still gets the time to stand.
        is_right = run.grade_statement(view, timeline[-1]) is Grade.RIGHT
        if time.monotonic() > timeline[0].at + GOAL + (STANDS + 1 if is_right else 0):
            return
        stage.wait(0.5)


def write_timelines(run: Run, file: Path) -> None:
    """One line for each statement. Times count from the watcher's first."""
    if not run.timelines[View.WATCHER]:
        return
    start = run.timelines[View.WATCHER][0].at
    with file.open("w") as output:
        for view, timeline in run.timelines.items():
            for said in timeline:
                line = {"view": view, "grade": run.grade_statement(view, said)} | asdict(said)
                line["at"] = round(said.at - start, 1)
                line["since_fault"] = None if run.fault_at is None else round(said.at - run.fault_at, 1)
                output.write(json.dumps(line, ensure_ascii=False) + "\n")
