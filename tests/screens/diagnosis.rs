//! The headline: which finding it names, and what it says when nothing is wrong.

use pgwake::diagnosis::Diagnosis;
use pgwake::diagnosis::Level;
use pgwake::model::*;
use pgwake::tui::state::{App, Setup, WorkerSetup};

use super::fixtures::*;
use super::view::assert_shows;

/// An app that has seen 30 seconds of samples up to `END`, each modified by `change`.
fn after(change: impl Fn(u64, &mut Sample)) -> App {
    after_samples(connected(setup()), change)
}

fn after_samples(mut app: App, change: impl Fn(u64, &mut Sample)) -> App {
    for t in END - 30..=END {
        let mut s = quiet(t);
        change(t, &mut s);
        send(&mut app, t as f64, Message::Wake(Wake::new("pgwake_work", 1)));
        send(&mut app, t as f64, Message::Sample(Box::new(s)));
    }
    app
}

fn diagnose(app: &App) -> Diagnosis {
    app.diagnosis(end())
}

/// Checks the name and the level, and that the line contains `part`.
fn expect(app: &App, name: &str, level: Level, part: &str) {
    let found = diagnose(app);
    assert_eq!((found.name, found.level), (name, level), "{found:?}");
    let line = format!("{} {}", found.headline, found.detail);
    assert!(line.contains(part), "{part:?} in {line:?}");
}

/// 1,204 ready jobs that have just become due, and a live worker that finishes five a second.
fn busy_queue(t: u64, s: &mut Sample) {
    let at = s.taken_at;
    s.counts.ready = Reading::exact(1_204, at);
    s.vitals.oldest_ready = Reading::exact(Some(0.4), at);
    s.workers = Reading::exact(vec![worker_row("w-1", t, 1)], at);
    s.flow.done = Reading::exact(5.0, at);
}

/// 1,204 ready jobs, the oldest 30 seconds old, and no worker.
fn abandoned_queue(s: &mut Sample) {
    busy_queue(0, s);
    s.vitals.oldest_ready = Reading::exact(Some(30.0), s.taken_at);
    s.flow.done = Reading::exact(0.0, s.taken_at);
    s.workers = Reading::exact(Vec::new(), s.taken_at);
}

#[test]
fn without_a_connection_it_gives_the_reason_and_the_next_attempt() {
    let found = diagnose(&lost());
    assert_eq!((found.name, found.level), ("disconnected", Level::Critical));
    assert_eq!(found.headline, "disconnected 29s");
    assert!(found.detail.starts_with("next attempt in 5s · "), "{}", found.detail);
    assert!(found.detail.ends_with("connection refused"), "{}", found.detail);
    expect(&connected(setup()), "connecting", Level::Unknown, "nothing is known yet");
}

#[test]
fn stale_numbers_are_reported_and_hide_other_findings() {
    let app = after(|_, s| abandoned_queue(s));
    let found = app.diagnosis(now_at(END as f64 + 14.0));
    assert_eq!(found.name, "numbers-stale");
    assert!(found.detail.starts_with("since 21:31 (14s) · last sample 14s ago"), "{}", found.detail);
    assert!(!found.detail.contains("also"), "{}", found.detail);
    let lagging = after(|_, s| {
        abandoned_queue(s);
        s.evidence.behind = Reading::exact(40.0, s.taken_at);
    });
    expect(&lagging, "numbers-stale", Level::Warn, "40.0s behind");
    let slow = after(|t, s| {
        busy_queue(t, s);
        s.cost.effective_ms = 10_000;
    });
    assert_eq!(slow.diagnosis(now_at(END as f64 + 14.0)).name, diagnose(&slow).name);
}

#[test]
fn a_queue_that_cannot_be_read_is_never_healthy() {
    let with = |trouble: Trouble| after(move |_, s| s.counts.ready = Reading::unknown(trouble.clone()));
    expect(&with(Trouble::NoPrivilege), "unknown", Level::Unknown, "no privilege");
    expect(&with(Trouble::Missing), "table-missing", Level::Critical, "renamed or dropped");
    expect(&with(Trouble::Locked), "table-locked", Level::Critical, "another session");
}

