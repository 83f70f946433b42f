//! Dashboard states for tests, built only from events like those that a real run sends.

use std::sync::LazyLock;

use chrono::{DateTime, TimeDelta, Utc};
use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::text::clean;
use pgwake::tui::state::{App, Msg, Setup, update};

use super::counted::{Counted, keep_groups};
use super::estimated::{add_estimates, start_anew};
pub use super::readings::*;

pub fn send(app: &mut App, seconds: f64, mut event: Message) {
    if let Message::Sample(sample) = &mut event {
        add_estimates(app, sample);
        keep_groups(app, sample);
    }
    update(app, Msg::Event(Box::new(event)), now_at(seconds));
}

pub fn send_counts(app: &mut App, seconds: f64, counted: Counted) {
    counted.put_into_newest_sample(app);
    send(app, seconds, Message::Backlog(Box::new(counted.slow)));
}

/// Defines scenes that are slow to build. Each is built once and then cloned.
macro_rules! scenes {
    ($($name:ident $build:ident)*) => {$(
        pub fn $name() -> App {
            static APP: LazyLock<App> = LazyLock::new($build);
            let app = APP.clone();
            start_anew();
            app
        }
    )*};
}

scenes! {
    working build_working
    calm build_calm
    busy build_busy
    stuck build_stuck
    lost build_lost
    hostile build_hostile
    library build_library
}

pub fn end() -> Now {
    now_at(END as f64 + 0.3)
}

pub fn press(app: &mut App, key: Key) -> Vec<Intent> {
    update(app, Msg::Key(key), end())
}

/// The operation that a popup has just requested a preview of.
pub fn asked(intents: &[Intent]) -> Operation {
    match intents {
        [Intent::Preview(operation)] => operation.clone(),
        other => panic!("no question for the server but {other:?}"),
    }
}

pub fn connected(setup: Setup) -> App {
    let mut app = App::new(setup);
    send(&mut app, 0.1, Message::Link(Link::Up(Box::new(server()))));
    let listen = Listen::Up {
        pid: 4101,
        channels: vec!["pgwake_work".into()],
        phases: Phases { connected_ms: 12, listening_ms: 21 },
        again: false,
    };
    send(&mut app, 0.2, Message::Listen(listen));
    app
}

/// No jobs, and a small table.
pub fn no_backlog(second: u64) -> Counted {
    let at = server_time(second);
    let nothing = || Reading::exact(ByType::default(), at);
    let slow = Backlog {
        queue: "jobs".into(),
        taken_at: at,
        table: Reading::exact(
            TableFacts {
                table_bytes: 16_384,
                index_bytes: 81_920,
                live: Some(0),
                dead: Some(0),
                vacuumed: None,
                autovacuumed: None,
                autovacuums: Some(0),
                vacuuming: false,
            },
            at,
        ),
        vacuum_blockers: Reading::exact(Vec::new(), at),
        inconsistent: Reading::exact(Inconsistent::default(), at),
        triggers: Reading::exact(Vec::new(), at),
        pass_ms: 4.2,
        interval_ms: 15_000,
    };
    Counted {
        ready: nothing(),
        scheduled: nothing(),
        running: nothing(),
        failed: nothing(),
        done: nothing(),
        cancelled: Reading::default(),
        blocked: Reading::default(),
        causes: Reading::exact(Causes::default(), at),
        slow,
    }
}

pub fn looked(second: u64, more: bool, types: &[(&str, u64, Option<f64>)]) -> Reading<ByType> {
    let count = |(name, jobs, edge): &(&str, u64, Option<f64>)| TypeCount {
        at_limit: 0,
        given_up: 0,
        retrying: 0,
        is_estimate: false,
        key: format!("key of {name}"),
        job_type: clean(name),
        named_queue: None,
        jobs: *jobs,
        edge: *edge,
        times: None,
    };
    let seen = types.iter().map(|t| t.1).sum();
    Reading::exact(
        ByType { types: types.iter().map(count).collect(), seen, more, ..ByType::default() },
        server_time(second),
    )
}

