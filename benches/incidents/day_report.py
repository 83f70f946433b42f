"""Counts alarms, flapping and the minutes of UNKNOWN in a healthy day."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise

from judge import Grade, Run
from statements import View

#: A level flaps if it's back within this many seconds. For `check`, that's the next run but one.
FLAPS_WITHIN = 130
DAY_VIEWS = (View.WATCHER, View.CHECK, View.METRICS)


@dataclass(frozen=True)
class Tally:
    #: Stretches of false alarms.
    alarms: int
    #: How often a level other than OK came back soon after it had ended.
    flaps: int
    unknown_minutes: float
    minutes: float


def tally(run: Run, view: View) -> Tally:
    timeline = run.timelines[view]
    alarms = 0
    for grade, _ in groupby(timeline, lambda said: run.grade_statement(view, said)):
        if grade is Grade.WRONG:
            alarms += 1
    flaps = 0
    unknown_seconds = 0.0
    last_seen: dict[str, float] = {}
    for said, following in pairwise(timeline):
        last_seen[said.level] = said.at
        if said.level == "unknown":
            unknown_seconds += following.at - said.at
        if following.level in (said.level, "ok", "pending") or following.level not in last_seen:
            continue
        if following.at - last_seen[following.level] <= FLAPS_WITHIN:
            flaps += 1
    minutes = (timeline[-1].at - timeline[0].at) / 60 if timeline else 0
    return Tally(alarms, flaps, unknown_seconds / 60, minutes)


def day_rows(runs: Sequence[Run]) -> list[list[str]]:
    rows = [["healthy day", "minutes", *DAY_VIEWS]]
    for run in runs:
        minutes = f"{tally(run, View.WATCHER).minutes:.0f}"
        row = [run.scenario.library.name, f"{minutes}, {Grade.BROKEN}" if run.error else minutes]
        for view in DAY_VIEWS:
            counts = tally(run, view)
            row.append(f"{counts.alarms} / {counts.flaps} / {counts.unknown_minutes:.1f}")
        rows.append(row)
    return rows
