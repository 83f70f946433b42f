"""Prints the scorecard, the totals, and the timelines of the runs that missed a goal."""

from collections.abc import Sequence
from itertools import groupby

from judge import GOAL, Grade, Run
from libraries import LIBRARIES
from scenario import Scenario

#: The share of faults that must be named in time.
NAMED_SHARE = 0.9


def describe_grade(run: Run) -> str:
    if run.grade is Grade.BROKEN:
        return run.grade
    seconds = f" {run.delay:.0f} s" if run.grade is Grade.RIGHT and run.delay is not None else ""
    return f"{run.grade}{seconds}{'' if run.check_agrees else ' †'}"


def table(heading: str, runs: Sequence[Run]) -> list[str]:
    """A Markdown table, padded so that it reads well in a terminal, too."""
    if not runs:
        return []
    libraries = [library.name for library in LIBRARIES]
    rows = [[heading, *libraries]]
    for name, group in groupby(runs, lambda run: run.scenario.name):
        cells = {run.scenario.library.name: describe_grade(run) for run in group}
        rows.append([name, *(cells.get(library, "") for library in libraries)])
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    rows.insert(1, ["-" * width for width in widths])
    return [*("| " + " | ".join(map(str.ljust, row, widths)) + " |" for row in rows), ""]


def count_grades(runs: Sequence[Run]) -> str:
    grades = [run.grade for run in runs]
    return ", ".join(f"{grades.count(grade)} {grade}" for grade in Grade if grade in grades) or "none"


class Scorecard:
    def __init__(self, runs: Sequence[Run]) -> None:
        self.runs = runs
        self.healthy = [run for run in runs if not run.scenario.truth]
        self.faults = [run for run in runs if run.scenario.truth]
        self.false_alarms = sum(run.grade is Grade.WRONG for run in self.healthy)
        self.untrue = sum(run.grade is Grade.WRONG for run in self.faults)
        self.in_time = sum(run.is_in_time for run in self.faults)
        self.names_enough = self.in_time >= NAMED_SHARE * len(self.faults)

    @property
    def meets_goals(self) -> bool:
        is_whole = all(run.grade is not Grade.BROKEN for run in self.runs)
        return is_whole and self.names_enough and not self.false_alarms and not self.untrue

    def markdown(self) -> str:
        def verdict(is_met: bool) -> str:
            return "met" if is_met else "missed"

        healthy, faults = len(self.healthy), len(self.faults)
        share = f" ({self.in_time / faults:.0%})" if faults else ""
        lines = [
            *table("healthy workload", self.healthy),
            *table("fault", self.faults),
            "Seconds count from the moment when the fault can be told.",
            "† means that `check` disagreed with the headline.",
            "",
            f"- Healthy workloads: {count_grades(self.healthy)}. Faults: {count_grades(self.faults)}.",
            f"- No false alarm: {verdict(not self.false_alarms)}, {self.false_alarms} of {healthy} runs.",
            f"- No untrue statement: {verdict(not self.untrue)}, {self.untrue} of {faults} runs.",
            f"- {NAMED_SHARE:.0%} of the faults named within {GOAL} s: {verdict(self.names_enough)},",
            f"  {self.in_time} of {faults} runs{share}.",
            f"- `check` agreed in {sum(run.check_agrees for run in self.runs)} of {len(self.runs)} runs.",
        ]
        return "\n".join(lines) + "\n"


def describe_truth(scenario: Scenario) -> list[str]:
    lines = [f"  {scenario.story}"]
    if truth := scenario.truth:
        lines.append(f"  Right: {', '.join(truth.causes)}. Vague: {', '.join(truth.symptoms) or 'none'}.")
        lines.append(f"  It can be told after {truth.told_after:g} s: {truth.why}.")
    return lines


def describe_run(run: Run) -> str:
    """Each stretch of equal headlines, with its last text. Times count from the fault, if there is one."""
    lines = [f"{run.scenario.title}: {describe_grade(run)}", *describe_truth(run.scenario)]
    for (name, grade), group in groupby(run.timeline, lambda said: (said.name, run.grade_headline(said))):
        stretch = list(group)
        zero = run.fault_at or run.timeline[0].at
        first, last = stretch[0], stretch[-1]
        span = f"{first.at - zero:4.0f} to {last.at - zero:3.0f} s"
        lines.append(f"  {span}  {grade:6}  {name} ({last.level}): {last.headline} · {last.detail}")
    if run.check:
        lines.append(f"  check: {run.check.text}")
    if run.error:
        lines.append(f"  broken: {run.error}")
    return "\n".join(lines) + "\n"
