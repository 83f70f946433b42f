"""The schema, client and worker (db_worker) of django-tasks-db. Each kind of job has its own queue.

In the older releases the database backend is part of django-tasks, and django-tasks-db isn't used.
"""

import multiprocessing
import os
import signal

import django
from asgiref.sync import sync_to_async
from django.apps import apps
from django.conf import settings
from django.core.management import call_command
from django.db import Error, connection
from kit import Fields, add_jobs, due_time, main, report_start, run_job_blocking

APP = "django_tasks.backends.database" if "PEER_RELEASE" in os.environ else "django_tasks_db"
settings.configure(
    INSTALLED_APPS=["django_tasks", APP],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}},
    TASKS={"default": {"BACKEND": f"{APP}.DatabaseBackend", "QUEUES": ["mail", "invoice", "report"]}},
    TIME_ZONE="America/New_York",
    USE_TZ=True,
)
django.setup()

# The older releases can be imported only now.
from django_tasks import task


@task(queue_name="mail")
def run_task(job: Fields) -> None:
    run_job_blocking(job)


def enqueue(job: Fields) -> object:
    try:
        return run_task.using(queue_name=job["kind"], run_after=due_time(job)).enqueue(job).id
    except Error:
        # Django drops a broken connection at the end of a request, and there is none here.
        connection.close()
        raise


def run_worker(kinds: list[str]) -> None:
    call_command("db_worker", queue_name=",".join(kinds), verbosity=0)


def install(_setup: Fields) -> None:
    call_command("migrate", verbosity=0)


async def produce() -> list[str]:
    return await add_jobs(sync_to_async(enqueue), Error)


def work(worker: Fields) -> None:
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


def counts(_kinds: list[str]) -> Fields:
    results = apps.get_model("django_tasks_database", "DBTaskResult").objects
    ready, running = results.ready().count(), results.running().count()
    return {
        "ready": ready,
        "scheduled": results.count() - results.finished().count() - ready - running,
        "running": running,
        "failed": results.failed().count(),
    }


if __name__ == "__main__":
    main(install, produce, work, counts)
