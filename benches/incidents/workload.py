"""Jobs and worker settings, in terms that every library's driver understands."""

from dataclasses import dataclass

HOUR = 3600


@dataclass(frozen=True)
class Job:
    #: The task's name. pg-boss and Procrastinate also have a queue of this name.
    kind: str = "mail"
    #: How long it runs.
    ms: int = 100
    #: The probability that an attempt fails.
    fail: float = 0
    #: Whether it kills the process that runs it.
    crash: bool = False
    #: Seconds until it's due.
    delay: float = 0
    #: Jobs with the same key run one at a time.
    key: str | None = None
    #: How often it may be tried. None is the driver's default.
    attempts: int | None = None
    #: Whether it's added by a plain INSERT, without a wake-up. Only for pgwake's queue.
    unannounced: bool = False
    #: Its number in the ledger. The stage sets it.
    id: int = 0


@dataclass(frozen=True)
class Worker:
    kinds: tuple[str, ...] = ("mail", "invoice")
    #: Whether pgwake's worker is told its kinds. Otherwise it takes all. Other workers are always told.
    names_kinds: bool = False
    #: Jobs at a time. pg-boss counts them for each kind.
    concurrency: int = 4
    #: Whether it takes that many jobs with one claim. Only pg-boss needs to be told.
    batches: bool = False
    #: If set, it doesn't listen, and takes all due jobs at this interval in seconds.
    poll: int | None = None
    #: Seconds after which a listening worker looks for jobs anyway. None is the library's default.
    fallback: int | None = None
    #: Seconds after which a dead worker's job runs again. None is the library's default.
    rescue: int | None = None
    #: Only pgwake's worker can be given a name.
    name: str | None = None


#: One second of ordinary traffic.
USUAL_JOBS = (Job("mail"), Job("invoice"), Job("mail"))
HANGING_JOB = Job(ms=HOUR * 1000)