#[test]
fn a_library_that_hides_its_retries_is_never_said_to_have_no_failures() {
    let found = diagnose(&after(|t, s| {
        *s = flowing(t, 3.0, 3.0, 0);
        s.ways.hides_retries = true;
    }));
    assert_eq!(found.level, Level::Ok);
    assert!(
        !found.detail.contains("none fails") && found.detail.contains("can't see failures"),
        "{found:?}"
    );
}

#[test]
fn a_healthy_queue_shows_its_throughput_and_time_to_empty() {
    let found = diagnose(&calm());
    assert_eq!((found.headline.as_str(), found.level), ("healthy", Level::Ok));
    assert_eq!(found.detail, "3.0/s done · none waits · none fails · none stuck");
    let with = |arrived: f64, done: f64, oldest: f64| {
        after(move |t, s| {
            busy_queue(t, s);
            s.vitals.oldest_ready = Reading::exact(Some(oldest), s.taken_at);
            s.counts.ready = Reading::exact(1_204 + (END - t) * (done - arrived) as u64, s.taken_at);
            s.flow.arrived = Reading::exact(arrived, s.taken_at);
            s.flow.done = Reading::exact(done, s.taken_at);
            s.activity.pace.get_or_insert_default().shrinks_by = (done > arrived).then_some(done - arrived);
        })
    };
    expect(&with(100.0, 401.0, 0.4), "healthy", Level::Ok, "100/s in · 401/s done");
    expect(&with(100.0, 401.0, 0.4), "healthy", Level::Ok, "empty in <10s");
    expect(&with(100.0, 110.0, 0.4), "healthy", Level::Ok, "empty in ~3m");
    let capped = after(|t, s| {
        busy_queue(t, s);
        s.counts.ready = Reading::at_least(10_000, s.taken_at);
        s.vitals.oldest_ready = Reading::exact(Some(0.4), s.taken_at);
        s.flow.arrived = Reading::exact(100.0, s.taken_at);
        s.flow.done = Reading::exact(200.0, s.taken_at);
    });
    // At least 100 s isn't at least 2 min.
    expect(&capped, "healthy", Level::Ok, "empty in ≥1m");
    assert!(!diagnose(&with(100.0, 102.0, 0.4)).detail.contains("empty in"), "that is noise");
    expect(&with(401.0, 100.0, 0.4), "healthy", Level::Ok, "");
    expect(&with(401.0, 100.0, 20.0), "falling-behind", Level::Ok, "401/s in, 100/s done");
}

#[test]
fn without_a_worker_it_says_so_at_the_first_sample() {
    let mut setup_with_worker = setup();
    setup_with_worker.worker = WorkerSetup::Available { handler: "simulate".into() };
    let mut app = connected(setup_with_worker);
    let mut first = quiet(1);
    abandoned_queue(&mut first);
    first.flow = Flow::default();
    send(&mut app, 1.0, Message::Sample(Box::new(first)));
    let found = app.diagnosis(now_at(1.0));
    assert_eq!((found.name, found.level), ("no-worker", Level::Critical));
    assert_eq!(
        found.detail,
        "since 21:25 (30s) · none was started, or all have ended · 1,204 ready, the oldest for 30.0s"
    );
}

#[test]
fn only_a_real_completion_rate_counts_as_a_sign_of_a_worker() {
    let with = |done: f64| {
        after(move |t, s| {
            abandoned_queue(s);
            s.vitals.oldest_ready = Reading::exact(Some((t + 35 - END) as f64), s.taken_at);
            s.flow.arrived = Reading::exact(100.0, s.taken_at);
            s.flow.done = Reading::exact(done, s.taken_at);
        })
    };
    expect(&with(0.3), "no-worker", Level::Critical, "none was started, or all have ended");
    assert_ne!(diagnose(&with(50.0)).name, "no-worker");
}

