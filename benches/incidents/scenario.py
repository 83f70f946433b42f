"""A scenario is a script and the truth about it. Decorators collect them in SCENARIOS."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from fnmatch import fnmatch
from inspect import cleandoc

from .libraries import IN_DEPTH, Library
from .stage import MOST_WAITING, Stage
from .statements import View
from .variants import PLAIN, Variant

Script = Callable[[Stage], None]


@dataclass(frozen=True)
class Truth:
    """Findings are given by name, and * is a wildcard. A warning that isn't listed is untrue."""

    #: Findings that name the cause.
    causes: tuple[str, ...]
    #: Findings that are true, but only state a symptom.
    symptoms: tuple[str, ...]
    #: Seconds from the start of the fault until it can be told from this queue's normal behaviour.
    told_after: float
    why: str
    #: Whether only a comparison with earlier jobs tells it. A late look then needs them in the database.
    needs_past: bool = False
    #: Whether only the results of attempts tell it.
    needs_failures: bool = False
    #: Seconds from the start of the fault before which no alarm is due.
    no_alarm_for: float = 0


def is_among(name: str, patterns: Sequence[str]) -> bool:
    return any(fnmatch(name, pattern) for pattern in patterns)


@dataclass(frozen=True)
class Scenario:
    script: Script
    library: Library
    #: None for a healthy workload.
    truth: Truth | None
    #: For a healthy workload: how many due jobs may wait at its end.
    most_waiting: int = MOST_WAITING
    #: Whether the script is played on libraries beyond IN_DEPTH.
    is_for_all: bool = False
    is_day: bool = False
    variant: Variant = PLAIN

    @property
    def name(self) -> str:
        name = self.script.__name__.replace("_", "-")
        return f"{name}+{self.variant.name}" if self.variant.name else name

    @property
    def is_common_fault(self) -> bool:
        return self.is_for_all and self.truth is not None

    @property
    def told_after(self) -> float:
        assert self.truth
        return max(self.truth.told_after, self.library.poll)

    def leaves_trace_for(self, view: View) -> bool:
        assert self.truth
        if self.truth.needs_failures and not self.library.records_failures:
            return False
        has_watched = view in (View.WATCHER, View.WITH_HISTORY, View.METRICS)
        return has_watched or self.library.keeps_past or not self.truth.needs_past

    @property
    def story(self) -> str:
        return " ".join(cleandoc(f"{self.script.__doc__} {self.variant.story}").split())

    @property
    def title(self) -> str:
        return f"{self.name}/{self.library.name}"

    def matches(self, pattern: str) -> bool:
        names = [self.name, self.library.name, self.title]
        if not self.is_day:
            names.append("faults" if self.truth else "healthy")
        if self.is_for_all:
            names.append("common")
        return any(fnmatch(name, pattern) for name in names)


SCENARIOS: list[Scenario] = []


def goes_beyond_depth(libraries: Sequence[Library]) -> bool:
    return any(library not in IN_DEPTH for library in libraries)


def healthy(
    libraries: Sequence[Library] = IN_DEPTH, most_waiting: int = MOST_WAITING, is_day: bool = False
) -> Callable[[Script], Script]:
    def register(script: Script) -> Script:
        is_for_all = goes_beyond_depth(libraries) and not is_day
        for library in libraries:
            SCENARIOS.append(Scenario(script, library, None, most_waiting, is_for_all, is_day))
        return script

    return register


def fault(
    truth: Truth | Callable[[Library], Truth], libraries: Sequence[Library] = IN_DEPTH
) -> Callable[[Script], Script]:
    def register(script: Script) -> Script:
        for library in libraries:
            its_truth = truth(library) if callable(truth) else truth
            SCENARIOS.append(Scenario(script, library, its_truth, is_for_all=goes_beyond_depth(libraries)))
        return script

    return register


def vary(variant: Variant, scripts: Sequence[Script], libraries: Sequence[str]) -> None:
    for scenario in list(SCENARIOS):
        if scenario.variant is PLAIN and scenario.script in scripts and scenario.library.name in libraries:
            SCENARIOS.append(replace(scenario, variant=variant, is_for_all=False))
