"""pgmq's schema, client and counts. It has no worker, so this is the usual loop: read, run, delete."""

import asyncio
import os
import sys
import threading

import psycopg
from kit import HOUR, Fields, add_jobs, main, query, run_job_blocking, wait_for_stop
from pgmq import SyncPGMQueue
from pgmq.install import get_embedded_install_sql, install_pgmq_sql
from psycopg.conninfo import make_conninfo

# The client doesn't read libpq's variables.
CONNECTION = make_conninfo(
    host=os.environ["PGHOST"],
    port=os.environ["PGPORT"],
    user=os.environ["PGUSER"],
    password=os.environ.get("PGPASSWORD"),
    dbname=os.environ["PGDATABASE"],
)


def connect(pool_size: int = 1) -> SyncPGMQueue:
    return SyncPGMQueue(conn_string=CONNECTION, init_extension=False, pool_size=pool_size)


def consume(client: SyncPGMQueue, queue: str, lease: int | None, stop: threading.Event) -> None:
    while not stop.is_set():
        try:
            for message in client.read_with_poll(queue, vt=lease):
                run_job_blocking({"id": message.msg_id, **message.message})
                client.delete(queue, message.msg_id)
        except ConnectionError:
            # The job failed. Its message comes back at its visibility timeout.
            continue
        except psycopg.Error as error:
            print(error, file=sys.stderr)
            stop.wait(1)


def install(setup: Fields) -> None:
    """Runs the SQL that comes with the client, instead of creating the extension."""
    with psycopg.connect(CONNECTION) as connection:
        install_pgmq_sql(get_embedded_install_sql(), conn=connection)
    client = connect()
    for kind in setup["kinds"]:
        client.create_queue(kind)
        if setup.get("eager"):
            client.enable_notify(kind)
    client.close()


async def produce() -> list[str]:
    client = connect()

    async def add(job: Fields) -> int:
        return await asyncio.to_thread(client.send, job["kind"], job, delay=job["delay"] or None)

    ids = await add_jobs(add, psycopg.Error)
    client.close()
    return ids


async def work(worker: Fields) -> None:
    queues = worker["kinds"] * worker["concurrency"]
    client = connect(len(queues))
    stop = threading.Event()
    lease = HOUR if worker.get("patient") else None
    readers = [threading.Thread(target=consume, args=[client, queue, lease, stop]) for queue in queues]
    for reader in readers:
        reader.start()
    await wait_for_stop()
    stop.set()
    for reader in readers:
        reader.join()
    client.close()


async def counts(kinds: list[str]) -> Fields:
    client = connect()
    total = dict.fromkeys(("ready", "scheduled", "running", "failed"), 0)
    for kind in kinds:
        own = client.metrics(kind)
        # Its own counts don't tell messages that were read from those that were delayed.
        [(read,)] = await query(f"select count(*) from pgmq.q_{kind} where vt > now() and read_ct > 0")
        total["ready"] += own.queue_visible_length
        total["scheduled"] += own.queue_length - own.queue_visible_length - read
        total["running"] += read
    client.close()
    return total


if __name__ == "__main__":
    main(install, produce, work, counts)