#[test]
fn leases_of_a_disconnected_worker_do_not_count_as_work() {
    let with = |connected: Option<bool>| {
        after(move |t, s| {
            abandoned_queue(s);
            let row = WorkerRow { connected, ..worker_row("w-1", t, 4) };
            s.workers = Reading::exact(vec![row], s.taken_at);
            hold(s, vec![lease(t, 1, "w-1", 10, 110)], &[("w-1", Some(4), None)]);
        })
    };
    expect(&with(Some(false)), "no-worker", Level::Warn, "w-1 was last seen 4s ago");
    assert_ne!(diagnose(&with(None)).name, "no-worker");
}

#[test]
fn refused_claims_are_not_blamed_on_other_sessions() {
    let with = |errors: f64, oldest: f64| {
        after(move |t, s| {
            busy_queue(t, s);
            s.vitals.oldest_ready = Reading::exact(Some(oldest), s.taken_at);
            s.vitals.claim_success = Reading::exact(Some(0.2), s.taken_at);
            s.vitals.claim_errors = Reading::exact(Some(errors), s.taken_at);
        })
    };
    expect(&with(0.8, 8.0), "claims-fail", Level::Critical, "the server refuses 80.0% of the claims");
    expect(&with(0.1, 8.0), "claims-empty", Level::Warn, "only 20.0% of the claims got jobs");
    expect(&with(0.1, 2.0), "claims-empty", Level::Warn, "only 20.0% of the claims got jobs");
}

#[test]
fn workers_that_all_wait_for_their_next_period_are_paused() {
    let with = |others: BudgetState| {
        after(move |t, s| {
            busy_queue(t, s);
            let mut rows = vec![worker_row("w-1", t, 1), worker_row("w-2", t, 1)];
            (rows[0].budget, rows[1].budget) = (BudgetState::Waiting, others);
            s.workers = Reading::exact(rows, s.taken_at);
        })
    };
    expect(&with(BudgetState::Waiting), "workers-throttled", Level::Warn, "next period");
    assert_eq!(diagnose(&with(BudgetState::Open)).name, "healthy");
}

#[test]
fn idle_workers_with_waiting_jobs_point_to_missing_wake_ups() {
    let with = |oldest: f64| {
        after(move |t, s| {
            busy_queue(t, s);
            s.vitals.oldest_ready = Reading::exact(Some(oldest), s.taken_at);
            s.flow.done = Reading::exact(0.0, s.taken_at);
        })
    };
    expect(&with(3.5), "wake-ups-missing", Level::Warn, "nobody answers wake-ups");
    assert_ne!(diagnose(&with(1.0)).name, "wake-ups-missing");
    let by_scan = after(|t, s| {
        busy_queue(t, s);
        s.vitals.fallback_share = Reading::exact(Some(0.92), s.taken_at);
    });
    expect(&by_scan, "wake-ups-missing", Level::Warn, "92.0% of the new jobs without a wake-up");
}

/// Wake-ups stopped `silent` seconds ago. Jobs have been arriving since `jobs_since`, and one is waiting.
#[test]
fn jobs_that_arrive_without_a_wake_up_are_noticed_at_the_second_sample() {
    let with = |silent: u64, jobs_since: u64, waits: f64| {
        let mut app = connected(setup());
        for t in END - 30..=END {
            let mut s = quiet(t);
            busy_queue(t, &mut s);
            s.vitals.oldest_ready = Reading::exact(Some(waits), s.taken_at);
            s.flow.arrived = Reading::exact(if t >= jobs_since { 10.0 } else { 0.0 }, s.taken_at);
            if t + silent <= END {
                send(&mut app, t as f64, Message::Wake(Wake::new("pgwake_work", 1)));
            }
            send(&mut app, t as f64, Message::Sample(Box::new(s)));
        }
        app
    };
    expect(&with(2, 0, 0.6), "wake-ups-missing", Level::Warn, "jobs arrive without a wake-up");
    assert_eq!(diagnose(&with(1, 0, 0.6)).name, "healthy", "one sample may be a coincidence");
    assert_eq!(diagnose(&with(2, END, 0.6)).name, "healthy", "their wake-up may be on its way");
    assert_eq!(diagnose(&with(2, 0, 0.4)).name, "healthy", "workers find them soon");
}

