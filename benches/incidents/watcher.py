"""Asks pgwake for its verdict: the headline over time, one `check`, and a recording."""

import json
import os
import pty
import subprocess
import termios
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from libraries import PGWAKE, Library
from processes import APPLICATION, Processes


@dataclass(frozen=True)
class Headline:
    #: When it was printed, on the monotonic clock.
    at: float
    name: str
    level: str
    headline: str
    detail: str
    #: How many worker processes existed at that moment. The harness counts them, not pgwake.
    workers: int

    @property
    def is_alarm(self) -> bool:
        return self.level not in ("ok", "unknown")


@dataclass(frozen=True)
class Check:
    started: float
    exit_code: int
    text: str


class Watcher:
    def __init__(
        self, processes: Processes, library: Library, role: str, count_workers: Callable[[], int]
    ) -> None:
        self.processes = processes
        self.role = role
        self.count_workers = count_workers
        self.options = ["--trust", APPLICATION]
        self.options += ["--queue", "jobs"] if library is PGWAKE else []
        self.timeline: list[Headline] = []
        command = ["pgwake", "status", "--json", "--watch", *self.options]
        self.status = processes.start("status", command, role, stdout=subprocess.PIPE)
        threading.Thread(target=self.read_headlines, daemon=True).start()

    def read_headlines(self) -> None:
        assert self.status.popen.stdout
        with self.status.popen.stdout as lines:
            # The last line is cut short if the process is killed while it prints.
            for line in filter(lambda line: line.endswith("\n"), lines):
                for queue in json.loads(line).get("queues", []):
                    said = {key: queue["diagnosis"][key] for key in ("name", "level", "headline", "detail")}
                    self.timeline.append(Headline(time.monotonic(), workers=self.count_workers(), **said))

    def check(self) -> Check:
        started = time.monotonic()
        process = self.processes.finish("check", ["pgwake", "check", *self.options], self.role)
        return Check(started, process.popen.returncode, process.output.split(" | ")[0].strip())

    def record(self, file: Path) -> None:
        """Only the dashboard writes recordings, so this opens one on a terminal that nobody looks at."""
        screen, terminal = pty.openpty()
        termios.tcsetwinsize(terminal, (24, 80))
        file.unlink(missing_ok=True)
        command = ["pgwake", "--read-only", "--record", str(file), *self.options]
        self.processes.start("dashboard", command, self.role, stdin=terminal, stdout=terminal)
        os.close(terminal)
        threading.Thread(target=discard_output, args=(screen,), daemon=True).start()


def discard_output(screen: int) -> None:
    with suppress(OSError):
        while os.read(screen, 65536):
            pass
    os.close(screen)
