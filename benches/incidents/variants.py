"""Circumstances under which a scenario is played again."""

from dataclasses import dataclass

from .servers import READER, WATCHER
from .symptoms import JOBS_WAIT


@dataclass(frozen=True)
class Variant:
    name: str = ""
    story: str = ""
    #: pgwake's role.
    role: str = WATCHER
    #: Jobs that wait before the first worker starts.
    backlog: int = 0
    #: Deleted jobs that an old snapshot keeps in the table.
    dead_rows: int = 0
    #: Whether the workers connect through PgBouncer.
    pooler: bool = False
    #: Findings that are true all the time, because of the variant.
    true_findings: tuple[str, ...] = ()


PLAIN = Variant()
LARGE = Variant("large", "300,000 jobs wait.", backlog=300_000, true_findings=JOBS_WAIT)
OLD_SNAPSHOT = Variant(
    "old-snapshot",
    "An old snapshot keeps 100,000 dead rows.",
    dead_rows=100_000,
    true_findings=("old-snapshot", "claim-slow"),
)
SELECT_ONLY = Variant("select-only", "pgwake's role may only select.", role=READER)
POOLER = Variant("pgbouncer", "The workers are behind PgBouncer, in transaction mode.", pooler=True)