#[test]
fn the_row_of_a_missing_worker_offers_the_key_that_helps() {
    let with = |worker: WorkerSetup| {
        after_samples(connected(Setup { worker, ..setup() }), |_, s| abandoned_queue(s))
    };
    let available = with(WorkerSetup::Available { handler: "send-mail".into() });
    assert_shows(&available, (80, 24), &["w drain \n"]);
    assert_shows(&with(WorkerSetup::Unavailable { how: String::new() }), (80, 24), &["w drain \n"]);
}

#[test]
fn a_worker_that_never_looks_for_jobs_is_named() {
    let with = |idle: f64| {
        after(move |t, s| {
            busy_queue(t, s);
            s.vitals.oldest_ready = Reading::exact(Some(50.0), s.taken_at);
            let stuck = WorkerRow { idle_s: Some(idle), ..worker_row("w-2", t, 1) };
            s.workers = Reading::exact(vec![worker_row("w-1", t, 1), stuck], s.taken_at);
        })
    };
    expect(&with(45.0), "worker-stuck", Level::Warn, "w-2 sends heartbeats, but claims no jobs");
    assert_ne!(diagnose(&with(20.0)).name, "worker-stuck");
}

#[test]
fn expired_leases_matter_when_no_scan_has_claimed_them() {
    let with = |expired_for: i64, oldest: f64| {
        after(move |t, s| {
            busy_queue(t, s);
            s.vitals.oldest_ready = Reading::exact(Some(oldest), s.taken_at);
            hold(s, vec![lease(t, 1, "dead", 900, -expired_for)], &[("dead", Some(600), None)]);
        })
    };
    expect(&with(120, 0.4), "leases-expired", Level::Warn, "dead was last seen 10m ago");
    assert_eq!(diagnose(&with(5, 0.4)).name, "healthy", "the next scan takes it");
    assert_ne!(diagnose(&with(120, 121.0)).name, "leases-expired", "older jobs are first");
}

#[test]
fn a_type_that_waits_while_others_are_done_is_named() {
    let with = |types: &[&str], edges: [f64; 2], change: fn(&mut Sample)| {
        let mut app = connected(setup());
        let mut backlog = no_backlog(END);
        backlog.ready = looked(END, false, &[("mail", 900, Some(edges[0])), ("report", 3, Some(edges[1]))]);
        send_counts(&mut app, END as f64, backlog);
        let mut s = quiet(END);
        busy_queue(END, &mut s);
        s.vitals.oldest_ready = Reading::exact(Some(edges[1]), s.taken_at);
        let types = types.iter().map(|t| (*t).to_owned()).collect();
        s.workers = Reading::exact(vec![WorkerRow { types, ..worker_row("w-1", END, 1) }], s.taken_at);
        let mails =
            SeenRuns { job_type: "mail".into(), runs: 150, slowed: None, longest_s: 1.0, last: s.taken_at };
        s.activity.pace =
            Some(Pace { last_progress: Some(s.taken_at), runs: vec![mails], ..Pace::default() });
        change(&mut s);
        send(&mut app, END as f64, Message::Sample(Box::new(s)));
        app
    };
    let same = |_: &mut Sample| ();
    expect(
        &with(&[], [1.0, 79_200.0], same),
        "type-waits",
        Level::Critical,
        "3 report jobs wait · other types get done · the oldest for 22h00m",
    );
    let no_other_ran = |s: &mut Sample| s.activity.pace.as_mut().unwrap().runs.clear();
    let found = diagnose(&with(&[], [1.0, 79_200.0], no_other_ran));
    assert!(!found.detail.contains("other types"), "{found:?}");
    expect(&with(&["mail"], [70.0, 75.0], same), "type-waits", Level::Warn, "no worker claims this type");
    assert_ne!(diagnose(&with(&[], [70.0, 75.0], same)).name, "type-waits", "all types are late");
    // The types were counted before the sample was taken.
    let is_claimed = |s: &mut Sample| s.vitals.oldest_ready = Reading::exact(Some(1.0), s.taken_at);
    assert_eq!(diagnose(&with(&[], [1.0, 79_200.0], is_claimed)).name, "healthy");
    let runs = |s: &mut Sample| {
        let report = Lease { job_type: "report".into(), ..lease(END, 1, "w-1", 1, 100) };
        hold(s, vec![report], &[("w-1", Some(1), None)]);
    };
    assert_ne!(diagnose(&with(&[], [1.0, 79_200.0], runs)).name, "type-waits");
}

