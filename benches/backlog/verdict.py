"""Reads the figures in the dashboard's verdict, and compares them with SQL's."""

import re
from dataclasses import dataclass

SIZE_TOLERANCE = 0.2
FORECAST_FACTOR = 1.5

COUNT = r"[~≥]?\d[\d,.]*[kM]?"
DURATION = r"[~≥<]?(?:\d[\d.]*[smhd])+"
SECONDS = {"s": 1, "m": 60, "h": 3600, "d": 86400}


@dataclass(frozen=True)
class Truth:
    ready: int
    age: float
    #: Jobs a second by which the backlog grows. It's negative while the backlog shrinks.
    growth: float

    @property
    def direction(self) -> str:
        return "shrinks" if self.growth < 0 else "grows" if self.growth > 0 else "stays"

    @property
    def forecast(self) -> float | None:
        return self.ready / -self.growth if self.growth < 0 else None


class Shown:
    """Each figure is the text on the screen, or None if the verdict doesn't have it."""

    def __init__(self, verdict: str) -> None:
        def find(pattern: str) -> str | None:
            found = re.search(pattern, verdict)
            return found[1] if found else None

        self.ready = find(rf"({COUNT}) (?:jobs? )?(?:are |is )?(?:ready|due)")
        self.age = find(rf"oldest (?:for )?({DURATION})")
        self.arrived = find(r"(\S+/s) in\b")
        self.done = find(r"(\S+/s) done")
        self.forecast = find(rf"empty in ({DURATION})")
        shrinks = self.forecast or "catching up" in verdict
        self.direction = "grows" if "grows by" in verdict else "shrinks" if shrinks else None

    def differences(self, truth: Truth) -> list[str]:
        """Names the figures that are missing or too far from the truth."""
        size = self.ready and abs(parse_count(self.ready) - truth.ready) <= SIZE_TOLERANCE * truth.ready
        ratio = parse_duration(self.forecast) / truth.forecast if self.forecast and truth.forecast else 0
        agrees = {
            "size": size,
            "direction": self.direction == truth.direction,
            "forecast": 1 / FORECAST_FACTOR <= ratio <= FORECAST_FACTOR,
        }
        return [figure for figure, is_close in agrees.items() if not is_close]


def parse_count(text: str) -> float:
    return float(text.strip("~≥kM").replace(",", "")) * {"k": 1e3, "M": 1e6}.get(text[-1], 1)


def parse_duration(text: str) -> float:
    return sum(float(number) * SECONDS[unit] for number, unit in re.findall(r"([\d.]+)([smhd])", text))


def format_duration(seconds: float) -> str:
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes}m{rest:02}s" if minutes < 60 else f"{minutes // 60}h{minutes % 60:02}m"
