"""django-tasks: its own migrations, client, worker (db_worker) and counts (the model's query sets).

In the older releases the database backend is part of django-tasks, and django-tasks-db isn't used.
"""

import datetime
import json
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import django
from django.conf import settings
from django.core.management import call_command
from peer_kit import HOLDS, say

APP = "django_tasks.backends.database" if "PEER_RELEASE" in os.environ else "django_tasks_db"
settings.configure(
    INSTALLED_APPS=["django_tasks", APP],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}},
    TASKS={"default": {"BACKEND": f"{APP}.DatabaseBackend"}},
    TIME_ZONE="America/New_York",
    USE_TZ=True,
)
django.setup()

from django.apps import apps
from django_tasks import task

results = apps.get_model("django_tasks_database", "DBTaskResult").objects


@task()
def send():
    if HOLDS:
        time.sleep(3600)


@task()
def fail():
    raise RuntimeError("it does not work")


def migrate():
    call_command("migrate", verbosity=0)
    return {}


def drain():
    call_command("db_worker", batch=True, verbosity=0)
    return {}


def finish():
    for which in (send, send, fail, fail, fail):
        which.enqueue()
    drain()
    return {"done": 2, "failed": 3}


def hold():
    ids = [str(send.enqueue().id) for _ in range(2)]
    # A worker runs one task at a time.
    for _ in ids:
        subprocess.Popen([sys.executable, __file__, "drain"], stdout=subprocess.DEVNULL)
    end = time.monotonic() + 60
    while results.running().count() < 2:
        if time.monotonic() > end:
            raise SystemExit("not within 60 s: both are held")
        time.sleep(0.1)
    say({"holding": ids})
    time.sleep(3600)


def wait():
    later = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1)
    for which in [send] * 5 + [send.using(run_after=later)] * 4:
        which.enqueue()
    return {"ready": 5, "scheduled": 4}


def counts():
    ready, running = results.ready().count(), results.running().count()
    return {
        "ready": ready,
        "scheduled": results.count() - results.finished().count() - ready - running,
        "running": running,
        "failed": results.failed().count(),
    }


if __name__ == "__main__":
    # Django's models can't be used in a coroutine, so this doesn't use the kit's main.
    print(json.dumps({f.__name__: f for f in (migrate, drain, finish, hold, wait, counts)}[sys.argv[1]]()))
