"""Prints the scorecard, the totals, and the timelines of the runs that missed a goal."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import groupby

from .alarm_report import alarm_rows
from .day_report import day_rows, misses_its_fault
from .judge import GOAL, Grade, Run
from .scenario import Scenario
from .statements import View

#: The share of faults that the watcher must name in time.
NAMED_SHARE = 0.9
#: The share of faults in which `check` must have the watcher's level.
AGREEING_SHARE = 0.95
LETTERS = {
    Grade.RIGHT: ".",
    Grade.HINT: "h",
    Grade.VAGUE: "v",
    Grade.SILENT: "s",
    Grade.WRONG: "W",
    Grade.FALSE_GREEN: "G",
    Grade.NOT_ASKED: "-",
    Grade.BROKEN: "?",
}
#: A run may be in both.
PARTS_OF_GREEN = {
    "of these: no trace in the table": Run.was_green_without_trace,
    "of these: said that it saw no job start": Run.was_green_with_warning,
}


@dataclass(frozen=True)
class Goal:
    text: str
    result: str
    is_met: bool
    #: How many runs it rests on. Without any, it is neither met nor missed.
    runs: int


def describe_grades(run: Run) -> str:
    """A letter for each view, and the seconds from the fault to the watcher's right alarm."""
    cell = "`" + "".join(LETTERS[run.grade(view)] for view in View) + "`"
    named_at = run.named_at(View.WATCHER)
    if named_at is not None and run.fault_at is not None and not run.error:
        cell += f" {named_at - run.fault_at:.0f}"
    return cell + (" #" if run.untrue_figures else "")


def table(rows: list[list[str]]) -> list[str]:
    """A Markdown table, padded so that it reads well in a terminal, too."""
    if len(rows) < 2:
        return []
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    rows = [rows[0], ["-" * width for width in widths], *rows[1:]]
    return [*("| " + " | ".join(map(str.ljust, row, widths)) + " |" for row in rows), ""]


def grid(heading: str, runs: Sequence[Run], by_library: bool) -> list[str]:
    """A row for each library, or for each scenario."""
    cells: dict[str, dict[str, str]] = {}
    columns: list[str] = []
    for run in runs:
        row = run.scenario.library.name if by_library else run.scenario.name
        column = run.scenario.name if by_library else run.scenario.library.name
        cells.setdefault(row, {})[column] = describe_grades(run)
        if column not in columns:
            columns.append(column)
    rows = [[heading, *columns]]
    for row, by_column in cells.items():
        rows.append([row, *(by_column.get(column, "") for column in columns)])
    return table(rows)


def grade_rows(heading: str, runs: Sequence[Run]) -> list[list[str]]:
    rows = [[heading, *View]]
    for grade in Grade:
        counts = [sum(run.grade(view) is grade for run in runs) for view in View]
        if any(counts):
            rows.append([grade, *map(str, counts)])
        if any(counts) and grade is Grade.FALSE_GREEN:
            for part, is_so in PARTS_OF_GREEN.items():
                rows.append([part, *(str(sum(is_so(run, view) for run in runs)) for view in View)])
    return rows


def none_of(text: str, runs: Sequence[Run], is_flawed: Callable[[Run], bool]) -> Goal:
    count = sum(map(is_flawed, runs))
    return Goal(text, f"{count} of {len(runs)} runs", count == 0, len(runs))


def share_of(text: str, runs: Sequence[Run], is_good: Callable[[Run], bool], share: float) -> Goal:
    count = sum(map(is_good, runs))
    percent = f" ({count / len(runs):.0%})" if runs else ""
    return Goal(text, f"{count} of {len(runs)} runs{percent}", count >= share * len(runs), len(runs))


def has_false_green(run: Run) -> bool:
    return any(run.grade(view) is Grade.FALSE_GREEN for view in View)


def is_vague(run: Run) -> bool:
    return any(run.grade(view) is Grade.VAGUE for view in View)


def has_untrue_finding(run: Run) -> bool:
    return any(run.said_untruth(view) for view in View)


