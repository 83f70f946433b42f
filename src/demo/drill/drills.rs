//! The list of drills.

use std::pin::Pin;

use super::fixture::Fixture;
use super::wakeups::Cut;
use super::{DemoError, Report, failover, leases, server, wakeups};

pub struct Drill {
    pub name: &'static str,
    pub breaks: &'static str,
    pub promise: &'static str,
    pub(super) queue: &'static str,
    pub(super) run: for<'a> fn(&'a mut Fixture<'_>) -> DrillFuture<'a>,
}

type DrillFuture<'a> = Pin<Box<dyn Future<Output = Result<Report, DemoError>> + 'a>>;

pub const ALL: &[Drill] = &[
    Drill {
        name: "listener-down",
        breaks: "100 jobs are added while no worker listens",
        promise: "the next worker finds all of them when it starts; each runs once",
        queue: "jobs",
        run: |fixture| Box::pin(wakeups::listener_down(fixture)),
    },
    Drill {
        name: "late-commit",
        breaks: "jobs are committed while a worker starts, or long after they were due",
        promise: "each runs soon after its own wake-up, without waiting for the fallback scan",
        queue: "jobs",
        run: |fixture| Box::pin(wakeups::late_commit(fixture)),
    },
    Drill {
        name: "worker-killed",
        breaks: "a worker process is killed (SIGKILL) while it runs jobs",
        promise: "their leases expire, and all of them run again",
        queue: "jobs",
        run: |fixture| Box::pin(leases::worker_killed(fixture)),
    },
    Drill {
        name: "late-completion",
        breaks: "a worker finishes a job after its lease expired and another worker took it over",
        promise: "the late result changes nothing: the job stays with the new worker",
        queue: "jobs",
        run: |fixture| Box::pin(leases::late_completion(fixture)),
    },
    Drill {
        name: "one-commit",
        breaks: "1000 jobs with a wake-up each are added in one commit",
        promise: "however many of the wake-ups arrive, all 1000 jobs run, each once",
        queue: "jobs",
        run: |fixture| Box::pin(wakeups::one_commit(fixture)),
    },
    Drill {
        name: "wakeups-lost",
        breaks: "jobs are added, and no wake-up is ever sent",
        promise: "no job waits longer than the fallback interval and a claim; each runs once",
        queue: "jobs",
        run: |fixture| Box::pin(wakeups::wakeups_lost(fixture)),
    },
    Drill {
        name: "poison",
        breaks: "the first job in the queue fails every time, and its worker runs one job at a time",
        promise: "it's marked failed after five attempts, and the jobs behind it run",
        queue: "jobs",
        run: |fixture| Box::pin(leases::poison(fixture)),
    },
    Drill {
        name: "worker-stopped",
        breaks: "a worker process gets SIGTERM while it runs jobs",
        promise: "it exits within its grace time and leaves no lease; the next worker runs the rest",
        queue: "jobs",
        run: |fixture| Box::pin(leases::worker_stopped(fixture)),
    },
    Drill {
        name: "outbox-crash",
        breaks: "a publisher crashes with half of its messages published, but not yet marked SENT",
        promise: "all are SENT in the end; the published ones go out twice, and the receiver applies them once",
        queue: "outbox",
        run: |fixture| Box::pin(leases::outbox_crash(fixture)),
    },
    Drill {
        name: "listener-cut",
        breaks: "the LISTEN session is terminated twice while jobs run",
        promise: "the scan after each reconnect finds the missed jobs; no job runs twice at the same time",
        queue: "jobs",
        run: |fixture| Box::pin(wakeups::cut_listener(fixture, &[Cut::Terminated, Cut::Terminated])),
    },
    Drill {
        name: "listener-frozen",
        breaks: "the LISTEN session freezes with its socket open, so that only its heartbeat notices",
        promise: "the scan after the reconnect finds the missed jobs; no job runs twice at the same time",
        queue: "jobs",
        run: |fixture| Box::pin(wakeups::cut_listener(fixture, &[Cut::Frozen])),
    },
    Drill {
        name: "server-restarted",
        breaks: "the server restarts while jobs run, then crashes and recovers",
        promise: "the worker reconnects and runs the rest; every effect is applied once",
        queue: "jobs",
        run: |fixture| Box::pin(server::server_restarted(fixture)),
    },
    Drill {
        name: "failover",
        breaks: "a standby that lags is promoted, and gives the ids of just finished jobs to new ones",
        promise: "no old result counts for a new job: all new jobs run",
        queue: "jobs",
        run: |fixture| Box::pin(failover::failover(fixture)),
    },
    Drill {
        name: "listener-holds-queue",
        breaks: "a listener leaves a transaction open, so the notification queue can't shrink",
        promise: "pgwake shows the queue grow and names only that session; ending it empties the queue",
        queue: "jobs",
        run: |fixture| Box::pin(server::listener_holds_queue(fixture)),
    },
];
