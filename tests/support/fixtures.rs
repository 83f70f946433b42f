//! Made-up readings of a queue, for tests that don't need a server.

#![allow(dead_code, missing_docs)]

use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};
use pgwake::model::*;
use pgwake::tui::state::Setup;

/// When every fixture is drawn, in seconds since the start.
pub const END: u64 = 300;

pub fn now_at(seconds: f64) -> Now {
    let wall = DateTime::parse_from_rfc3339("2026-03-01T21:26:07Z").unwrap().to_utc();
    Now {
        mono: Duration::from_secs_f64(seconds),
        wall: wall + TimeDelta::milliseconds((seconds * 1e3) as i64),
    }
}

/// The server's clock, which is 7 s ahead of the client's.
pub fn server_time(seconds: u64) -> DateTime<Utc> {
    now_at(seconds as f64).wall + TimeDelta::seconds(7)
}

/// The pace of a queue that has been watched from the start, and in which nothing was seen to move.
pub fn still() -> Pace {
    Pace { known_since: Some(server_time(0)), ..Pace::default() }
}

pub fn setup() -> Setup {
    let mut setup = Setup::new("shop@db-1:5432/orders");
    setup.label = Some("PROD".into());
    setup.bar = Some("red".into());
    setup
}

/// The preview of an operation that matches `jobs` jobs.
pub fn preview(operation: Operation, target: &str, typing: Option<(&str, &str)>, jobs: usize) -> Preview {
    let effect = match &operation {
        Operation::Jobs { action: JobAction::Release, .. } => {
            "It becomes ready again, and any worker can take it."
        }
        Operation::Jobs { action: JobAction::Retry, .. } => {
            "It becomes ready and due now. If its attempts are used up, one more is allowed."
        }
        Operation::Jobs { action: JobAction::GiveUp, .. } => "It is marked failed and won't run again.",
        Operation::Jobs { .. } => "It becomes due now. A worker runs it when its turn comes.",
        _ => "Workers that listen there look for jobs. No job is changed.",
    };
    let mut preview = Preview::new(operation, target, effect);
    preview.facts.push(("queue".into(), "jobs  pgwake.jobs".into()));
    preview.sql = "with pick as materialized (\n  select t.ctid as at from pgwake.jobs t\n)".into();
    if let Some((what, text)) = typing {
        preview.typed_confirmation = Some((what.into(), text.into()));
        preview.warnings.push(
            "This lease hasn't expired: mail-worker-3 may be running the job right now, and then it runs twice."
                .into(),
        );
    }
    let job = |n: usize| ShownJob {
        id: n.to_string(),
        place: format!("(0,{n})"),
        version: "1 1".into(),
        state: None,
        traits: None,
        new_due: None,
    };
    preview.jobs = (1..=jobs).map(job).collect();
    preview
}

pub fn server() -> Server {
    let queue = |name: &str, channel: &str| QueueFacts {
        release: None,
        asks_before: Vec::new(),
        is_guessed: false,
        is_channel_assumed: false,
        possible_channels: None,
        name: name.into(),
        relation: format!("pgwake.{name}"),
        channel: Some(channel.into()),
        channels: vec![channel.into()],
        work: None,
        library: None,
    };
    Server {
        why_unencrypted: None,
        address: "shop@db-1:5432/orders".into(),
        version: "15.18".into(),
        role: Role::Primary,
        read_only: None,
        pid: 4100,
        queues: vec![queue("jobs", "pgwake_work"), queue("outbox", "pgwake_outbox")],
        unlisted: 0,
        denied: Vec::new(),
        unread: Vec::new(),
    }
}

/// A sample of an empty queue, with no read errors.
pub fn quiet(second: u64) -> Sample {
    let at = server_time(second);
    let mut s = Sample::empty("jobs", at);
    s.pass = second;
    s.activity.pace = Some(still());
    let zero = || Reading::exact(0u64, at);
    s.counts = Counts {
        ready: zero(),
        scheduled: zero(),
        running: zero(),
        expired: zero(),
        failed: zero(),
        ..Counts::default()
    };
    s.next_scheduled = Reading::exact(None, at);
    s.vitals = Vitals {
        oldest_ready: Reading::exact(None, at),
        queue_usage: Reading::exact(0.0, at),
        claim_success: Reading::exact(None, at),
        claim_errors: Reading::exact(None, at),
        claim_p99_ms: Reading::exact(None, at),
        recovery_p95: Reading::exact(None, at),
        reconnects: Reading::exact(0, at),
        fallback_share: Reading::exact(None, at),
    };
    s.flow = Flow {
        arrived: Reading::exact(0.0, at),
        done: Reading::exact(0.0, at),
        failed: Reading::exact(0.0, at),
    };
    s.leases = Reading::exact(Vec::new(), at);
    s.holders = Reading::exact(Vec::new(), at);
    s.workers = Reading::exact(Vec::new(), at);
    s.sessions = Reading::exact(Vec::new(), at);
    s.notify_lock = Reading::exact(NotifyLock::default(), at);
    s.connections = Reading::exact((14, 100), at);
    s.evidence = Evidence {
        old_snapshot: Reading::exact(None, at),
        table_locks: Reading::exact(Vec::new(), at),
        locked_rows: Reading::exact(LockedRows::default(), at),
        queue_growth: Reading::exact(0.0, at),
        row_security: Reading::exact(false, at),
        behind: Reading::unknown(Trouble::NotApplicable("not a standby".to_owned())),
        longest_transaction: Reading::exact(None, at),
        hidden: Reading::exact(Hidden::default(), at),
        read_only: Reading::exact(false, at),
    };
    s.cost = Cost { pass_ms: 2.1, interval_ms: 1000, effective_ms: 1000 };
    s
}