pub fn failure_times(
    job_type: &str,
    jobs: u64,
    first: DateTime<Utc>,
    last: DateTime<Utc>,
) -> Vec<FailureTimes> {
    let times =
        FailureTimes { job_type: job_type.into(), jobs, spans: vec![TimeSpan { first, last, jobs }] };
    if jobs > 0 { vec![times] } else { Vec::new() }
}

/// Jobs in every state.
pub fn some_backlog(second: u64) -> Counted {
    let mut b = no_backlog(second);
    let at = b.taken_at;
    b.ready = looked(
        second,
        false,
        &[
            ("mail.send", 900, Some(0.9)),
            ("invoice.render", 301, Some(1.0)),
            ("search.index", 3, Some(0.1)),
        ],
    );
    b.scheduled = looked(
        second,
        true,
        &[("mail.send", 8_000, Some(12.0)), ("report.monthly", 2_000, Some(86_000.0))],
    );
    b.running = looked(second, false, &[("mail.send", 9, None), ("invoice.render", 5, None)]);
    b.failed = looked(second, false, &[("invoice.render", 37, None)]);
    b.done = looked(second, true, &[("mail.send", 900, None), ("report.monthly", 100, None)]).map(|done| {
        let mut done = done.clone();
        for (n, t) in (1..).zip(&mut done.types) {
            let spread = |ms: f64| Percentiles { p50: Some(ms), p95: Some(ms * 4.0), p99: Some(ms * 9.0) };
            t.times = Some(JobTimes { wait: spread(200.0), run: spread(30.0 * f64::powi(20.0, n)) });
        }
        done
    });
    let cause = |text: &str, jobs: u64, last: i64| Cause {
        at_limit: 0,
        is_estimate: false,
        began_earlier: false,
        times: failure_times(
            "invoice.render",
            jobs,
            at - TimeDelta::seconds(9_000),
            at - TimeDelta::seconds(last),
        ),
        given_up: false,
        retrying: 0,
        last_retry: None,
        left_behind: 0,
        cause: clean(text),
        example: Some(format!("{}\n  at render (invoice.rs:41)", text.replace('*', "4711"))),
        example_id: Some("4711".into()),
        jobs,
        types: 1,
        job_type: "invoice.render".into(),
        first: Some(at - TimeDelta::seconds(9_000)),
        last: Some(at - TimeDelta::seconds(last)),
    };
    let causes = vec![cause("HTTP 500 from *", 30, 5), cause("no such customer: *", 7, 600)];
    b.causes = Reading::exact(Causes { causes, seen: 37, ..Causes::default() }, at);
    b.table = Reading::exact(
        TableFacts {
            table_bytes: 1_420_000_000,
            index_bytes: 311_000_000,
            live: Some(2_400_000),
            dead: Some(130_412),
            vacuumed: Some(at - TimeDelta::seconds(140)),
            autovacuumed: Some(at - TimeDelta::seconds(140)),
            autovacuums: Some(1_204),
            vacuuming: false,
        },
        at,
    );
    b
}

/// Its running jobs, and the time of its counts, are those of the newest sample, as the sampler has them.
fn slow(app: &mut App, second: u64, mut backlog: Counted) {
    if let Some(leases) = app.sample().and_then(|sample| sample.leases.current())
        && let Some(running) = backlog.running.current()
    {
        let mut running = running.clone();
        let all = backlog.ready.value().into_iter().flat_map(|ready| &ready.types).chain(&running.types);
        let mut types: Vec<TypeCount> = Vec::new();
        for of in all {
            let jobs = leases.iter().filter(|lease| lease.job_type == of.job_type).count() as u64;
            if jobs > 0 && types.iter().all(|known| known.key != of.key) {
                types.push(TypeCount { jobs, edge: None, ..of.clone() });
            }
        }
        (running.seen, running.types) = (types.iter().map(|of| of.jobs).sum(), types);
        backlog.running = backlog.running.map(|_| running);
    }
    let Counted { ready, scheduled, running, failed, cancelled, blocked, .. } = &mut backlog;
    for jobs in [ready, scheduled, running, failed, cancelled, blocked] {
        if let (Some(counted), Some(sample)) = (jobs.current(), app.sample()) {
            *jobs = Reading::new(counted.clone(), jobs.quality(), sample.taken_at);
        }
    }
    send_counts(app, second as f64, backlog);
}

