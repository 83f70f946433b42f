"""A scenario is a script and the truth about it. Decorators collect them in SCENARIOS."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from fnmatch import fnmatch
from inspect import cleandoc

from libraries import LIBRARIES, Library
from stage import MOST_WAITING, Stage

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

    @property
    def name(self) -> str:
        return self.script.__name__.replace("_", "-")

    @property
    def story(self) -> str:
        return " ".join(cleandoc(self.script.__doc__ or "").split())

    @property
    def title(self) -> str:
        return f"{self.name}/{self.library.name}"

    def matches(self, pattern: str) -> bool:
        names = (self.name, self.library.name, self.title, "faults" if self.truth else "healthy")
        return any(fnmatch(name, pattern) for name in names)


SCENARIOS: list[Scenario] = []


def healthy(
    libraries: Sequence[Library] = LIBRARIES, most_waiting: int = MOST_WAITING
) -> Callable[[Script], Script]:
    def register(script: Script) -> Script:
        SCENARIOS.extend(Scenario(script, library, None, most_waiting) for library in libraries)
        return script

    return register


def fault(
    truth: Truth | Callable[[Library], Truth], libraries: Sequence[Library] = LIBRARIES
) -> Callable[[Script], Script]:
    def register(script: Script) -> Script:
        for library in libraries:
            SCENARIOS.append(Scenario(script, library, truth(library) if callable(truth) else truth))
        return script

    return register
