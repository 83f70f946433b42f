"""Counts the false alarms of a healthy day, and times the alarm for the fault at its end."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import groupby, pairwise

from .healthy_day import true_findings
from .judge import Grade, Run
from .statements import Statement, View

DAY_VIEWS = (View.WATCHER, View.CHECK, View.METRICS)
#: The alert that people write by hand pages if the oldest due job has waited this many seconds.
BY_HAND = 300
#: Seconds within which a stoppage must be critical.
PAGES_WITHIN = 360


@dataclass(frozen=True)
class Tally:
    #: Stretches of false alarms.
    false_criticals: int
    false_warnings: int
    false_hints: int
    unknown_minutes: float
    #: Seconds from the fault to the first true finding, the first alarm, and the first critical one.
    named_after: float | None
    alarm_after: float | None
    page_after: float | None
    #: How often the level fell while the fault lasted.
    early_ends: int


def by_hand(run: Run, limit: float = BY_HAND) -> list[Statement]:
    """It goes by the true waits, and looks as often as the watcher."""
    timeline = []
    for said in run.timelines[View.WATCHER]:
        is_late = run.longest_wait(said.at, said.at) > limit
        timeline.append(replace(said, level="critical" if is_late else "ok", names=(), pending=()))
    return timeline


def rank(said: Statement) -> int:
    return {"critical": 2, "warning": 1}.get(said.level, 0)


def tally(run: Run, timeline: Sequence[Statement]) -> Tally:
    fault_at = run.fault_at or float("inf")
    before = [said for said in timeline if said.at < fault_at]
    during = timeline[len(before) :]
    false_ranks = []
    for grade, stretch in groupby(before, run.grade_while_healthy):
        if grade is Grade.WRONG:
            false_ranks.append(max(map(rank, stretch)))
    unknown = [after.at - said.at for said, after in pairwise(before) if said.level == "unknown"]
    true = set(true_findings(run.scenario.library.name))
    named = [said for said in during if true.intersection(said.names + said.pending)]
    return Tally(
        false_criticals=false_ranks.count(2),
        false_warnings=false_ranks.count(1),
        false_hints=sum(is_false for is_false, _ in groupby(before, run.is_false_hint)),
        unknown_minutes=sum(unknown) / 60,
        named_after=named[0].at - fault_at if named else None,
        alarm_after=next((said.at - fault_at for said in during if said.is_alarm), None),
        page_after=next((said.at - fault_at for said in during if said.level == "critical"), None),
        early_ends=sum(rank(after) < rank(said) for said, after in pairwise(during)),
    )


def misses_its_fault(run: Run) -> bool:
    true = set(true_findings(run.scenario.library.name))
    for view in DAY_VIEWS:
        for said in run.during_fault(view):
            if said.level == "critical" and not (said.names and true.issuperset(said.names)):
                return True
        counts = tally(run, run.timelines[view])
        if counts.early_ends or counts.page_after is None or counts.page_after > PAGES_WITHIN:
            return True
    return False


def seconds(value: float | None) -> str:
    return "never" if value is None else f"{value:.0f} s"


def day_rows(runs: Sequence[Run]) -> list[list[str]]:
    heads = ["false criticals", "false warnings", "false hints", "minutes unknown or waiting"]
    heads += ["named", "alarm", "critical", "early ends"]
    rows = [["healthy day, then a fault", "view", *heads]]
    for run in runs:
        name = f"{run.scenario.library.name}: {Grade.BROKEN if run.error else run.culprit}"
        timelines = {str(view): run.timelines[view] for view in DAY_VIEWS} | {"by hand": by_hand(run)}
        for view, timeline in timelines.items():
            counts = tally(run, timeline)
            false = map(str, (counts.false_criticals, counts.false_warnings, counts.false_hints))
            times = map(seconds, (counts.named_after, counts.alarm_after, counts.page_after))
            rows.append([name, view, *false, f"{counts.unknown_minutes:.1f}", *times, str(counts.early_ends)])
            name = ""
    return rows