/// The job list of the type `mail.send`.
pub fn jobs_of_mail(second: u64) -> JobList {
    let at = server_time(second);
    let job = |id: u64, state: JobState, due: i64, n: i64| JobRow {
        id: id.to_string(),
        job_type: "mail.send".into(),
        state: Some(state),
        due: Some(at + TimeDelta::seconds(due)),
        attempts: Some(n),
        max_attempts: Some(5),
        expiries: None,
        holder: (state == JobState::Running).then(|| "mail-worker-7".into()),
        error: (n > 2).then(|| clean("connection to smtp-1 refused\nafter 3 tries")),
        counting: Default::default(),
        ended: (state == JobState::Failed).then(|| at + TimeDelta::seconds(due + 4)),
        ran_s: (state == JobState::Failed).then_some(3.2),
    };
    let jobs = vec![
        job(4700, JobState::Running, -132, 1),
        job(4720, JobState::Running, 118, 2),
        job(4800, JobState::Ready, -252, 0),
        job(4801, JobState::Ready, -250, 3),
        job(4900, JobState::Scheduled, 12, 0),
        job(4400, JobState::Failed, -8_000, 5),
    ];
    JobList {
        queue: "jobs".into(),
        query: JobQuery::of_type("key of mail.send"),
        taken_at: at,
        jobs: Reading::exact(jobs, at),
        searched: 10_000,
        limit: 200,
        progress: Default::default(),
    }
}

/// The details of job 4700, with or without the text of its payload.
pub fn job_4700(second: u64, payload: bool) -> JobDetail {
    let at = server_time(second);
    let row = jobs_of_mail(second).jobs.value().unwrap()[0].clone();
    let facts = JobFacts {
        stored_error: None,
        held_back: None,
        unseen: Vec::new(),
        headline: None,
        worker: None,
        log: Reading::default(),
        expires: row.due,
        run_at: Some(at - TimeDelta::seconds(255)),
        row,
        status: "running".into(),
        key: None,
        created: Some(at - TimeDelta::seconds(600)),
        started: Some(at - TimeDelta::seconds(252)),
        finished: None,
        error: Some("connection to smtp-1 refused\n  at send (mail.rs:41)".into()),
        place: None,
        waits_for: None,
        payload: Payload {
            stored: Some(1_204),
            length: payload.then_some(9_812),
            text: payload.then(|| "{\"to\": \"someone@example.com\", \"subject\": \"hello\"}".into()),
        },
    };
    let past = PastRelease {
        at: at - TimeDelta::hours(3),
        operator: "ops@jump-1".into(),
        holder: "mail-worker-2".into(),
        was_expired: true,
    };
    JobDetail {
        queue: "jobs".into(),
        id: "4700".into(),
        taken_at: at,
        found: Reading::exact(Some(Box::new(facts)), at),
        releases: Reading::exact(vec![past], at),
    }
}

/// The details of a job from `jobs_of_mail`. A failed job has a finish time.
pub fn detail_of(id: &str, second: u64) -> JobDetail {
    let at = server_time(second);
    let list = jobs_of_mail(second);
    let row = list.jobs.value().unwrap().iter().find(|j| j.id == id).expect("a job").clone();
    let failed = row.state == Some(JobState::Failed);
    let facts = JobFacts {
        stored_error: None,
        held_back: None,
        unseen: Vec::new(),
        headline: None,
        worker: None,
        log: Reading::default(),
        expires: None,
        run_at: row.due,
        status: if failed { "failed" } else { "ready" }.into(),
        key: None,
        created: Some(at - TimeDelta::seconds(600)),
        started: None,
        finished: failed.then_some(at - TimeDelta::seconds(90)),
        error: row.error.clone(),
        place: None,
        waits_for: None,
        payload: Payload { stored: Some(1_204), length: None, text: None },
        row,
    };
    JobDetail {
        queue: "jobs".into(),
        id: id.into(),
        taken_at: at,
        found: Reading::exact(Some(Box::new(facts)), at),
        releases: Reading::exact(Vec::new(), at),
    }
}

