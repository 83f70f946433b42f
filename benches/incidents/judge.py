"""Grades what pgwake said in a run against the scenario's truth."""

from dataclasses import dataclass, field
from enum import StrEnum
from itertools import groupby

from .figures import UntrueFigure
from .ledger import Wait
from .scenario import Scenario, is_among
from .stage import Excuse
from .statements import LATE_VIEWS, Statement, View

#: "Healthy" may last this many seconds after a fault can be told, and an alarm may come as long after it's due.
GOAL = 15
#: The right answer counts once it has stood for this many seconds.
STANDS = 4
#: From then on, it must be this share of the statements.
STAYS = 0.75
#: A statement may lag behind the facts by this many seconds.
LAG = 3
#: A healthy workload is vague if a larger share of its statements is "unknown", or a false hint.
MOST_UNKNOWN = 0.25
#: pgwake's default limit for a wait, in seconds. Its alert ends within the same time.
LATE = 60
#: From a wait of this many seconds, a hint has a reason.
WAITS = 5


class Grade(StrEnum):
    RIGHT = "right"
    #: It named the cause, but only as pending. That alerts nobody.
    HINT = "hint"
    VAGUE = "vague"
    SILENT = "silent"
    WRONG = "wrong"
    FALSE_GREEN = "false green"
    #: The scenario doesn't use this view.
    NOT_ASKED = "not asked"
    #: The scenario didn't take place as written.
    BROKEN = "broken"