#[test]
fn a_transaction_that_keeps_dead_rows_is_named() {
    let with = |blocker: Option<VacuumBlocker>| {
        let mut app = after(busy_queue);
        let mut sample = app.sample().unwrap().clone();
        let old = blocker.map(|blocker| OldSnapshot { blocker, read_ms: 430.0 });
        sample.evidence.old_snapshot = Reading::exact(old, sample.taken_at);
        send(&mut app, END as f64, Message::Sample(Box::new(sample)));
        app
    };
    let blocker = VacuumBlocker {
        pid: Some(4711),
        name: "report".into(),
        seconds: Some(11_520.0),
        ..VacuumBlocker::default()
    };
    let text = "pid 4711 (report), open for 3h12m, keeps dead rows · finding the first job takes 430ms";
    expect(&with(Some(blocker)), "old-snapshot", Level::Warn, text);
    assert_eq!(with(None).diagnosis(end()).name, "healthy");
}

#[test]
fn a_read_only_server_and_a_full_notification_queue_have_their_own_headline() {
    let read_only = after(|t, s| {
        busy_queue(t, s);
        s.evidence.read_only = Reading::exact(true, s.taken_at);
    });
    expect(&read_only, "read-only", Level::Critical, "accepts no writes");
    let full = after(|_, s| s.vitals.queue_usage = Reading::exact(1.0, s.taken_at));
    expect(&full, "notify-queue-fills", Level::Critical, "producers can't commit");
}

#[test]
fn the_most_serious_finding_is_named_first_and_its_consequences_fold_under_it() {
    let app = after(|t, s| {
        abandoned_queue(s);
        s.vitals.oldest_ready = Reading::exact(Some((t + 100) as f64), s.taken_at);
        hold(s, vec![lease(t, 1, "dead", 900, -600)], &[]);
    });
    expect(&app, "no-worker", Level::Critical, "1,204 ready");
    let top = super::view::rows(&app, (120, 36))[2..4].join("\n");
    assert!(top.starts_with("▶✖ no worker alive") && !top.contains("work has stopped"), "{top}");
    let mut app = app;
    press(&mut app, pgwake::config::keys::Key::Enter);
    let effects = ["work has stopped", "leases stay expired", "oldest ready job is late"];
    for effect in effects {
        assert_shows(&app, (120, 60), &[&format!("As a result, {effect}")]);
    }
}

#[test]
fn after_a_repair_it_is_recovering_until_the_alert_ends() {
    let mut app = after(|_, s| {
        busy_queue(END, s);
        s.vitals.oldest_ready = Reading::exact(Some(75.0), s.taken_at);
    });
    expect(&app, "oldest-ready", Level::Warn, "oldest ready job is late");
    let mut names = Vec::new();
    for t in END + 1..END + 20 {
        let mut s = quiet(t);
        busy_queue(t, &mut s);
        send(&mut app, t as f64, Message::Sample(Box::new(s)));
        names.push(app.diagnosis(now_at(t as f64)).name);
    }
    names.dedup();
    assert_eq!(names, ["recovering", "healthy"]);
}

