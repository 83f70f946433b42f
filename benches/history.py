"""Measures the history on a small, a busy and a large queue: how long its readers take, and what it costs the exporter.

It records some minutes of each queue, and repeats them with earlier times until they fill an hour and a week.
"""

import argparse
import fcntl
import os
import pty
import re
import select
import statistics
import struct
import subprocess
import tempfile
import termios
import time
from collections.abc import Iterator
from compression import zstd
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

from benches.peers.server import Server

TIME = re.compile(rb'"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)')
MILLISECONDS = re.compile(rb'(_ms":)(\d{13})')
NAME = re.compile(r"(.*-)(\d{8}T\d{6})(.*)")
HOUR = timedelta(hours=1)

TABLE = """
create table tasks (id bigserial primary key, job_type text not null, payload jsonb not null default '{}',
  status text not null default 'ready', run_at timestamptz not null default now(), created_at timestamptz not null default now(),
  attempts int not null default 0, locked_by text, locked_until timestamptz, finished_at timestamptz, last_error text);
create index on tasks (status, run_at);
create index on tasks (finished_at);
insert into tasks (job_type, status, attempts, finished_at) select 'type-0', 'done', 1, now() from generate_series(1, 20);
insert into tasks (job_type) values ('type-0');
insert into tasks (job_type, status, attempts, locked_by, locked_until) values ('type-0', 'running', 1, 'w', now() + '5 min');
"""

TRAFFIC = """
do $$ begin loop
  insert into tasks (job_type) select 'type-' || floor(random() * {types}) from generate_series(1, {rate});
  update tasks set status = 'running', attempts = 1, locked_by = 'worker-' || id % {workers}, locked_until = now() + '10 min'
    where status = 'ready';
  update tasks set status = 'done', finished_at = now(), locked_by = null, locked_until = null
    where status = 'running' and id <= currval('tasks_id_seq') - {leases};
  commit;
  perform pg_sleep(1);
  commit;
end loop; end $$
"""


@dataclass(frozen=True)
class Size:
    name: str
    rate: int
    types: int
    workers: int
    leases: int


SIZES = [Size("small", 1, 3, 2, 2), Size("busy", 20, 30, 20, 20), Size("large", 20, 300, 100, 2000)]


class Site:
    """A database with its traffic, and a configuration that names a history."""

    def __init__(self, server: Server, program: Path, home: Path, size: Size) -> None:
        self.program, self.home, self.psql = program, home, server.bin / "psql"
        self.environment = os.environ | server.environment | {"TERM": "xterm-256color", "LANG": "C.UTF-8"}
        self.environment |= {"PGDATABASE": size.name, "XDG_CONFIG_HOME": str(home), "XDG_STATE_HOME": str(home)}
        self.sql(f"create database {size.name}", "postgres")
        self.sql(TABLE, size.name)
        profile = self.run("profile", "suggest", "tasks")
        (home / "pgwake/profiles").mkdir(parents=True)
        (home / "pgwake/profiles/tasks.toml").write_bytes(profile)
        (home / "pgwake/config.toml").write_text(f'[history]\nfolder = "{home}/history"\n')
        (home / "pgwake/plain.toml").write_text("")
        self.sql(f"insert into tasks (job_type) select 'type-' || n % {size.types} from generate_series(1, {size.leases}) n", size.name)

    def sql(self, text: str, database: str) -> None:
        subprocess.run([self.psql, "-Xq", "-d", database, "-c", text], env=self.environment, check=True)

    def run(self, *words: str) -> bytes:
        return subprocess.run([self.program, *words], env=self.environment, capture_output=True, check=False).stdout

    def time(self, *words: str) -> float:
        began = time.monotonic()
        self.run(*words)
        return time.monotonic() - began

    @contextmanager
    def start(self, *words: str | Path, terminal: int = subprocess.DEVNULL) -> Iterator[subprocess.Popen[bytes]]:
        with subprocess.Popen(words, env=self.environment, stdin=terminal, stdout=terminal, stderr=terminal) as process:
            try:
                yield process
            finally:
                process.terminate()

    @contextmanager
    def on_screen(self, *words: str) -> Iterator[int]:
        near, far = pty.openpty()
        fcntl.ioctl(far, termios.TIOCSWINSZ, struct.pack("HHHH", 36, 120, 0, 0))
        with self.start(self.program, *words, "--theme", "dark", terminal=far) as process:
            yield near
            process.kill()
        os.close(near)
        os.close(far)

    def time_first_frame(self, *words: str) -> float:
        began, shown = time.monotonic(), b""
        with self.on_screen(*words) as terminal:
            while b"Overview" not in shown:
                if not select.select([terminal], [], [], 600)[0]:
                    raise SystemExit(f"pgwake {' '.join(words)} shows no frame: {shown[-300:]!r}")
                shown += os.read(terminal, 65536)
            return time.monotonic() - began


def processor_s(process: subprocess.Popen[bytes]) -> float:
    threads = Path(f"/proc/{process.pid}/task").glob("*/schedstat")
    return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9


