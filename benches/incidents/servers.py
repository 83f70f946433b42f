"""One server for each run, so that no run sees another's sessions, locks or notifications."""

import signal
import subprocess
from pathlib import Path

from libraries import Library
from processes import APPLICATION, Processes
from server import Server

#: A role that may read the tables, but can't see other roles' sessions.
READER = "reader"
MAX_CONNECTIONS = 50
RESERVED_CONNECTIONS = 16
SETTINGS = {
    "fsync": "off",
    "shared_buffers": "16MB",
    "max_connections": str(MAX_CONNECTIONS),
    "superuser_reserved_connections": str(RESERVED_CONNECTIONS),
}


class Template(Server):
    """The files of a stopped server that has one library's empty tables."""

    def install(self, library: Library, pgwake: Path) -> None:
        processes = Processes(self, pgwake)
        try:
            processes.sql(
                f"create role {APPLICATION} login",
                f"create role {READER} login",
                f"alter database postgres owner to {APPLICATION}",
                f"grant create on schema public to {APPLICATION}",
                f"alter default privileges for role {APPLICATION} grant usage on schemas to {READER}",
                f"alter default privileges for role {APPLICATION} grant select on tables to {READER}",
            )
            processes.run("install", library.install_command())
        finally:
            processes.kill_all()
        self.process.send_signal(signal.SIGINT)
        self.process.wait()


class Copy(Server):
    """A running copy of a template. Copying is much cheaper than initdb and a migration."""

    def __init__(self, template: Template) -> None:
        self.template = template
        super().__init__({})

    def create_data(self) -> None:
        subprocess.run(["cp", "-Rp", self.template.data, self.data], check=True)
