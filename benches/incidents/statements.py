"""What pgwake said at one moment, in one form for the watchers, `check` and `metrics`."""

import re
from dataclasses import dataclass, field, replace
from datetime import datetime
from enum import StrEnum
from typing import Any

from .titles import findings_in

CHECK_LEVELS = {0: "ok", 1: "warning", 2: "critical", 3: "unknown"}
#: How an OK admits that it has no evidence yet.
SAW_NO_START = re.compile(
    r"too early|(no job|none) (was |has been )?seen to start|saw no job start|so short a look"
)
ALERT = re.compile(r'^pgwake_alert_(firing|pending)\{.*alert="([^"]+)".*level="([^"]+)".*\} 1$', re.MULTILINE)


class View(StrEnum):
    #: `status --watch`, from before the fault.
    WATCHER = "watcher"
    #: `status --watch`, started during the fault.
    LATECOMER = "latecomer"
    #: The same, but it starts from the exporter's history.
    WITH_HISTORY = "with history"
    CHECK = "check"
    METRICS = "metrics"


#: They start during the fault, and then watch.
LATE_VIEWS = (View.LATECOMER, View.WITH_HISTORY)


@dataclass(frozen=True)
class Figure:
    value: float
    quality: str
    #: When it was read, on the wall clock.
    at: float


@dataclass(frozen=True)
class Statement:
    #: On the monotonic clock.
    at: float
    #: That of a headline, or "pending" for metrics whose alerts don't fire yet.
    level: str
    #: The headline's finding, the alerts that fire, or the findings in the line of `check`.
    names: tuple[str, ...]
    text: str
    #: How many workers existed at that moment. The harness counts them, not pgwake.
    workers: int
    figures: dict[str, Figure] = field(default_factory=dict)
    #: Findings that are too young for an alarm.
    pending: tuple[str, ...] = ()

    @property
    def is_alarm(self) -> bool:
        return self.level in ("warning", "critical")

    @property
    def saw_no_start(self) -> bool:
        return bool(SAW_NO_START.search(self.text))


def from_status(queue: dict[str, Any], at: float, workers: int) -> Statement:
    figures = {}
    for name, figure in queue.items():
        # A figure with a reason says itself that it's old or unknown.
        if not isinstance(figure, dict) or "quality" not in figure or figure.get("reason"):
            continue
        if isinstance(figure["value"], int | float):
            read_at = datetime.fromisoformat(figure.get("at") or queue["taken_at"]).timestamp()
            figures[name] = Figure(figure["value"], figure["quality"], read_at)
    verdict = queue["diagnosis"]
    text = f"{queue['queue']}: {verdict['headline']} · {verdict['detail']}"
    pending = tuple(row["name"] for row in queue.get("pending", ()))
    # "waiting" is pending, but names no finding.
    level = "unknown" if verdict.get("pending") and not pending else verdict["level"]
    return Statement(at, level, (verdict["name"],), text, workers, figures, pending[:1])


def worst(statements: list[Statement]) -> Statement:
    """One verdict for a library that has a table for each queue. The ledger doesn't tell those apart."""
    if len(statements) == 1:
        return statements[0]
    order = ("ok", "unknown", "warning", "critical")
    said = max(statements, key=lambda said: (order.index(said.level), said.pending))
    return replace(said, figures=add_figures(statements))


def add_figures(statements: list[Statement]) -> dict[str, Figure]:
    sums = {}
    for name in statements[0].figures:
        parts = [said.figures[name] for said in statements if name in said.figures]
        if len(parts) < len(statements) or len({part.quality for part in parts}) > 1:
            continue
        values = [part.value for part in parts]
        total = max(values) if name.endswith("_seconds") else sum(values)
        sums[name] = Figure(total, parts[0].quality, parts[0].at)
    return sums


def from_check(exit_code: int, output: str, at: float, workers: int) -> Statement:
    text = output.split(" | ")[0].strip()
    level = CHECK_LEVELS.get(exit_code, "unknown")
    if "(pending)" in text:
        return Statement(at, level, (), text, workers, pending=findings_in(text)[:1])
    return Statement(at, level, findings_in(text), text, workers)


def from_metrics(page: str, at: float, workers: int) -> Statement:
    firing: dict[str, str] = {}
    pending = []
    for state, name, level in ALERT.findall(page):
        if state == "firing":
            firing[name] = level
        else:
            pending.append(name)
    if "critical" in firing.values():
        level = "critical"
    elif "warning" in firing.values():
        level = "warning"
    elif (
        firing
        or "\npgwake_up 1\n" not in page
        or re.search(r"^pgwake_\w+_unknown\{.*\} 1$", page, re.MULTILINE)
    ):
        level = "unknown"
    else:
        level = "pending" if pending else "ok"
    text = f"firing: {', '.join(firing) or 'none'}; pending: {', '.join(pending) or 'none'}"
    return Statement(at, level, tuple(firing), text, workers, pending=tuple(pending))
