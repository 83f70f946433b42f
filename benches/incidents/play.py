"""Plays one scenario on a server of its own."""

import json
import shutil
import time
from dataclasses import asdict
from pathlib import Path

from judge import STANDS, Grade, Run
from options import Options
from processes import BrokenRun, Processes
from scenario import Scenario
from servers import Copy, Template
from stage import Stage


def play(scenario: Scenario, template: Template, pgwake: Path, options: Options) -> Run:
    run = Run(scenario)
    folder = options.record.resolve() / scenario.title if options.record else None
    if folder:
        folder.mkdir(parents=True, exist_ok=True)
    server = Copy(template)
    processes = Processes(server, pgwake)
    try:
        stage = Stage(scenario.library, processes, folder / "recording.jsonl" if folder else None)
        try:
            observe(stage, run, options.patience)
        except BrokenRun as error:
            run.error = str(error)
        finally:
            # Ending the stage is a fault of its own, so later headlines don't count.
            run.timeline = list(stage.watcher.timeline) if stage.watcher else []
            stage.end()
        if folder:
            write_timeline(run, folder / "timeline.jsonl")
            shutil.copytree(processes.folder, folder / "logs", dirs_exist_ok=True)
            shutil.copy(server.log, folder / "logs/server.log")
    finally:
        processes.kill_all()
        server.stop()
    return run


def observe(stage: Stage, run: Run, patience: float) -> None:
    run.scenario.script(stage)
    assert stage.watcher
    run.timeline, run.fault_at, run.culprit = stage.watcher.timeline, stage.fault_at, stage.culprit
    if run.scenario.truth:
        wait_for_answer(stage, run, patience)
        stage.ensure_producer_lives()
    else:
        stage.ensure_workers_keep_up(run.scenario.most_waiting)
    if not stage.watcher.status.is_alive:
        raise stage.watcher.status.failure("has ended")
    run.check = stage.watcher.check()


def wait_for_answer(stage: Stage, run: Run, patience: float) -> None:
    while run.named_at is None:
        # A right answer that comes at the last moment still gets the time to stand.
        is_right = run.grade_headline(run.timeline[-1]) is Grade.RIGHT
        if time.monotonic() > run.told_at + patience + (STANDS + 1 if is_right else 0):
            return
        stage.wait(0.5)


def write_timeline(run: Run, file: Path) -> None:
    """One line for each headline, and one for `check`. Times count from pgwake's first headline."""
    if not run.timeline:
        return
    start = run.timeline[0].at
    lines = [
        asdict(said)
        | {
            "at": round(said.at - start, 1),
            "since_fault": None if run.fault_at is None else round(said.at - run.fault_at, 1),
            "grade": run.grade_headline(said),
        }
        for said in run.timeline
    ]
    if run.check:
        at = round(run.check.started - start, 1)
        lines.append({"at": at, "check": run.check.text, "exit_code": run.check.exit_code})
    file.write_text("".join(json.dumps(line, ensure_ascii=False) + "\n" for line in lines))
