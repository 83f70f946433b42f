"""Groups of findings, and of reasons, that the truths of several faults share."""

from math import inf

from .libraries import Library

#: True wherever due jobs wait longer and longer.
JOBS_WAIT = ("oldest-ready", "falling-behind")
#: True wherever due jobs wait and none starts.
STANDSTILL = (*JOBS_WAIT, "nothing-starts")
#: True while a job that no live worker runs is still marked as running.
STALE_LEASE = ("leases-expired", "job-runs-long", "nothing-finishes")

#: A job that keeps no other waiting may run for this many seconds without an alarm.
LONG_RUN = 300

NOTHING_STARTS_FOR_5S = "jobs started at the next poll or sooner, and now fifteen have waited for up to 5 s"
WAITS_10S = "jobs started within about a second, and now one has waited ten times as long"
RUNS_10S = "jobs of this type took 0.1 s, and this one has run a hundred times as long"
HEARTBEAT = "the library's own limit for a missing heartbeat"


def names_of_a_hang(library: Library) -> tuple[str, ...]:
    """The findings that name a job that never ends."""
    if library.locks_rows:
        return ("job-runs-long", "rows-locked")
    if library.dead_after is None and library.rescue_after is not None:
        # Its lease has a fixed length, and nobody renews it.
        return ("job-runs-long", "leases-expired", "job-repeats")
    return ("job-runs-long",)


def symptoms_of_a_hang(library: Library) -> tuple[str, ...]:
    """A batch waits for its hanging job. And one that's handed out again and again fills the worker."""
    comes_back = library.dead_after is None and (library.rescue_after or inf) <= LONG_RUN
    return ("nothing-finishes", "stopped", *STANDSTILL) if library.waits_for_batch or comes_back else ()
