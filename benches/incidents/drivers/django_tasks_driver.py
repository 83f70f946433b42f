"""The schema, client and worker (db_worker) of django-tasks-db. Each kind of job has its own queue."""

import asyncio
import multiprocessing
import os
import signal

import django
from asgiref.sync import sync_to_async
from django.conf import settings
from django.core.management import call_command
from django.db import Error, connection
from django_tasks import task
from kit import Fields, add_jobs, main, report_start, run_job_blocking

settings.configure(
    INSTALLED_APPS=["django_tasks", "django_tasks_db"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}},
    TASKS={
        "default": {"BACKEND": "django_tasks_db.DatabaseBackend", "QUEUES": ["mail", "invoice", "report"]},
    },
)
django.setup()


@task(queue_name="mail")
def run_task(job: Fields) -> None:
    run_job_blocking(job)


def enqueue(job: Fields) -> None:
    try:
        run_task.using(queue_name=job["kind"]).enqueue(job)
    except Error:
        # Django drops a broken connection at the end of a request, and there is none here.
        connection.close()
        raise


def run_worker(kinds: list[str]) -> None:
    call_command("db_worker", queue_name=",".join(kinds), verbosity=0)


async def install() -> None:
    await asyncio.to_thread(call_command, "migrate", verbosity=0)


async def produce() -> None:
    await add_jobs(sync_to_async(enqueue), Error)


async def work(worker: Fields) -> None:
    """A worker runs one task at a time, so this forks several."""
    fork = multiprocessing.get_context("fork")
    children = [fork.Process(target=run_worker, args=[worker["kinds"]]) for _ in range(worker["concurrency"])]
    for child in children:
        child.start()
    # The signal goes to the whole process group, so the workers get it too.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    report_start()
    for child in children:
        child.join()


if __name__ == "__main__":
    main(install, produce, work)
