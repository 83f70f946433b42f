"""Starts the programs of one run against its server, and ends them all."""

import os
import signal
import subprocess
import threading
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from benches.peers.server import SUPERUSER, Server
from tests.libraries.install import Command

#: The role of workers and producers. It owns the queue's tables.
APPLICATION = "app"


class BrokenRun(Exception):
    """The scenario didn't take place as written, so it says nothing about pgwake."""


@dataclass
class Process:
    popen: subprocess.Popen[str]
    log: Path

    @property
    def is_alive(self) -> bool:
        return self.popen.poll() is None

    @property
    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def send(self, line: str) -> None:
        assert self.popen.stdin
        try:
            self.popen.stdin.write(line + "\n")
            self.popen.stdin.flush()
        except BrokenPipeError:
            raise self.failure("has ended") from None

    def signal(self, number: int) -> None:
        """Signals its whole group, because some workers fork."""
        with suppress(ProcessLookupError):
            os.killpg(self.popen.pid, number)

    def stop(self) -> None:
        """Asks for a graceful stop, and waits for it."""
        self.signal(signal.SIGTERM)
        try:
            self.popen.wait(45)
        except subprocess.TimeoutExpired:
            raise self.failure("doesn't stop") from None

    def freeze(self) -> None:
        self.signal(signal.SIGSTOP)

    def kill(self) -> None:
        # The number of a group that has ended may belong to somebody else by now.
        if self.is_alive:
            self.signal(signal.SIGKILL)
        self.popen.wait()

    def failure(self, what: str) -> BrokenRun:
        return BrokenRun(f"{self.log.stem} {what}: {self.output[-600:].strip()}")


class Processes:
    #: Seconds that `finish` waits for a command.
    time_limit = 60

    def __init__(self, server: Server, pgwake: Path, logs: str = "logs") -> None:
        self.folder: Path = server.folder / logs
        self.folder.mkdir()
        self.programs = {
            "pgwake": [str(pgwake)],
            "psql": [str(server.bin / "psql"), "-XAtq"],
            "pg_dump": [str(server.bin / "pg_dump")],
        }
        # The user's own connection settings and configuration must not reach a run.
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
        inherited.pop("DATABASE_URL", None)
        self.environment = inherited | server.environment
        self.environment |= {"PGDATABASE": "postgres", "TERM": "xterm-256color"}
        self.environment |= {f"XDG_{kind}_HOME": str(self.folder) for kind in ("CONFIG", "STATE")}
        self.ledger = self.folder / "ledger"
        self.environment["LEDGER"] = str(self.ledger)
        self.started: list[Process] = []
        self.lock = threading.Lock()

    def start(
        self,
        name: str,
        command: Command,
        role: str = APPLICATION,
        variables: dict[str, str] | None = None,
        **streams: Any,
    ) -> Process:
        """Output goes to a log file, unless `streams` says otherwise."""
        with self.lock:
            log = self.folder / f"{name}-{len(self.started)}.log"
            with log.open("w") as file:
                streams = {"stdin": subprocess.PIPE, "stdout": file, "stderr": file, **streams}
                popen = subprocess.Popen(
                    self.programs.get(command[0], command[:1]) + command[1:],
                    env=self.environment | {"PGUSER": role} | (variables or {}),
                    cwd=self.folder,
                    text=True,
                    start_new_session=True,
                    **streams,
                )
            self.started.append(Process(popen, log))
            return self.started[-1]

    def finish(self, name: str, command: Command, role: str = APPLICATION) -> Process:
        """Runs a command to its end, whatever its exit code."""
        process = self.start(name, command, role)
        try:
            process.popen.wait(self.time_limit)
        except subprocess.TimeoutExpired:
            raise process.failure("doesn't end") from None
        return process

    def run(self, name: str, command: Command, role: str = APPLICATION) -> str:
        """Returns the output of a command that must succeed."""
        process = self.finish(name, command, role)
        if process.popen.returncode != 0:
            raise process.failure("failed")
        return process.output.strip()

    def sql(self, *statements: str) -> str:
        words = [f"--command={statement}" for statement in statements]
        return self.run("sql", ["psql", "--set=ON_ERROR_STOP=1", *words], SUPERUSER)

    def kill_all(self) -> None:
        for process in self.started:
            process.kill()
            if process.popen.stdin:
                try:
                    process.popen.stdin.close()
                except BrokenPipeError:
                    pass