/// Sessions of every kind.
pub fn sessions() -> Vec<Session> {
    let one = |pid: i32, app: &str, age: Option<f64>, wait: Option<&str>, marks: &[SessionMark]| Session {
        pid,
        user: "shop".into(),
        application: app.into(),
        state: Some(if age.is_some() { "idle in transaction" } else { "idle" }.into()),
        wait: wait.map(Into::into),
        transaction_age: age,
        query: Some("update orders set state = 'paid' where id = 4711".into()),
        marks: marks.to_vec(),
        ..Session::default()
    };
    let behind = |mut s: Session, what: &str, seconds: f64, by: i32| {
        s.state = Some("active".into());
        s.wait = Some("Lock/transactionid".into());
        s.lock = Some(LockWait {
            what: what.into(),
            seconds: Some(seconds),
            by: vec![by],
            ..LockWait::default()
        });
        s
    };
    let wait = [SessionMark::Blocked];
    vec![
        one(4242, "nightly-report", Some(8_040.0), None, &[SessionMark::LongTransaction]),
        one(
            4243,
            "legacy-listener",
            Some(252.0),
            None,
            &[SessionMark::LongTransaction, SessionMark::ProbableListener],
        ),
        one(4250, "admin-psql", Some(95.0), None, &[SessionMark::IdleInTransaction, SessionMark::Blocking]),
        behind(one(4251, "billing", Some(64.0), None, &wait), "a row", 61.0, 4250),
        behind(
            one(4252, "migration", Some(44.0), None, &wait),
            "table pgwake.jobs (AccessExclusiveLock)",
            43.0,
            4251,
        ),
        one(4244, "stuck-monitor", None, Some("Client/ClientWrite"), &[SessionMark::NotReading]),
        one(4101, "pgwake/listen", None, Some("Client/ClientRead"), &[SessionMark::ProbableListener]),
        Session {
            pid: 4260,
            user: "etl".into(),
            application: "hidden-loader".into(),
            hidden: true,
            marks: vec![SessionMark::Blocking],
            ..Session::default()
        },
    ]
}

/// One old snapshot of each kind: a session, a slot, a prepared transaction and a standby.
pub fn vacuum_blockers() -> Vec<VacuumBlocker> {
    let one = |kind, name: &str, about: &str, xids, seconds| VacuumBlocker {
        kind,
        name: name.into(),
        about: about.into(),
        xids,
        seconds,
        ..VacuumBlocker::default()
    };
    let mut slot =
        one(VacuumBlockerKind::Slot, "old_replica", "physical, nobody reads it", Some(90_000), None);
    slot.retained = Some(48_318_382_080);
    let mut report =
        one(VacuumBlockerKind::Session, "nightly-report", "shop", Some(1_204_300), Some(8_040.0));
    report.pid = Some(4242);
    vec![
        report,
        slot,
        one(VacuumBlockerKind::Prepared, "order-4711", "shop in orders", Some(4_100), Some(5_400.0)),
        one(VacuumBlockerKind::Standby, "replica-2", "streaming, async", None, Some(0.2)),
    ]
}

/// Connected to a queue without a single job.
pub fn empty() -> App {
    let mut app = connected(setup());
    for t in 1..=END {
        send(&mut app, t as f64, Message::Sample(Box::new(quiet(t))));
    }
    slow(&mut app, END - 4, no_backlog(END - 4));
    app
}

/// The samples stopped half a minute ago, and no error explains why.
pub fn stale() -> App {
    let mut app = connected(setup());
    for t in 1..=END - 30 {
        send(&mut app, t as f64, Message::Wake(Wake::new("pgwake_work", 3)));
        send(&mut app, t as f64, Message::Sample(Box::new(flowing(t, 3.0, 3.0, 120))));
    }
    slow(&mut app, END - 60, some_backlog(END - 60));
    app
}

