"""Counts the alarms of the common faults, beside those of an alert on the oldest job's age."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from statistics import median

from .day_report import by_hand, seconds
from .judge import LATE, Run
from .statements import Statement, View

#: The others begin to look once the alarm is due, so their times say nothing.
FROM_THE_START = (View.WATCHER, View.METRICS)


@dataclass
class Alarms:
    named: int = 0
    unnamed: int = 0
    missing: int = 0
    #: Seconds from each fault to its first alarm.
    times: list[float] = field(default_factory=list)

    def add(self, run: Run, timeline: Sequence[Statement], is_named: bool) -> None:
        """An alarm that has ended before its fault counts as missing."""
        assert run.fault_at is not None
        during = [said for said in timeline if said.at >= run.fault_at]
        if not during or not during[-1].is_alarm:
            self.missing += 1
            return
        if is_named:
            self.named += 1
        else:
            self.unnamed += 1
        self.times.append(next(said.at for said in during if said.is_alarm) - run.fault_at)

    def cells(self, is_timed: bool) -> list[str]:
        time = seconds(median(self.times) if self.times else None) if is_timed else ""
        return [str(self.named), str(self.unnamed), str(self.missing), time]


def alarm_rows(runs: Sequence[Run]) -> list[list[str]]:
    rows = [["common faults", "alarm with the cause", "alarm without it", "no alarm", "first alarm, median"]]
    for view in View:
        alarms = Alarms()
        for run in runs:
            alarms.add(run, run.timelines[view], is_named=run.named_at(view) is not None)
        rows.append([view, *alarms.cells(is_timed=view in FROM_THE_START)])
    baseline = Alarms()
    for run in runs:
        baseline.add(run, by_hand(run, LATE), is_named=False)
    rows.append(["by hand", *baseline.cells(is_timed=True)])
    return rows