/// A library's queue: its workers don't report, and it has more ready jobs than pgwake counts.
fn unreported(t: u64, s: &mut Sample) {
    busy_queue(t, s);
    s.workers = Reading::unknown(Trouble::NotApplicable("its workers don't report".into()));
    s.counts.ready = Reading::at_least(10_000, s.taken_at);
    s.flow.done = Reading::default();
}

#[test]
fn waiting_jobs_of_unknown_age_are_not_called_healthy() {
    let app = after(|t, s| {
        unreported(t, s);
        s.vitals.oldest_ready = Reading::unknown(Trouble::TimedOut);
    });
    expect(&app, "unknown", Level::Unknown, "wait time unknown");
}

#[test]
fn a_library_is_said_to_have_no_worker_only_if_no_session_could_be_one() {
    let with = |sessions: WorkerSessions| {
        after(|t, s| {
            unreported(t, s);
            s.vitals.oldest_ready = Reading::exact(Some(300.0), s.taken_at);
            s.activity.pace = Some(Pace::default());
            s.activity.sessions = Reading::exact(sessions, s.taken_at);
        })
    };
    let none = WorkerSessions::default();
    expect(&with(none), "no-worker", Level::Critical, "probably no worker");
    expect(
        &with(WorkerSessions { workers: 1, ..none }),
        "nothing-starts",
        Level::Warn,
        "1 session may belong",
    );
    expect(&with(WorkerSessions { unclear: 1, ..none }), "nothing-starts", Level::Warn, "no job starts");
}

#[test]
fn a_worker_for_one_type_is_not_blamed_for_the_jobs_of_another() {
    let with = |types: &[&str]| {
        after(|t, s| {
            abandoned_queue(s);
            s.vitals.oldest_ready = Reading::exact(Some(45.0), s.taken_at);
            let types = types.iter().map(|t| (*t).to_owned()).collect();
            s.workers = Reading::exact(vec![WorkerRow { types, ..worker_row("w-1", t, 1) }], s.taken_at);
        })
    };
    expect(&with(&[]), "worker-stuck", Level::Warn, "w-1 sends heartbeats");
    assert_ne!(diagnose(&with(&["mail"])).name, "worker-stuck");
}

#[test]
fn expired_leases_of_paused_jobs_raise_no_alert() {
    let with = |paused: &str| {
        after(|t, s| {
            let pause = Pause { job_type: paused.into(), since: s.taken_at, ..Pause::default() };
            s.pauses = Reading::exact(vec![pause], s.taken_at);
            hold(s, vec![lease(t, 3, "dead", 600, -120)], &[("dead", Some(600), None)]);
        })
    };
    expect(&with("other"), "no-worker", Level::Warn, "1 lease expired");
    assert_eq!(diagnose(&with("mail.send")).level, Level::Ok);
}

#[test]
fn jobs_that_usually_take_long_are_not_reported_as_stalled() {
    let with = |longest_run_s: Option<f64>| {
        let app = after(|t, s| {
            let of = TypeOutcomes {
                job_type: "invoice.render".to_owned(),
                longest_run_s,
                ..TypeOutcomes::default()
            };
            s.activity.attempts =
                Reading::exact(Attempts { types: vec![of], ..Attempts::default() }, s.taken_at);
            busy_queue(t, s);
            s.flow.done = Reading::exact(0.0, s.taken_at);
            let held_s = 55 - (END - t) as i64;
            s.vitals.oldest_ready = Reading::exact(Some(held_s as f64), s.taken_at);
            hold(s, vec![lease(t, 1, "w-1", held_s, 60)], &[]);
        });
        diagnose(&app).name
    };
    assert_eq!(with(None), "nothing-finishes");
    assert_ne!(with(Some(60.0)), "nothing-finishes");
}