/// A role that may connect and nothing else.
pub fn no_privilege() -> App {
    let mut app = connected(setup());
    for t in 1..=END {
        let mut s = Sample::empty("jobs", server_time(t));
        s.activity.pace = Some(still());
        fn no<T>() -> Reading<T> {
            Reading::unknown(Trouble::NoPrivilege)
        }
        s.counts = Counts {
            ready: no(),
            scheduled: no(),
            running: no(),
            expired: no(),
            failed: no(),
            ..Counts::default()
        };
        s.vitals.oldest_ready = no();
        s.vitals.claim_success = no();
        s.vitals.recovery_p95 = no();
        s.vitals.reconnects = no();
        s.vitals.queue_usage = Reading::exact(0.000012, s.taken_at);
        (s.flow.arrived, s.flow.done, s.flow.failed) = (no(), no(), no());
        (s.leases, s.holders, s.workers, s.sessions) = (no(), no(), no(), no());
        (s.notify_lock, s.connections) = (no(), no());
        let hidden = Hidden { sessions: 12, role: "\"watcher\"".into() };
        s.evidence = Evidence { hidden: Reading::exact(hidden, s.taken_at), ..Evidence::default() };
        s.cost = Cost { pass_ms: 1.1, interval_ms: 1000, effective_ms: 1000 };
        send(&mut app, t as f64, Message::Sample(Box::new(s)));
    }
    let mut b = Counted { slow: Backlog::empty("jobs", server_time(END - 4)), ..Counted::default() };
    let no = || Reading::unknown(Trouble::NoPrivilege);
    (b.ready, b.scheduled, b.running, b.failed) = (no(), no(), no(), no());
    b.table = Reading::unknown(Trouble::NoPrivilege);
    b.interval_ms = 15_000;
    slow(&mut app, END - 4, b);
    app
}

/// A busy queue, with a worker running inside the dashboard.
fn build_working() -> App {
    let mut setup = setup();
    setup.worker = pgwake::tui::state::WorkerSetup::Available { handler: "simulate".into() };
    let mut app = connected(setup);
    send(&mut app, 1.0, Message::Worker(WorkerEvent::Started { name: "mail-worker-3".into() }));
    for t in 1..=END {
        send(&mut app, t as f64, Message::Sample(Box::new(flowing(t, 30.0, 31.0, 12))));
        send(&mut app, t as f64 + 0.1, Message::Wake(Wake::new("pgwake_work", 3)));
        send(&mut app, t as f64 + 0.9, Message::Moments(one_gets_the_job(t)));
        send(&mut app, t as f64 + 0.9, Message::Moments(another_finds_nothing(t)));
    }
    app
}

fn moments(worker: &str, t: u64, steps: &[(i64, Step)]) -> Moments {
    let at = |ms: i64| server_time(t) + TimeDelta::milliseconds(ms);
    Moments {
        queue: "jobs".into(),
        who: Who::Worker(worker.into()),
        moments: steps.iter().map(|(ms, step)| TimedStep { at: at(*ms), step: step.clone() }).collect(),
    }
}

fn one_gets_the_job(t: u64) -> Moments {
    // Every fifth wake-up gets lost.
    let reason = if t.is_multiple_of(5) { ScanReason::Fallback } else { ScanReason::Notify };
    let waited_ms = Some(if reason == ScanReason::Notify { 134.0 } else { 5_100.0 });
    let (id, job_type) = (t.to_string(), "mail.send".to_owned());
    let claimed = Step::Claimed { jobs: 1, id: id.clone(), job_type, ms: 1.1, reason, waited_ms };
    let done = Step::Finished { jobs: 1, id: Some(id), how: "done".into(), left: 0 };
    let all = [(100, Step::Heard(3)), (230, Step::Looked(reason)), (234, claimed), (530, done)];
    moments("mail-worker-3", t, if reason == ScanReason::Notify { &all } else { &all[1..] })
}

fn another_finds_nothing(t: u64) -> Moments {
    let all = [(101, Step::Heard(3)), (350, Step::Looked(ScanReason::Notify)), (351, Step::FoundNothing)];
    moments("mail-worker-4", t, &all)
}