pub fn worker_row(name: &str, second: u64, seen_ago: i64) -> WorkerRow {
    let at = server_time(second);
    WorkerRow {
        name: name.into(),
        queue: "jobs".into(),
        host: "app-1".into(),
        pid: 812,
        version: "0.1.0".into(),
        started_at: at - TimeDelta::hours(2),
        seen_at: at - TimeDelta::seconds(seen_ago),
        counters: Counters {
            found_startup: 40,
            found_notify: 9_000 + second as i64,
            found_fallback: 310,
            found_reconnect: 120,
            found_timed: 290,
            claims_got: 1_800,
            claims_empty: 411,
            claims_contended: 33,
            claims_error: 1,
            jobs_done: 9_400,
            jobs_failed: 61,
            jobs_lost: 2,
            jobs_deferred: 5,
            wakeups: 812,
        },
        reconnects: 2,
        recovery: Percentiles { p50: Some(620.0), p95: Some(800.0), p99: Some(800.0) },
        wake_latency: Percentiles { p50: Some(131.0), p95: Some(239.0), p99: Some(1_260.0) },
        claim: Percentiles { p50: Some(0.6), p95: Some(2.4), p99: Some(9.1) },
        budget: BudgetState::Open,
        types: Vec::new(),
        backend: None,
        idle_s: None,
        connected: None,
    }
}

pub fn lease(second: u64, id: u64, holder: &str, held_s: i64, left_s: i64) -> Lease {
    let at = server_time(second);
    Lease {
        id: id.to_string(),
        token: format!("0b1c{id:04x}-7d1e-4c55-9a66-0a3b5e5f7a10"),
        holder: holder.into(),
        job_type: ["mail.send", "invoice.render", "search.index"][id as usize % 3].into(),
        named_queue: None,
        expires: Some(at + TimeDelta::seconds(left_s)),
        attempts: Some(1 + id as i64 % 3),
        max_attempts: Some(5),
        expiries: None,
        since: Some(at - TimeDelta::seconds(held_s)),
        ..Lease::default()
    }
}

/// Sets the sample's leases, and derives its holders and its running and expired counts from them.
/// Each of `beats` is a worker's name, the seconds since its last heartbeat, and its backend pid.
pub fn hold(s: &mut Sample, mut leases: Vec<Lease>, beats: &[(&str, Option<i64>, Option<i32>)]) {
    let at = s.taken_at;
    leases.sort_by_key(|l| l.expires);
    let mut holders: Vec<Holder> = Vec::new();
    for l in &leases {
        if !holders.iter().any(|h| h.name == l.holder) {
            let beat = beats.iter().find(|(n, _, _)| *n == l.holder);
            holders.push(Holder {
                name: l.holder.clone(),
                held: 0,
                expired: 0,
                oldest_since: None,
                next_expiry: None,
                heartbeat: beat.and_then(|b| b.1).map(|ago| at - TimeDelta::seconds(ago)),
                backend: beat.and_then(|b| b.2),
            });
        }
        let h = holders.iter_mut().find(|h| h.name == l.holder).unwrap();
        h.held += 1;
        h.expired += u64::from(l.is_expired(at));
        h.oldest_since = h.oldest_since.into_iter().chain(l.since).min();
        h.next_expiry = h.next_expiry.into_iter().chain(l.expires).min();
    }
    s.counts.running = Reading::exact(leases.len() as u64, at);
    s.counts.expired = Reading::exact(leases.iter().filter(|l| l.is_expired(at)).count() as u64, at);
    s.leases = Reading::exact(leases, at);
    s.holders = Reading::exact(holders, at);
}

pub fn flowing(t: u64, arrived: f64, done: f64, ready: u64) -> Sample {
    let mut s = quiet(t);
    let at = s.taken_at;
    s.counts.ready = Reading::exact(ready, at);
    s.counts.scheduled = Reading::at_least(10_000, at);
    s.counts.failed = Reading::exact(37, at);
    s.next_scheduled = Reading::exact(Some(12.0), at);
    s.vitals.oldest_ready = Reading::exact((ready > 0).then_some(0.4 + (t % 7) as f64 / 10.0), at);
    s.vitals.queue_usage = Reading::exact(0.000012, at);
    s.vitals.claim_success = Reading::exact(Some(0.982), at);
    s.vitals.claim_p99_ms = Reading::exact(Some(2.4), at);
    s.vitals.recovery_p95 = Reading::exact(Some(0.8), at);
    s.vitals.reconnects = Reading::exact(2, at);
    s.vitals.fallback_share = Reading::exact(Some(0.0), at);
    s.flow.arrived = Reading::exact(arrived, at);
    s.flow.done = Reading::exact(done, at);
    s.workers =
        Reading::exact(vec![worker_row("mail-worker-3", t, 2), worker_row("mail-worker-4", t, 1)], at);
    let leases = vec![lease(t, 4711, "mail-worker-3", 1, 119), lease(t, 4712, "mail-worker-4", 0, 119)];
    hold(&mut s, leases, &[("mail-worker-3", Some(2), Some(4242)), ("mail-worker-4", Some(1), Some(4243))]);
    s
}
