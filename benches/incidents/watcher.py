"""Asks pgwake for its verdict in five ways, and makes a recording."""

import json
import os
import pty
import subprocess
import termios
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from .libraries import Library
from .processes import APPLICATION, Process, Processes
from .servers import free_port
from .statements import Statement, View, from_check, from_metrics, from_status, worst


class Watcher:
    def __init__(
        self, processes: Processes, library: Library, role: str, count_workers: Callable[[], int]
    ) -> None:
        self.processes = processes
        self.role = role
        self.count_workers = count_workers
        self.options = ["--trust", APPLICATION, *library.options]
        self.timelines: dict[View, list[Statement]] = {view: [] for view in View}
        self.port = free_port()
        # Only the exporter and one view get this file, so the others find no history.
        config = processes.folder / "history.toml"
        config.write_text(f"[history]\nfolder = {json.dumps(str(processes.folder / 'history'))}\n")
        self.with_history = ["--config", str(config)]
        command = ["pgwake", "metrics", f"--address=127.0.0.1:{self.port}", *self.options, *self.with_history]
        processes.start("metrics", command, role)
        self.statuses: dict[View, Process] = {}
        self.start_status(View.WATCHER)

    def start_status(self, view: View) -> None:
        command = ["pgwake", "status", "--json", "--watch", *self.options]
        if view is View.WITH_HISTORY:
            command += self.with_history
        status = self.processes.start("status", command, self.role, stdout=subprocess.PIPE)
        self.statuses[view] = status
        threading.Thread(target=self.read_status, args=(status, view), daemon=True).start()

    def read_status(self, status: Process, view: View) -> None:
        assert status.popen.stdout
        with status.popen.stdout as lines:
            for line in lines:
                # The last line is cut short if the process is killed while it prints.
                queues = json.loads(line).get("queues") if line.endswith("\n") else None
                if queues:
                    each = [from_status(queue, time.monotonic(), self.count_workers()) for queue in queues]
                    self.timelines[view].append(worst(each))

    def notice_exits(self) -> None:
        """A `status` that has ended is pgwake's fault and not the stage's. From then on it knows nothing."""
        for view, status in list(self.statuses.items()):
            if not status.is_alive:
                text = str(status.failure("has ended"))
                self.timelines[view].append(
                    Statement(time.monotonic(), "unknown", (), text, self.count_workers())
                )

    def check(self) -> None:
        process = self.processes.finish("check", ["pgwake", "check", *self.options], self.role)
        said = from_check(process.popen.returncode, process.output, time.monotonic(), self.count_workers())
        self.timelines[View.CHECK].append(said)

    def scrape(self) -> None:
        connection = HTTPConnection("127.0.0.1", self.port, timeout=10)
        try:
            connection.request("GET", "/metrics")
            page = connection.getresponse().read().decode()
        except (OSError, HTTPException):
            page = ""
        finally:
            connection.close()
        self.timelines[View.METRICS].append(from_metrics(page, time.monotonic(), self.count_workers()))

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