/// A light load that the workers keep up with.
fn build_calm() -> App {
    let mut app = connected(setup());
    for t in 1..=END {
        send(&mut app, t as f64, Message::Sample(Box::new(flowing(t, 3.0, 3.0, 0))));
        if t % 20 == 0 {
            send(&mut app, t as f64, Message::Wake(Wake::new("pgwake_work", 3)));
        }
    }
    let mut b = some_backlog(END - 4);
    b.ready = looked(END - 4, false, &[]);
    slow(&mut app, END - 4, b);
    app
}

/// Hundreds of jobs a second, two expired leases of a dead worker, and a recent reconnect.
fn build_busy() -> App {
    let mut app = connected(setup());
    for t in 1..=END {
        let wave =
            |t: u64, at: f64| 380.0 + 170.0 * (t as f64 / 37.0 + at).sin() + 40.0 * (t as f64 / 5.0).sin();
        // Leave a gap of half a minute in the samples.
        if (120..150).contains(&t) {
            continue;
        }
        let mut s = flowing(t, wave(t, 0.0), wave(t, -0.3) + 25.0, 1_204);
        s.flow.failed = Reading::exact(1.2, s.taken_at);
        let mut leases = Vec::new();
        for i in 0..8 {
            leases.push(lease(t, 4720 + i, "mail-worker-3", 1 + i as i64 % 4, 118 - i as i64));
        }
        for i in 0..4 {
            leases.push(lease(t, 4740 + i, "mail-worker-4", i as i64 % 2, 64 + 10 * i as i64));
        }
        if t > 170 {
            let gone = t as i64 - 168;
            for i in 0..2 {
                leases.push(lease(t, 4700 + i, "mail-worker-7", gone + 120, -gone));
            }
        }
        let beats = [
            ("mail-worker-3", Some(2), Some(4242)),
            ("mail-worker-4", Some(1), Some(4243)),
            ("mail-worker-7", Some(t as i64 - 40), None),
        ];
        hold(&mut s, leases, &beats);
        send(&mut app, t as f64, Message::Sample(Box::new(s)));
        send(&mut app, t as f64, Message::Wake(Wake::new("pgwake_work", 40)));
        if t == 280 {
            let loss = ErrorDetails {
                sqlstate: Some("57P01".into()),
                message: "terminating connection due to administrator command".into(),
            };
            send(&mut app, 280.2, Message::Listen(Listen::Down { loss, up_ms: 7_980_000 }));
            let phases = Phases { connected_ms: 600, listening_ms: 700 };
            let up = Listen::Up { pid: 4188, channels: vec!["pgwake_work".into()], phases, again: true };
            send(&mut app, 280.9, Message::Listen(up));
            let back = Recovery { phases, scanned_ms: 800, jobs: 3 };
            send(&mut app, 281.0, Message::Worker(WorkerEvent::Recovered(back)));
            let drained =
                WorkerEvent::Drained { queue: "jobs".into(), reason: ScanReason::Notify, jobs: 1000 };
            send(&mut app, 290.0, Message::Worker(drained));
        }
    }
    let mut b = some_backlog(END - 4);
    b.vacuum_blockers = Reading::exact(vacuum_blockers(), b.taken_at);
    slow(&mut app, END - 4, b);
    let mut s = app.sample().unwrap().clone();
    s.sessions = Reading::exact(sessions(), s.taken_at);
    s.notify_lock =
        Reading::exact(NotifyLock { holder: Some(4711), waiters: 0, ..NotifyLock::default() }, s.taken_at);
    s.connections = Reading::exact((96, 100), s.taken_at);
    let mut legacy = worker_row("mail-worker-7", END, 260);
    legacy.budget = BudgetState::Waiting;
    let rows = s.workers.map(|w| w.iter().cloned().chain([legacy]).collect());
    s.workers = rows;
    s.pass += 1;
    send(&mut app, END as f64 + 0.2, Message::Sample(Box::new(s)));
    app
}