class Scorecard:
    def __init__(self, runs: Sequence[Run], not_run: dict[str, str]) -> None:
        self.runs = runs
        #: The reason for each library that didn't run.
        self.not_run = not_run
        self.days = [run for run in runs if run.scenario.is_day]
        self.healthy = [run for run in runs if not run.scenario.truth and not run.scenario.is_day]
        self.faults = [run for run in runs if run.scenario.truth]

    def goals(self) -> list[Goal]:
        healthy = [run for run in self.healthy if not run.error]
        faults = [run for run in self.faults if not run.error]
        with_ledger = [run for run in self.runs if run.scenario.library.has_ledger and not run.error]
        goals = [
            none_of("no false green", faults, has_false_green),
            none_of("no untrue finding in a fault", faults, has_untrue_finding),
            none_of("no untrue figure", with_ledger, lambda run: bool(run.untrue_figures)),
            none_of("no false alarm", healthy, has_untrue_finding),
            none_of('no lasting "unknown" or hint in a healthy workload', healthy + self.days, is_vague),
            none_of("no false alarm in the healthy day", self.days, has_untrue_finding),
            none_of("no late, misnamed or broken-off page for its fault", self.days, misses_its_fault),
            share_of(
                f"the watcher's alarm names {NAMED_SHARE:.0%} of the faults, at most {GOAL} s after it's due",
                faults,
                lambda run: run.is_in_time(View.WATCHER),
                NAMED_SHARE,
            ),
            share_of(
                f"`check` has the watcher's level in {AGREEING_SHARE:.0%} of the faults",
                faults,
                lambda run: run.check_agrees,
                AGREEING_SHARE,
            ),
            none_of("no broken run", self.runs, lambda run: bool(run.error)),
        ]
        return [goal for goal in goals if goal.runs]

    @property
    def meets_goals(self) -> bool:
        return all(goal.is_met for goal in self.goals())

    def markdown(self) -> str:
        goals = [["goal", "result", ""]]
        for goal in self.goals():
            goals.append([goal.text, goal.result, "met" if goal.is_met else "missed"])
        lines = table(goals)
        if common := [run for run in self.faults if run.scenario.is_common_fault and not run.error]:
            lines += table(alarm_rows(common))
        lines += table(grade_rows("faults", self.faults))
        lines += table(grade_rows("healthy workloads", self.healthy))
        if self.days:
            lines += table(day_rows(self.days))
        letters = ", ".join(f"`{letter}` {grade}" for grade, letter in LETTERS.items())
        lines += [
            f"A cell has a letter for each of {', '.join(View)}:",
            f"{letters}.",
            "Then come the seconds from the fault to the watcher's right alarm. # is an untrue figure.",
            "",
        ]
        short_runs = [*self.healthy, *self.faults]
        lines += grid("healthy", [run for run in self.healthy if run.scenario.is_for_all], by_library=True)
        lines += grid("faults", [run for run in self.faults if run.scenario.is_for_all], by_library=True)
        varied = [run for run in short_runs if run.scenario.variant.name]
        lines += grid("variants", varied, by_library=False)
        special = [run for run in short_runs if not run.scenario.is_for_all and not run.scenario.variant.name]
        lines += grid("special scenarios", special, by_library=False)
        for name, reason in self.not_run.items():
            lines.append(f"- Not run: {name} ({reason}).")
        return "\n".join(lines).rstrip() + "\n"


def describe_truth(scenario: Scenario) -> list[str]:
    lines = [f"  {scenario.story}"]
    if truth := scenario.truth:
        lines.append(f"  Right: {', '.join(truth.causes)}. Vague: {', '.join(truth.symptoms) or 'none'}.")
        lines.append(f"  It can be told after {truth.told_after:g} s: {truth.why}.")
        if scenario.told_after > truth.told_after:
            lines.append(f"  The clock starts after {scenario.told_after:g} s, the library's poll interval.")
    return lines


def describe_view(run: Run, view: View, zero: float) -> list[str]:
    """Each stretch of equal statements, with its last text."""
    lines = []
    for _, group in groupby(run.timelines[view], lambda said: (said.names, run.grade_statement(view, said))):
        stretch = list(group)
        last = stretch[-1]
        span = f"{stretch[0].at - zero:4.0f} to {last.at - zero:3.0f} s"
        grade = run.grade_statement(view, last)
        if run.scenario.is_day and grade is Grade.RIGHT:
            continue
        lines.append(f"  {view:9} {span}  {grade:11}  {' '.join(last.names)} ({last.level}): {last.text}")
    return lines


def describe_run(run: Run) -> str:
    """Times count from the fault, if there is one."""
    lines = [f"{run.scenario.title}: {describe_grades(run)}", *describe_truth(run.scenario)]
    if run.timelines[View.WATCHER]:
        for view in View:
            lines += describe_view(run, view, run.fault_at or run.timelines[View.WATCHER][0].at)
    for figure in run.untrue_figures:
        lines.append(f"  untrue: {figure}")
    if run.error:
        lines.append(f"  broken: {run.error}")
    return "\n".join(lines) + "\n"
