"""What really happened to the jobs, as the drivers noted it. Times are on the wall clock."""

from bisect import bisect_right
from collections import defaultdict
from dataclasses import dataclass
from math import inf
from pathlib import Path


@dataclass(frozen=True)
class Wait:
    """The time in which a job was due, and hadn't begun."""

    start: float
    end: float


class Ledger:
    def __init__(self, file: Path, copies: int) -> None:
        #: Jobs that SQL added before the first worker started.
        self.copies = copies
        self.times: dict[str, list[float]] = defaultdict(list)
        #: When each event first happened to each job.
        self.firsts: dict[str, dict[str, float]] = defaultdict(dict)
        text = file.read_text() if file.exists() else ""
        # The last line may be half written.
        for line in text.split("\n")[:-1]:
            time, event, job = line.split()
            self.firsts[event].setdefault(job, float(time))
            self.times[event].append(float(time))
        for times in self.times.values():
            times.sort()

    def count(self, event: str, until: float) -> int:
        """The events are `added`, `began`, `done` and `failed`. `began` and `failed` count attempts."""
        copies = self.copies if event == "added" else 0
        return copies + bisect_right(self.times[event], until)

    def count_within(self, event: str, until: float, seconds: float) -> int:
        return self.count(event, until) - self.count(event, until - seconds)

    def waits(self) -> list[Wait]:
        """Each job's wait for its first attempt. It's true only for jobs without a delay."""
        return [Wait(added, self.firsts["began"].get(job, inf)) for job, added in self.firsts["added"].items()]

    def not_begun(self, at: float) -> int:
        """At least this many jobs have had no attempt."""
        return max(0, self.count("added", at) - self.count("began", at))
