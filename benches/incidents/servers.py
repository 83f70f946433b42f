"""One server for each run, so that no run sees another's sessions, locks or notifications."""

import signal
import socket
import subprocess
from pathlib import Path

from benches.peers.server import Server
from tests.libraries.install import Java

from .libraries import Library
from .processes import APPLICATION, Processes

#: A role that may read the tables, but can't see other roles' sessions.
READER = "reader"
#: The read-only role of the guide.
WATCHER = "watch"
MAX_CONNECTIONS = 80
RESERVED_CONNECTIONS = 30
SETTINGS = {
    "fsync": "off",
    "shared_buffers": "16MB",
    "max_connections": str(MAX_CONNECTIONS),
    "superuser_reserved_connections": str(RESERVED_CONNECTIONS),
}


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


class LibraryServer(Server):
    """Has a TCP port on the loopback address only for Java, whose client knows no Unix sockets."""

    def __init__(self, library: Library, settings: dict[str, str]) -> None:
        self.library = library
        self.tcp_port = free_port() if isinstance(library.runtime, Java) else None
        super().__init__(settings)

    @property
    def environment(self) -> dict[str, str]:
        variables = super().environment | {"LIBRARY": self.library.name}
        if self.tcp_port:
            variables |= {"PGPORT": str(self.tcp_port), "PGTCPPORT": str(self.tcp_port)}
        return variables

    def start(self) -> None:
        if self.tcp_port:
            with open(self.data / "postgresql.auto.conf", "a", encoding="utf-8") as file:
                file.write(f"listen_addresses = '127.0.0.1'\nport = {self.tcp_port}\n")
        super().start()


class Template(LibraryServer):
    """The files of a stopped server that has one library's empty tables."""

    def install(self, pgwake: Path) -> None:
        processes = Processes(self, pgwake)
        try:
            processes.sql(
                f"create role {APPLICATION} login",
                f"create role {READER} login",
                f"alter database postgres owner to {APPLICATION}",
                f"grant create on schema public to {APPLICATION}",
                f"alter default privileges for role {APPLICATION} grant usage on schemas to {READER}",
                f"alter default privileges for role {APPLICATION} grant select on tables to {READER}",
                # Graphile Worker has row security on its tables.
                f"create role {WATCHER} login bypassrls in role {READER}, pg_monitor",
                f"alter default privileges for role {APPLICATION} grant select on sequences to {WATCHER}",
            )
            processes.run("install", self.library.install_command())
        finally:
            processes.kill_all()
        assert self.process
        self.process.send_signal(signal.SIGINT)
        self.process.wait()


class Copy(LibraryServer):
    """A running copy of a template. Copying is much cheaper than initdb and a migration."""

    def __init__(self, template: Template) -> None:
        self.template = template
        super().__init__(template.library, {})

    def create_data(self) -> None:
        subprocess.run(["cp", "-Rp", self.template.data, self.data], check=True)
