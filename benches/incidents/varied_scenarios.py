"""Which scenarios are played again under which circumstances, and on which libraries."""

from .healthy_workloads import steady
from .job_faults import all_jobs_fail, one_job_hangs
from .scenario import vary
from .variants import LARGE, OLD_SNAPSHOT, POOLER, SELECT_ONLY
from .worker_faults import worker_serves_other_queue, worker_stopped

# The row of a job can be copied in these libraries.
vary(LARGE, (steady, worker_stopped, worker_serves_other_queue), ("graphile-worker", "oban", "laravel"))
vary(OLD_SNAPSHOT, (steady, worker_stopped, all_jobs_fail), ("graphile-worker", "oban", "laravel"))
vary(SELECT_ONLY, (steady, worker_stopped, one_job_hangs), ("pg-boss", "procrastinate", "laravel"))
# Their workers need no LISTEN and no prepared statements.
vary(POOLER, (steady, worker_stopped, all_jobs_fail), ("pg-boss", "django-tasks", "own-status"))