#[test]
fn idle_sql_function_workers_do_not_point_to_missing_wake_ups() {
    let with = |version: &str| {
        after(|t, s| {
            busy_queue(t, s);
            s.flow.done = Reading::exact(0.0, s.taken_at);
            s.vitals.oldest_ready = Reading::exact(Some(3.5), s.taken_at);
            s.workers = Reading::exact(
                vec![WorkerRow { version: version.to_owned(), ..worker_row("w-1", t, 1) }],
                s.taken_at,
            );
        })
    };
    assert_eq!(diagnose(&with("0.1.0")).name, "wake-ups-missing");
    assert_ne!(diagnose(&with("SQL")).name, "wake-ups-missing");
}

#[test]
fn the_sentence_of_a_flood_has_its_type_and_its_direction() {
    let mut app = connected(setup());
    for second in END - 20..=END {
        let ready = 50_000 - 4 * (second + 20 - END);
        let mut sample = flowing(second, 0.0, 4.0, 0);
        sample.counts.ready = Reading::exact(ready, sample.taken_at);
        sample.vitals.oldest_ready = Reading::exact(Some(90.0), sample.taken_at);
        let types = [("letter", ready - 5, Some(90.0)), ("mail.send", 5, Some(89.0))];
        sample.groups.by_type.insert(JobState::Ready, looked(second, false, &types));
        let running =
            Lease { job_type: "letter".to_owned(), ..lease(second, second, "mail-worker-3", 0, 60) };
        hold(&mut sample, vec![running], &[]);
        send(&mut app, second as f64, Message::Sample(Box::new(sample)));
    }
    // It needs over three hours, so it isn't catching up.
    super::view::assert_shows(
        &app,
        (80, 24),
        &["49,920 ready, mostly letter · shrinking slowly", "x give up"],
    );
}

#[test]
fn a_backlog_that_slower_runs_explain_is_no_flood() {
    let verdict = |arrived: f64| {
        let mut app = connected(setup());
        for second in END - 20..=END {
            let ready = 1_200 + (arrived - 2.0) as u64 * (second + 20 - END);
            let mut sample = flowing(second, arrived, 2.0, 0);
            sample.counts.ready = Reading::exact(ready, sample.taken_at);
            sample.vitals.oldest_ready = Reading::exact(Some(90.0), sample.taken_at);
            sample
                .groups
                .by_type
                .insert(JobState::Ready, looked(second, false, &[("letter", ready, Some(90.0))]));
            let wake = Wake::new("pgwake_work", 10);
            send(&mut app, second as f64, Message::Wake(wake));
            let record = TypeRecord {
                job_type: "letter".to_owned(),
                run_s: Some(6.0),
                usual_run_s: Some(0.3),
                last_success: Some(sample.taken_at),
                ..TypeRecord::default()
            };
            sample.activity.past =
                Reading::exact(Past { types: vec![record], ..Past::default() }.into(), sample.taken_at);
            let running =
                Lease { job_type: "letter".to_owned(), ..lease(second, second, "mail-worker-3", 0, 60) };
            hold(&mut sample, vec![running], &[]);
            send(&mut app, second as f64, Message::Sample(Box::new(sample)));
        }
        app.diagnosis(end()).detail
    };
    // At their usual pace, the workers would do 40 jobs a second.
    assert!(verdict(10.0).contains("runs take 6.0s, usually 0.3s"), "{}", verdict(10.0));
    assert!(verdict(100.0).contains("mostly letter"), "{}", verdict(100.0));
}

#[test]
fn after_the_pause_of_a_whole_queue_waits_count_from_its_end() {
    let level = |resumed_s: i64| {
        let app = after(|t, s| {
            busy_queue(t, s);
            s.flow.done = Reading::exact(0.0, s.taken_at);
            s.vitals.oldest_ready = Reading::exact(Some(7_200.0), s.taken_at);
            let at = s.taken_at - chrono::TimeDelta::seconds(resumed_s);
            s.activity.resumed = vec![Resumed { pause: Pause::default(), at }];
        });
        diagnose(&app).level
    };
    assert_eq!(level(3_600), Level::Critical);
    assert_ne!(level(20), Level::Critical);
}
