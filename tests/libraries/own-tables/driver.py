"""A producer and a worker in plain SQL, for a hand-written table. library.toml has the statements."""

import json
import os
import signal
import socket
import sys
import threading
import tomllib
from pathlib import Path

import psycopg
from kit import Fields, main, note, report_start, run_job_blocking
from psycopg.rows import dict_row

TABLE = tomllib.loads(Path(__file__).with_name("library.toml").read_text())["incidents"][os.environ["LIBRARY"]]
SQL = TABLE["sql"]
stopping = threading.Event()
woken = threading.Event()


def connect() -> psycopg.Connection[Fields]:
    # Without prepared statements, it also works behind a pooler.
    return psycopg.connect(autocommit=True, prepare_threshold=None, row_factory=dict_row)


def install(_setup: Fields) -> None:
    connect().execute(SQL["create"])


def produce() -> None:
    connection = connect()
    report_start()
    for line in sys.stdin:
        job = json.loads(line)
        connection.execute(SQL["add"], {"kind": job["kind"], "payload": line})
        note("added", job)


def run_one(connection: psycopg.Connection[Fields], kinds: list[str]) -> bool:
    """Returns whether it has done a job."""
    name = f"{socket.gethostname()}:{os.getpid()}"
    row = connection.execute(SQL["claim"], {"kinds": kinds, "worker": name}).fetchone()
    if row is None:
        return False
    try:
        run_job_blocking(row["payload"])
    except ConnectionError as error:
        connection.execute(SQL["fail"], row | {"error": str(error)})
    else:
        connection.execute(SQL["finish"], row)
    return True


def listen() -> None:
    connection = connect()
    connection.execute(f"listen {TABLE['table']}")
    for _ in connection.notifies():
        woken.set()


def stop(*_: object) -> None:
    stopping.set()
    woken.set()


def serve(kinds: list[str], poll: float) -> None:
    with connect() as connection:
        while not stopping.is_set():
            if TABLE.get("locks_rows"):
                with connection.transaction():
                    was_busy = run_one(connection, kinds)
            else:
                was_busy = run_one(connection, kinds)
            if not was_busy and woken.wait(poll) and not stopping.is_set():
                woken.clear()


def work(worker: Fields) -> None:
    signal.signal(signal.SIGTERM, stop)
    if worker["fallback"] or TABLE.get("listens"):
        threading.Thread(target=listen, daemon=True).start()
    arguments = (worker["kinds"], worker["fallback"] or TABLE["poll"])
    threads = [threading.Thread(target=serve, args=arguments) for _ in range(worker["concurrency"])]
    for thread in threads:
        thread.start()
    report_start()
    for thread in threads:
        thread.join()


if __name__ == "__main__":
    main(install, produce, work)
