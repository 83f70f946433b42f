"""Procrastinate 2.0 to 3.3 behind one interface."""

import inspect
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import procrastinate
from peer_kit import URL, run_send

app = procrastinate.App(connector=procrastinate.PsycopgConnector(conninfo=URL))
manager = app.job_manager
IS_2 = os.environ["PEER_RELEASE"].startswith("2.")
CAN_CANCEL = hasattr(manager, "cancel_job_by_id_async")


@app.task(name="send", queue="mail", pass_context=True)
async def send(context):
    await run_send(context.job.id)


@app.task(name="break", queue="mail", pass_context=True, retry=2)
async def fail(context):
    await run_send(context.job.id)
    raise RuntimeError("it does not work")


async def fetch(queue):
    if "worker_id" in inspect.signature(manager.fetch_job).parameters:
        return await manager.fetch_job([queue], await manager.register_worker())
    return await manager.fetch_job([queue])


async def work(**options):
    """Runs a worker until it finds no job."""
    await app.run_worker_async(wait=False, install_signal_handlers=False, **options)
