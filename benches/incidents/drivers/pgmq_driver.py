"""pgmq's schema and client. It has no worker, so this is the usual loop: read, run, delete."""

import asyncio
import os
import signal
import sys
import threading

import psycopg
from kit import Fields, add_jobs, main, report_start, run_job_blocking
from pgmq import SyncPGMQueue
from pgmq.install import get_embedded_install_sql, install_pgmq_sql
from psycopg.conninfo import make_conninfo

KINDS = ("mail", "invoice", "report")
# The client doesn't read libpq's variables.
CONNECTION = make_conninfo(
    host=os.environ["PGHOST"],
    port=os.environ["PGPORT"],
    user=os.environ["PGUSER"],
    dbname=os.environ["PGDATABASE"],
)


def connect(pool_size: int = 1) -> SyncPGMQueue:
    return SyncPGMQueue(conn_string=CONNECTION, init_extension=False, pool_size=pool_size)


def consume(client: SyncPGMQueue, queue: str, stop: threading.Event) -> None:
    while not stop.is_set():
        try:
            for message in client.read_with_poll(queue):
                run_job_blocking(message.message)
                client.delete(queue, message.msg_id)
        except ConnectionError:
            # The job failed. Its message comes back at its visibility timeout.
            continue
        except psycopg.Error as error:
            print(error, file=sys.stderr)
            stop.wait(1)


async def install() -> None:
    with psycopg.connect(CONNECTION) as connection:
        install_pgmq_sql(get_embedded_install_sql(), conn=connection)
    client = connect()
    for kind in KINDS:
        client.create_queue(kind)
    client.close()


async def produce() -> None:
    client = connect()
    await add_jobs(lambda job: asyncio.to_thread(client.send, job["kind"], job), psycopg.Error)
    client.close()


async def work(worker: Fields) -> None:
    queues = worker["kinds"] * worker["concurrency"]
    client = connect(len(queues))
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    readers = [threading.Thread(target=consume, args=[client, queue, stop]) for queue in queues]
    for reader in readers:
        reader.start()
    report_start()
    for reader in readers:
        reader.join()
    client.close()


if __name__ == "__main__":
    main(install, produce, work)