def shifted(lines: bytes, by: timedelta) -> bytes:
    def move_time(found: re.Match[bytes]) -> bytes:
        return b'"' + (datetime.fromisoformat(found[1].decode()) + by).isoformat().encode()

    def move_milliseconds(found: re.Match[bytes]) -> bytes:
        return found[1] + b"%d" % (int(found[2]) + by // timedelta(milliseconds=1))

    return MILLISECONDS.sub(move_milliseconds, TIME.sub(move_time, lines))


def fill_week(folder: Path, length: timedelta) -> None:
    """Only the last hour and one in the middle are real files. The others are there for their names."""
    (file,) = folder.glob("*.zst")
    name = NAME.fullmatch(file.name)
    assert name is not None
    # An earlier copy must not seem to be of a server that was restored since.
    lines = re.sub(rb'"flushed":\d+', b'"flushed":0', zstd.decompress(file.read_bytes()))
    began = datetime.strptime(name[2], "%Y%m%dT%H%M%S").replace(tzinfo=UTC)
    ago = length
    while ago < timedelta(days=6, hours=23):
        is_real = ago <= HOUR or abs(ago - timedelta(days=3)) <= HOUR
        path = folder / f"{name[1]}{began - ago:%Y%m%dT%H%M%S}{name[3]}"
        path.write_bytes(zstd.compress(shifted(lines, -ago)) if is_real else b"")
        path.chmod(0o640)
        ago += length if is_real else timedelta(minutes=10)


def fill_hour(recording: Path, length: timedelta) -> None:
    header, lines = recording.read_bytes().split(b"\n", 1)
    lines = lines[: lines.rindex(b"\n") + 1]
    with recording.open("wb") as file:
        file.write(header + b"\n")
        for turn in range(HOUR // length):
            later_ms = turn * length // timedelta(milliseconds=1)
            for line in shifted(lines, turn * length).splitlines(keepends=True):
                time_ms, rest = line.removeprefix(b'{"mono_ms":').split(b",", 1)
                file.write(b'{"mono_ms":%d,%s' % (int(time_ms) + later_ms, rest))


def measure(site: Site, size: Size, length: timedelta) -> dict[str, str]:
    recording, folder = site.home / "hour.jsonl", site.home / "history"
    metrics = (site.program, "metrics", "--address", "127.0.0.1:0")
    with site.start(site.psql, "-Xq", "-c", TRAFFIC.format(**vars(size))):
        with (
            site.start(*metrics) as keeping,
            site.start(*metrics, "--config", site.home / "pgwake/plain.toml") as plain,
            site.on_screen("--no-history", "--record", str(recording)) as terminal,
        ):
            end = time.monotonic() + length.total_seconds() - 1
            while time.monotonic() < end:
                if select.select([terminal], [], [], 0.2)[0]:
                    os.read(terminal, 65536)
            figures = {"the exporter's processor time, with and without": f"{processor_s(keeping):.2f} s, {processor_s(plain):.2f} s"}
        week_mb = sum(file.stat().st_size for file in folder.glob("*.zst")) * (timedelta(days=7) / length) / 1e6
        figures["a week without a limit"] = f"{week_mb:.0f} MB"
        # The exporter goes on meanwhile, so that the history has no gap.
        recorded = site.home / "recorded"
        folder.rename(recorded)
        with site.start(*metrics):
            fill_week(recorded, length)
            for file in recorded.glob("*.zst"):
                file.rename(folder / file.name)
            time.sleep(6)
            for words in (("check", "-t", "100s"), ("status",)):
                times = [statistics.median(site.time(*words, *more) for _ in range(3)) for more in ((), ("--no-history",))]
                figures[f"{words[0]}, with and without"] = f"{times[0]:.2f} s, {times[1]:.2f} s"
            times = [site.time_first_frame(*more) for more in ((), ("--no-history",))]
            figures["the dashboard's first frame, with and without"] = f"{times[0]:.2f} s, {times[1]:.2f} s"
    site.sql(f"drop database {size.name} with (force)", "postgres")
    figures["history --at 3d"] = f"{site.time_first_frame('history', '--at', '3d'):.2f} s"
    figures["history --at 3d -o -"] = f"{site.time('history', '--at', '3d', '-o', '-'):.2f} s"
    fill_hour(recording, length)
    figures["replay --at the end of an hour at 1 s"] = f"{site.time_first_frame('replay', str(recording), '--at', '1h'):.2f} s"
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="run.sh history", description=__doc__)
    parser.add_argument("program", type=Path, help="a release build of pgwake")
    parser.add_argument("--minutes", type=int, default=3, choices=range(1, 10), help="how long each queue is recorded")
    parser.add_argument("--only", choices=[size.name for size in SIZES])
    arguments = parser.parse_args()
    server = Server({})
    try:
        for size in SIZES:
            if arguments.only not in (None, size.name):
                continue
            with tempfile.TemporaryDirectory() as home:
                site = Site(server, arguments.program.resolve(), Path(home), size)
                for what, figure in measure(site, size, timedelta(minutes=arguments.minutes)).items():
                    print(f"| {size.name} | {what} | {figure} |", flush=True)
    finally:
        server.stop()


if __name__ == "__main__":
    main()
