"""River's leader, which makes scheduled jobs and retries available, is lost."""

from .libraries import NAMED
from .scenario import Truth, fault, healthy
from .stage import MOST_WAITING, Stage
from .workload import USUAL_JOBS, Job

WITH_LEADER = (NAMED["river"],)
TRAFFIC = (*USUAL_JOBS, Job(delay=6))


@healthy(WITH_LEADER)
def leader_is_killed(stage: Stage) -> None:
    """The leader is killed between two jobs. The other client takes over when the lease of the leader has ended."""
    leader = stage.warm_up(traffic=TRAFFIC)
    stage.start_worker()
    stage.traffic = ()
    stage.wait(14)
    leader.kill()
    stage.traffic = TRAFFIC
    stage.wait(45)
    stage.ensure_workers_keep_up(MOST_WAITING)


@fault(
    Truth(("scheduled-overdue",), (), 30, "a new leader is elected within 21 s, and its scheduler runs every 5 s"),
    WITH_LEADER,
)
def no_leader_is_elected(stage: Stage) -> None:
    """Every election fails. New jobs still run, but scheduled ones stay where they are."""
    stage.warm_up(traffic=TRAFFIC)
    stage.begin_fault()
    stage.sql("delete from river_leader; alter table river_leader add check (false)")
