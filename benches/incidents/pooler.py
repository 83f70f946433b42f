"""PgBouncer in transaction mode, on a socket beside the server's."""

import os
import shutil
from pathlib import Path

from .processes import APPLICATION, Processes

PORT = "6432"
PGBOUNCER = shutil.which("pgbouncer", path=f"{os.environ.get('PATH', '')}:/usr/sbin")


def start_pooler(processes: Processes) -> Path:
    """Returns the socket, which exists once the pooler is ready."""
    assert PGBOUNCER
    sockets = Path(processes.environment["PGHOST"])
    users = processes.folder / "pgbouncer.users"
    users.write_text(f'"{APPLICATION}" ""\n')
    settings = processes.folder / "pgbouncer.ini"
    settings.write_text(
        f"""[databases]
* = host={sockets} port={processes.environment["PGPORT"]}
[pgbouncer]
unix_socket_dir = {sockets}
listen_port = {PORT}
auth_type = trust
auth_file = {users}
pool_mode = transaction
"""
    )
    # It refuses to run as root.
    as_owner = ["-u", sockets.owner()] if os.geteuid() == 0 else []
    processes.start("pgbouncer", [PGBOUNCER, *as_owner, str(settings)])
    return sockets / f".s.PGSQL.{PORT}"