@dataclass
class Run:
    """What was observed. Times are on the monotonic clock."""

    scenario: Scenario
    timelines: dict[View, list[Statement]] = field(default_factory=lambda: {view: [] for view in View})
    fault_at: float | None = None
    culprit: str = ""
    excuses: list[Excuse] = field(default_factory=list)
    #: Only a healthy day and the common faults have them.
    waits: list[Wait] = field(default_factory=list)
    untrue_figures: list[UntrueFigure] = field(default_factory=list)
    error: str | None = None

    @property
    def told_at(self) -> float:
        assert self.fault_at is not None
        return self.fault_at + self.scenario.told_after

    @property
    def alarm_due_at(self) -> float:
        """A fault that has been plain for as long as a job may wait is no passing deploy."""
        assert self.fault_at is not None and self.scenario.truth
        return max(self.told_at + LATE, self.fault_at + self.scenario.truth.no_alarm_for)

    def is_excused(self, said: Statement, name: str | None) -> bool:
        """Whether the stage itself made this finding true. Without a name, any finding will do."""
        for excuse in self.excuses:
            if excuse.start <= said.at <= excuse.end and (name is None or is_among(name, excuse.findings)):
                return True
        return False

    def lacked_workers(self, at: float) -> bool:
        return any(said.workers == 0 for said in self.timelines[View.WATCHER] if at - LAG <= said.at <= at)

    def longest_wait(self, start: float, end: float) -> float:
        """The highest age that a waiting job really had between two moments."""
        return max((min(wait.end, end) - wait.start for wait in self.waits if wait.end >= start), default=0)

    def had_late_job(self, at: float) -> bool:
        return self.longest_wait(at - LATE, at + LAG) > LATE

    def always_hinted(self, view: View) -> set[str]:
        """The findings that were pending throughout the healthy time. Such a hint says nothing."""
        healthy = [said for said in self.timelines[view] if self.fault_at is None or said.at < self.fault_at]
        if len(healthy) < 2:
            return set()
        return set(healthy[0].pending).intersection(*(said.pending for said in healthy))

    def is_false_hint(self, said: Statement) -> bool:
        if said.is_alarm or self.lacked_workers(said.at) or self.longest_wait(said.at - LAG, said.at + LAG) > WAITS:
            return False
        return any(not self.is_excused(said, name) for name in said.pending)

    def grade_while_healthy(self, said: Statement) -> Grade:
        if not said.is_alarm:
            return Grade.VAGUE if said.level == "unknown" or self.is_false_hint(said) else Grade.RIGHT
        if self.scenario.is_day and said.level == "warning" and self.had_late_job(said.at):
            return Grade.RIGHT
        names: tuple[str | None, ...] = said.names or (None,)
        return Grade.RIGHT if all(self.is_excused(said, name) for name in names) else Grade.WRONG

    def is_true_symptom(self, said: Statement, name: str) -> bool:
        assert self.scenario.truth
        # "recovering" only refers to an earlier headline, which has its own grade.
        if is_among(name, (*self.scenario.truth.symptoms, "recovering")) or self.is_excused(said, name):
            return True
        # Some faults make a library's worker exit.
        return name == "no-worker" and self.lacked_workers(said.at)

    def grade_statement(self, view: View, said: Statement) -> Grade:
        truth = self.scenario.truth
        if self.scenario.is_day and self.fault_at is not None and said.at >= self.fault_at:
            return Grade.RIGHT if said.level == "critical" else Grade.SILENT
        if truth is None or self.fault_at is None or said.at < self.fault_at:
            return self.grade_while_healthy(said)
        if said.pending and not said.is_alarm:
            hinted = {name for name in said.pending if is_among(name, truth.causes)}
            are_true = [name in hinted or self.is_true_symptom(said, name) for name in said.pending]
            names_culprit = view is View.METRICS or self.culprit in said.text
            if hinted - self.always_hinted(view) and all(are_true) and names_culprit:
                return Grade.HINT
            if any(are_true):
                return Grade.VAGUE
        if said.level == "ok" and said.at > self.told_at + GOAL:
            return Grade.FALSE_GREEN
        if not said.is_alarm:
            return Grade.SILENT
        causes = [name for name in said.names if is_among(name, truth.causes)]
        for name in said.names:
            if name not in causes and not self.is_true_symptom(said, name):
                return Grade.WRONG
        if causes and (view is View.METRICS or self.culprit in said.text):
            return Grade.RIGHT
        return Grade.VAGUE

    def during_fault(self, view: View) -> list[Statement]:
        return [
            said for said in self.timelines[view] if self.fault_at is not None and said.at >= self.fault_at
        ]

    def named_at(self, view: View, grades: tuple[Grade, ...] = (Grade.RIGHT,)) -> float | None:
        """The start of the first right alarm that stood, and mostly stayed to the end. `grades` may add hints."""
        if self.scenario.is_day:
            return None
        is_named = {said.at: self.grade_statement(view, said) in grades for said in self.during_fault(view)}
        # `check` answers only once, so its answer can't stand for longer.
        stands = 0 if view is View.CHECK else STANDS
        for names_cause, stretch in groupby(is_named, is_named.get):
            times = list(stretch)
            later = [is_named[at] for at in is_named if at >= times[0]]
            if names_cause and times[-1] - times[0] >= stands and sum(later) >= STAYS * len(later):
                return times[0]
        return None

    def delay(self, view: View) -> float | None:
        """Seconds until an alarm named the cause, from when that was due, or from the view's arrival."""
        named_at = self.named_at(view)
        if named_at is None:
            return None
        return max(0.0, named_at - max(self.alarm_due_at, self.timelines[view][0].at))

    def said_untruth(self, view: View) -> bool:
        return any(self.grade_statement(view, said) is Grade.WRONG for said in self.timelines[view])

    def grade(self, view: View) -> Grade:
        if self.scenario.is_day and view in LATE_VIEWS:
            return Grade.NOT_ASKED
        if self.error or not self.timelines[view]:
            return Grade.BROKEN
        grades = [self.grade_statement(view, said) for said in self.timelines[view]]
        if self.scenario.truth is None:
            if Grade.WRONG in grades:
                return Grade.WRONG
            if self.always_hinted(view):
                return Grade.VAGUE
            return Grade.VAGUE if grades.count(Grade.VAGUE) > MOST_UNKNOWN * len(grades) else Grade.RIGHT
        if Grade.FALSE_GREEN in grades:
            return Grade.FALSE_GREEN
        if Grade.WRONG in grades:
            return Grade.WRONG
        if self.named_at(view) is not None:
            return Grade.RIGHT
        if self.named_at(view, (Grade.RIGHT, Grade.HINT)) is not None:
            return Grade.HINT
        if any(said.is_alarm or said.pending for said in self.during_fault(view)):
            return Grade.VAGUE
        return Grade.SILENT

    def false_greens(self, view: View) -> list[Statement]:
        if self.grade(view) is not Grade.FALSE_GREEN:
            return []
        return [said for said in self.timelines[view] if self.grade_statement(view, said) is Grade.FALSE_GREEN]

    def was_green_without_trace(self, view: View) -> bool:
        """Whether it said healthy, and the database held nothing from which it could have told the fault."""
        return bool(self.false_greens(view)) and not self.scenario.leaves_trace_for(view)

    def was_green_with_warning(self, view: View) -> bool:
        """Whether it said healthy, and each time added that it had seen no job start."""
        greens = self.false_greens(view)
        return bool(greens) and all(said.saw_no_start for said in greens)

    def is_in_time(self, view: View) -> bool:
        return self.grade(view) is Grade.RIGHT and round(self.delay(view) or 0) <= GOAL

    @property
    def check_agrees(self) -> bool:
        """Whether the last `check` has the level that the watcher had at the same moment."""
        if not self.timelines[View.CHECK]:
            return False
        check = self.timelines[View.CHECK][-1]
        nearby = [said for said in self.timelines[View.WATCHER] if abs(said.at - check.at) <= LAG]
        return any(said.level == check.level for said in nearby)

    @property
    def is_flawless(self) -> bool:
        if self.scenario.is_day:
            return False
        for view in View:
            if not self.is_in_time(view):
                return False
        return not self.untrue_figures