/// The backlog grows: jobs are running, but none finishes.
fn build_stuck() -> App {
    let mut app = connected(setup());
    for t in 1..=END {
        let done = if t < 200 { 40.0 } else { 0.0 };
        let ready = if t < 200 { 3 } else { 3 + (t - 200) * 40 };
        let mut s = flowing(t, 40.0, done, ready);
        let at = s.taken_at;
        let waiting = t.saturating_sub(200);
        s.vitals.oldest_ready = Reading::exact(Some(0.2 + waiting as f64), at);
        s.vitals.claim_success = Reading::unknown(Trouble::NoPrivilege);
        s.vitals.queue_usage = Reading::exact(0.1 + t as f64 / 1e4, at);
        s.notify_lock =
            Reading::exact(NotifyLock { holder: Some(4711), waiters: 3, ..NotifyLock::default() }, at);
        if t > 285 {
            let kept = Reading::at_least(10_000, server_time(285));
            s.counts.scheduled = Reading::unknown(Trouble::TimedOut).or_last(&kept);
        }
        s.counts.failed = Reading::unknown(Trouble::NoPrivilege);
        let mut leases: Vec<Lease> =
            (0..10).map(|i| lease(t, 900 + i, "invoice-worker-1", waiting as i64, 20 + i as i64)).collect();
        leases.push(Lease { expires: None, ..lease(t, 990, "by-hand", 4_000, 0) });
        hold(&mut s, leases, &[("invoice-worker-1", Some(3), Some(512))]);
        s.cost = Cost { pass_ms: 180.0, interval_ms: 1000, effective_ms: 3600 };
        send(&mut app, t as f64, Message::Wake(Wake::new("pgwake_work", 40)));
        send(&mut app, t as f64, Message::Sample(Box::new(s)));
    }
    let mut b = some_backlog(END - 4);
    b.ready =
        looked(END - 4, true, &[("mail.send", 9_000, Some(101.0)), ("invoice.render", 1_000, Some(20.0))]);
    b.failed = Reading::unknown(Trouble::NoPrivilege);
    b.running = Reading::unknown(Trouble::TimedOut).or_last(&b.running);
    b.table = Reading::unknown(Trouble::Locked);
    slow(&mut app, END - 4, b);
    app
}

/// The server went away half a minute ago.
fn build_lost() -> App {
    let mut app = connected(setup());
    for t in 1..=END - 30 {
        let s = flowing(t, 30.0 + (t % 9) as f64, 31.0 + (t % 7) as f64, 120);
        send(&mut app, t as f64, Message::Wake(Wake::new("pgwake_work", 30)));
        send(&mut app, t as f64, Message::Sample(Box::new(s)));
    }
    let loss = |text: &str| ErrorDetails { sqlstate: None, message: text.into() };
    let closed = ErrorDetails { sqlstate: Some("57P01".into()), message: "terminating connection".into() };
    send(&mut app, 270.5, Message::Link(Link::Down(closed.clone())));
    send(&mut app, 270.5, Message::Listen(Listen::Down { loss: closed, up_ms: 270_000 }));
    for (attempt, t) in [(1, 271.0), (2, 275.0), (3, 283.0), (4, 297.0)] {
        let loss = loss("db-1:5432: connection refused");
        send(&mut app, t, Message::Link(Link::Retry { attempt, after_ms: 8_000, loss: loss.clone() }));
        send(&mut app, t, Message::Listen(Listen::Retry { attempt, after_ms: 8_000, loss }));
    }
    slow(&mut app, END - 45, some_backlog(END - 45));
    app
}

