"""What really happened to the jobs, as the drivers noted it. Times are on the wall clock."""

from bisect import bisect_right
from collections import defaultdict
from pathlib import Path


class Ledger:
    def __init__(self, file: Path, copies: int) -> None:
        #: Jobs that SQL added before the first worker started.
        self.copies = copies
        self.times: dict[str, list[float]] = defaultdict(list)
        text = file.read_text() if file.exists() else ""
        # The last line may be half written.
        for line in text.split("\n")[:-1]:
            time, event, _job = line.split()
            self.times[event].append(float(time))
        for times in self.times.values():
            times.sort()

    def count(self, event: str, until: float) -> int:
        """The events are `added`, `began`, `done` and `failed`. `began` and `failed` count attempts."""
        copies = self.copies if event == "added" else 0
        return copies + bisect_right(self.times[event], until)

    def count_within(self, event: str, until: float, seconds: float) -> int:
        return self.count(event, until) - self.count(event, until - seconds)

    def not_begun(self, at: float) -> int:
        """At least this many jobs have had no attempt."""
        return max(0, self.count("added", at) - self.count("began", at))
