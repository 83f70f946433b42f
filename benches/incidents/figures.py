"""Compares pgwake's figures with the ledger. A figure is untrue if it's outside what its quality promises."""

from collections.abc import Sequence
from dataclasses import dataclass
from math import inf

from .ledger import Ledger
from .statements import Figure, Statement

#: Seconds by which the ledger and the table may differ about when something happened.
SKEW = 2
#: Jobs by which a count may be off, because the harness notes events outside their transactions.
SPARE_JOBS = 2
#: An estimated count may be off by this share.
ESTIMATE = 0.2
#: A rate may be that of any of these windows, in seconds, and off by this factor.
WINDOWS = (1, 2, 3, 5, 10, 20, 30, 60, 120, 300)
#: Longer windows reach back before a short run, so they would excuse any rate that is too low.
LONGEST_FULL_WINDOW = 30
RATE_FACTOR = 1.5
#: A figure counts once it has been untrue in this many samples in a row.
SAMPLES = 3
RATES = {"arrived_per_second": "added", "done_per_second": "done", "failed_per_second": "failed"}
UNFINISHED = ("ready", "scheduled", "running", "blocked", "failed")
AGE = "oldest_ready_job_age_seconds"
JUDGED = (*UNFINISHED, *RATES, AGE)


@dataclass(frozen=True)
class Range:
    least: float
    most: float


@dataclass(frozen=True)
class UntrueFigure:
    name: str
    figure: Figure
    truth: Range

    def __str__(self) -> str:
        said = f"{self.name} was {self.figure.value:g} ({self.figure.quality})"
        return f"{said}, and truly {self.truth.least:.1f} to {self.truth.most:.1f}"


def most_unfinished(ledger: Ledger, at: float) -> int:
    return ledger.count("added", at + SKEW) - ledger.count("done", at - SKEW) + SPARE_JOBS


def least_ready(ledger: Ledger, said: Statement, at: float) -> float:
    """A job without an attempt is ready, unless it's scheduled, blocked, or claimed ahead of its run."""
    least: float = ledger.count("added", at - SKEW) - ledger.count("began", at + SKEW) - SPARE_JOBS
    for name in ("scheduled", "running", "blocked", "paused"):
        other = said.figures.get(name)
        if other and other.quality == "at_least":
            return 0
        if other:
            least -= other.value
    return max(0, least)


def least_age(ledger: Ledger, said: Statement, at: float) -> float:
    """At best, the ready jobs are the newest ones."""
    added = ledger.count("added", at - SKEW) - ledger.copies
    ready = min(int(least_ready(ledger, said, at)), added)
    return at - SKEW - ledger.times["added"][added - ready] if ready else 0


def true_rates(ledger: Ledger, event: str, at: float) -> Range:
    least = inf
    most = 0.0
    for seconds in WINDOWS:
        for half_seconds in range(-2 * SKEW, 2 * SKEW + 1):
            jobs = ledger.count_within(event, at + half_seconds / 2, seconds)
            # A job at the edge of a window may fall on either side.
            if jobs:
                most = max(most, (jobs + 1) / seconds)
            if seconds <= LONGEST_FULL_WINDOW:
                least = min(least, (jobs - 1) / seconds)
    return Range(max(0, least / RATE_FACTOR), most * RATE_FACTOR)


def true_range(name: str, said: Statement, ledger: Ledger) -> Range:
    at = said.figures[name].at
    if name in RATES:
        return true_rates(ledger, RATES[name], at)
    if name == AGE:
        added = ledger.times["added"]
        return Range(least_age(ledger, said, at), at - added[0] + SKEW if added else inf)
    if name == "failed":
        # A run that a kill cut short may count as failed, too.
        return Range(0, ledger.count("began", at + SKEW) - ledger.count("done", at - SKEW) + SPARE_JOBS)
    if name == "ready":
        return Range(least_ready(ledger, said, at), most_unfinished(ledger, at))
    return Range(0, most_unfinished(ledger, at))


def keeps_promise(name: str, figure: Figure, truth: Range) -> bool:
    if figure.quality == "at_least":
        return 0 <= figure.value <= truth.most
    if figure.quality == "estimate" and name not in RATES:
        return truth.least * (1 - ESTIMATE) <= figure.value <= truth.most * (1 + ESTIMATE)
    return truth.least <= figure.value <= truth.most


def find_untrue_figures(timeline: Sequence[Statement], ledger: Ledger) -> list[UntrueFigure]:
    """The first lasting untruth of each figure."""
    found = []
    for name in JUDGED:
        in_a_row = 0
        for said in timeline:
            figure = said.figures.get(name)
            if figure is None:
                in_a_row = 0
                continue
            truth = true_range(name, said, ledger)
            in_a_row = 0 if keeps_promise(name, figure, truth) else in_a_row + 1
            if in_a_row == SAMPLES:
                found.append(UntrueFigure(name, figure, truth))
                break
    return found