/// Names that could break the layout even after `clean`: wide, long, or with control characters.
fn build_hostile() -> App {
    let mut app = connected(setup());
    for t in 1..=END {
        let mut s = flowing(t, 3.0, 3.0, 4);

        let names = [
            clean("배송-작업자-서울-1"),
            clean("\u{1b}[31mred\u{202e}gnp.exe"),
            clean("line\nbreak\ttab\u{200b}zero"),
            clean(&"very-long-worker-name-".repeat(6)),
            clean("👩‍👩‍👧‍👦-family-worker"),
        ];
        let mut leases = Vec::new();
        for (i, name) in names.iter().enumerate() {
            let mut l = lease(t, 100 + i as u64, name, 4, 30 * i as i64 - 20);
            l.job_type = clean("メール.送信\u{7}");
            leases.push(l);
        }
        leases[3].id = clean("\u{9b}31m-7f3c2c1e-9b1a-4d5e-8f70-1a2b3c4d5e6f");
        hold(&mut s, leases, &[]);
        send(&mut app, t as f64, Message::Wake(Wake::new("pgwake_work", 3)));
        send(&mut app, t as f64, Message::Sample(Box::new(s)));
    }
    let text = clean("job 17 failed: \u{1b}]0;owned\u{7} ") + &clean(&"エラー ".repeat(40));
    send(&mut app, 299.0, Message::Note(Note { warn: true, text }));
    let mut b = some_backlog(END - 4);
    b.ready = looked(END - 4, false, &[("メール.送信\u{7}\u{202e}x", 41, Some(1.0)), ("", 3, Some(2.0))]);
    slow(&mut app, END - 4, b);
    let mut s = app.sample().unwrap().clone();
    let mut all = sessions();
    all[0].application = clean("\u{1b}]0;owned\u{7}배송-작업자");
    all[1].query = Some(clean("select '\u{9b}31m'\n-- 👩‍👩‍👧‍👦"));
    s.sessions = Reading::exact(all, s.taken_at);
    s.pass += 1;
    send(&mut app, END as f64 + 0.2, Message::Sample(Box::new(s)));
    app
}

/// The dashboard before it has connected.
pub fn connecting() -> App {
    App::new(setup())
}

/// Another library's table, with several named queues. Its workers don't report to pgwake.
fn build_library() -> App {
    let mut app = App::new(setup());
    let mut found = server();
    found.queues.truncate(1);
    let facts = &mut found.queues[0];
    facts.name = "pgqueuer".into();
    facts.relation = "public.pgqueuer".into();
    facts.channel = Some("ch_pgqueuer".into());
    facts.channels = vec!["ch_pgqueuer".into()];
    facts.library = Some("PgQueuer".into());
    send(&mut app, 0.1, Message::Link(Link::Up(Box::new(found))));
    let channels = vec!["ch_pgqueuer".into()];
    let up = Listen::Up { pid: 4101, channels, phases: Phases::default(), again: false };
    send(&mut app, 0.2, Message::Listen(up));
    let in_queue = |mut l: Lease, queue: &str| {
        l.job_type = format!("{queue}/{}", l.job_type);
        l.named_queue = Some(queue.into());
        l
    };
    for t in 1..=END {
        let mut s = flowing(t, 12.0, 11.0, 40);
        let at = s.taken_at;
        s.queue = "pgqueuer".into();
        let leases = vec![
            in_queue(lease(t, 4711, "manager 1", 1, 29), "mail"),
            in_queue(lease(t, 4712, "manager 2", 1, 21), "paper/2"),
        ];
        hold(&mut s, leases, &[]);
        s.workers = Reading::unknown(Trouble::NotApplicable("not reported by PgQueuer".into()));
        s.vitals.fallback_share =
            Reading::unknown(Trouble::NotApplicable("not reported by PgQueuer".into()));
        s.flow.done = Reading::exact(11.0, at);
        send(&mut app, t as f64, Message::Sample(Box::new(s)));
        if t % 4 == 0 {
            send(&mut app, t as f64, Message::Wake(Wake::new("ch_pgqueuer", 3)));
        }
    }
    let mut b = some_backlog(END - 4);
    b.queue = "pgqueuer".into();
    let queued = |r: &mut Reading<ByType>| {
        *r = r.map(|l| {
            let mut l = l.clone();
            for (i, t) in l.types.iter_mut().enumerate() {
                let queue = ["mail", "paper/2"][i % 2];
                t.named_queue = Some(queue.to_owned());
                t.job_type = format!("{queue}/{}", t.job_type);
                t.key = format!("key of {}", t.job_type);
            }
            l
        });
    };
    for r in [&mut b.ready, &mut b.scheduled, &mut b.running, &mut b.failed] {
        queued(r);
    }
    slow(&mut app, END - 4, b);
    app
}
