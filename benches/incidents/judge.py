"""Grades what pgwake said in a run against the scenario's truth."""

from dataclasses import dataclass, field
from enum import StrEnum
from itertools import groupby

from scenario import Scenario, is_among
from watcher import Check, Headline

#: A fault is named in time if that takes at most this many seconds after it can be told.
GOAL = 15
#: The right answer counts once it has stood for this many seconds.
STANDS = 4
#: A headline may lag behind the facts by this many seconds.
LAG = 3
#: A healthy workload is vague if a larger share of its headlines is "unknown".
MOST_UNKNOWN = 0.25
CHECK_LEVELS = {0: "ok", 1: "warning", 2: "critical", 3: "unknown"}


class Grade(StrEnum):
    RIGHT = "right"
    VAGUE = "vague"
    WRONG = "wrong"
    SILENT = "silent"
    #: The scenario didn't take place as written.
    BROKEN = "broken"


@dataclass
class Run:
    """What was observed. Times are on the monotonic clock."""

    scenario: Scenario
    timeline: list[Headline] = field(default_factory=list)
    fault_at: float | None = None
    culprit: str = ""
    check: Check | None = None
    error: str | None = None

    def grade_headline(self, said: Headline) -> Grade:
        truth = self.scenario.truth
        if truth is None or self.fault_at is None or said.at < self.fault_at:
            if said.is_alarm:
                return Grade.WRONG
            return Grade.RIGHT if said.level == "ok" else Grade.VAGUE
        if not said.is_alarm:
            return Grade.SILENT
        if is_among(said.name, truth.causes):
            return Grade.RIGHT if self.culprit in f"{said.headline} {said.detail}" else Grade.VAGUE
        # "recovering" only refers to an earlier headline, which has its own grade.
        if is_among(said.name, (*truth.symptoms, "recovering")):
            return Grade.VAGUE
        # Some faults make a library's worker exit.
        if said.name == "no-worker" and self.lacked_workers(said.at):
            return Grade.VAGUE
        return Grade.WRONG

    def lacked_workers(self, at: float) -> bool:
        return any(said.workers == 0 for said in self.timeline if at - LAG <= said.at <= at)

    @property
    def during_fault(self) -> list[Headline]:
        return [said for said in self.timeline if self.fault_at is not None and said.at >= self.fault_at]

    @property
    def named_at(self) -> float | None:
        """The start of the first right answer that stood."""
        for grade, headlines in groupby(self.during_fault, self.grade_headline):
            times = [said.at for said in headlines]
            if grade is Grade.RIGHT and times[-1] - times[0] >= STANDS:
                return times[0]
        return None

    @property
    def told_at(self) -> float:
        assert self.scenario.truth and self.fault_at is not None
        return self.fault_at + self.scenario.truth.told_after

    @property
    def delay(self) -> float | None:
        """Seconds from the moment when the fault can be told until it was named."""
        named_at = self.named_at
        return None if named_at is None else max(0.0, named_at - self.told_at)

    @property
    def grade(self) -> Grade:
        if self.error or not self.check:
            return Grade.BROKEN
        grades = [self.grade_headline(said) for said in self.timeline]
        if Grade.WRONG in grades:
            return Grade.WRONG
        if self.scenario.truth:
            if self.named_at is not None:
                return Grade.RIGHT
            return Grade.VAGUE if any(said.is_alarm for said in self.during_fault) else Grade.SILENT
        if self.check.exit_code in (1, 2):
            return Grade.WRONG
        is_unsure = self.check.exit_code != 0 or grades.count(Grade.VAGUE) > MOST_UNKNOWN * len(grades)
        return Grade.VAGUE if is_unsure else Grade.RIGHT

    @property
    def is_in_time(self) -> bool:
        return self.grade is Grade.RIGHT and round(self.delay or 0) <= GOAL

    @property
    def check_agrees(self) -> bool:
        """Whether `check` has the level of a headline from the same moment, and repeats its warning."""
        check = self.check
        if check is None:
            return False
        level = CHECK_LEVELS.get(check.exit_code)
        alike = [said for said in self.timeline if said.at >= check.started - LAG and said.level == level]
        return any(not said.is_alarm or said.headline in check.text for said in alike)
