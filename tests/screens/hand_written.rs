//! The causes and next steps on a table that an application made itself, and its lease holders if it names none.

use chrono::TimeDelta;
use pgwake::model::*;
use pgwake::tui::state::App;

use super::fixtures::*;
use super::view::{assert_shows, keys, rows, text};

const SIZE: (u16, u16) = (120, 36);

/// The last job succeeded `quiet_s` ago, and jobs have waited since.
fn outbox(quiet_s: i64, change: impl FnOnce(&mut Sample)) -> App {
    let mut app = connected(setup());
    let mut s = outbox_sample(END, quiet_s);
    change(&mut s);
    send(&mut app, END as f64, Message::Sample(Box::new(s)));
    app
}

fn outbox_sample(second: u64, quiet_s: i64) -> Sample {
    let mut s = quiet(second);
    let at = s.taken_at;
    s.ways = Ways {
        is_foreign: true,
        customs: pgwake::model::Customs::ALL,
        may_disconnect: true,
        ..Ways::default()
    };
    s.ways.unrecorded.holders = true;
    s.workers = Reading::unknown(Trouble::NotApplicable("not reported".to_owned()));
    s.counts.ready = Reading::exact(quiet_s as u64, at);
    s.vitals.oldest_ready = Reading::exact((quiet_s > 0).then_some(quiet_s as f64), at);
    s.activity.pace = Some(Pace {
        last_progress: Some(at - TimeDelta::seconds(quiet_s)),
        proof: Some(Proof::RecordedSuccess),
        longest_pause_s: Some(1.0),
        had_worker: true,
        runs: vec![SeenRuns { runs: 100, longest_s: 1.0, last: at, ..SeenRuns::default() }],
        ..Pace::default()
    });
    s
}

fn hold_one(s: &mut Sample, held_s: i64, left_s: i64) {
    let lease = Lease { job_type: String::new(), attempts: Some(0), ..lease(END, 7, "", held_s, left_s) };
    hold(s, vec![lease], &[]);
}

fn rescued_by(s: &mut Sample, by: &str) {
    s.ways.rescue = Some(toml::from_str(&format!("by = '{by}'")).unwrap());
}

fn verdict(app: &App) -> String {
    rows(app, SIZE)[2..5].join("\n")
}

#[test]
fn the_leases_of_a_hung_relay_expire_as_a_consequence() {
    for (held_s, left_s) in [(100, 20), (100, -40), (200, -150)] {
        let shown = verdict(&outbox(100, |s| hold_one(s, held_s, left_s)));
        assert!(shown.contains("restart the workers") && !shown.contains("release"), "{shown}");
    }
}

#[test]
fn connected_relays_that_take_no_job_get_no_release_before_a_job_is_late() {
    let with_sessions = |workers, rescuer: Option<&str>| {
        verdict(&outbox(40, |s| {
            hold_one(s, 40, 20);
            let sessions = WorkerSessions { workers, ..WorkerSessions::default() };
            s.activity.sessions = Reading::exact(sessions, s.taken_at);
            rescuer.into_iter().for_each(|by| rescued_by(s, by));
        }))
    };
    let hung = with_sessions(2, None);
    assert!(hung.contains("read the workers' log") && !hung.contains("release"), "{hung}");
    for shown in [with_sessions(0, None), with_sessions(2, Some("nobody"))] {
        assert!(shown.contains("is gone, r releases"), "{shown}");
    }
}

#[test]
fn an_expired_lease_is_released_while_workers_work_or_where_no_claim_takes_it() {
    let beside_work = outbox(0, |s| hold_one(s, 100, -40));
    let without_claim = outbox(100, |s| {
        hold_one(s, 100, -40);
        rescued_by(s, "nobody");
    });
    for shown in [verdict(&beside_work), verdict(&without_claim)] {
        assert!(shown.contains("leases stay expired") && shown.contains("r release"), "{shown}");
    }
}

#[test]
fn a_killed_relays_job_says_when_another_takes_it() {
    for (rescuer, words) in [(None, "a worker may take it then"), (Some("claim"), "a worker takes it then")]
    {
        let shown = verdict(&outbox(0, |s| {
            hold_one(s, 80, 40);
            rescuer.into_iter().for_each(|by| rescued_by(s, by));
        }));
        assert!(shown.contains(&format!("its lease ends in 40s, and {words}")), "{shown}");
        assert!(shown.contains("wait for its lease to end"), "{shown}");
        assert!(!shown.contains("warns in") && !shown.contains("release"), "{shown}");
    }
}

#[test]
fn no_takeover_is_promised_without_a_claim_that_would_do_it() {
    let nobody_claims = outbox(50, |s| hold_one(s, 80, 40));
    let nobody_frees = outbox(0, |s| {
        hold_one(s, 80, 40);
        rescued_by(s, "nobody");
    });
    for shown in [verdict(&nobody_claims), verdict(&nobody_frees)] {
        assert!(!shown.contains("lease ends") && !shown.contains("healthy"), "{shown}");
    }
}

fn with_failed_first(quiet_s: i64, failed: FailedFirst) -> App {
    outbox(quiet_s, |s| {
        let all = Outcomes { error: Some("broker unreachable".to_owned()), ..Outcomes::default() };
        s.activity.attempts = Reading::exact(Attempts { all, ..Attempts::default() }, s.taken_at);
        s.activity.failed_first = Some(failed);
    })
}

#[test]
fn undated_failures_at_the_front_name_both_causes() {
    let undated = FailedFirst { jobs: 20, failed_within_s: Some(380.0), ..FailedFirst::default() };
    let app = with_failed_first(400, undated);
    let sentence =
        "the first 20 jobs failed: broker unreachable. pgwake can't tell whether they're still tried";
    assert_shows(&app, SIZE, &["✖ no job succeeds", sentence, "check that error, then the workers"]);

    let rising = FailedFirst { failed_within_s: Some(5.0), is_dated: true, ..undated };
    assert_shows(
        &with_failed_first(400, rising),
        SIZE,
        &["the first 20 jobs keep failing: broker unreachable"],
    );
    for left_alone in
        [FailedFirst { is_dated: true, ..undated }, FailedFirst { watched_s: 350.0, ..undated }]
    {
        assert_shows(&with_failed_first(400, left_alone), SIZE, &["✖ no job starts"]);
    }
    assert_shows(&with_failed_first(0, undated), SIZE, &["✔ healthy"]);
}

/// The relay has tried the same first `jobs` for all that time, and was last seen to do so `tried_s` ago.
fn retrying_first(quiet_s: i64, jobs: u64, tried_s: f64, change: impl FnOnce(&mut Sample)) -> App {
    outbox(quiet_s, |s| {
        let all = Outcomes { error: Some("broker unreachable".to_owned()), ..Outcomes::default() };
        s.activity.attempts = Reading::exact(Attempts { all, ..Attempts::default() }, s.taken_at);
        let in_a_row = JobShare { jobs, failed: jobs, since_s: quiet_s as f64 };
        let recent = JobShare { jobs: 20, ..in_a_row };
        let all = FailedJobs { last_failure_s: tried_s, recent, in_a_row, ..FailedJobs::default() };
        s.activity.last_jobs = Reading::exact(LastJobs { all, ..LastJobs::default() }, s.taken_at);
        let failed_within_s = Some(tried_s);
        s.activity.failed_first =
            Some(FailedFirst { jobs, failed_within_s, is_dated: true, ..FailedFirst::default() });
        change(s);
    })
}

#[test]
fn a_few_failures_that_keep_the_others_waiting_lead_with_the_level_of_the_harm() {
    for (quiet_s, start) in [(30, "○ jobs fail"), (100, "▲ jobs fail"), (400, "✖ jobs fail")] {
        let shown = verdict(&retrying_first(quiet_s, 8, 1.0, |_| {}));
        assert!(shown.lines().next().unwrap().contains(start), "{shown}");
    }
    let relay_has_died = verdict(&retrying_first(200, 8, 190.0, |_| {}));
    assert!(relay_has_died.lines().next().unwrap().contains("▲ no job starts"), "{relay_has_died}");
}

#[test]
fn jobs_that_all_fail_at_the_front_are_not_blamed_one_by_one() {
    let with_repeats = |jobs: u64, is_dated: bool| {
        verdict(&retrying_first(100, jobs, 1.0, |s| {
            let error = Some("broker unreachable".to_owned());
            let job = Repeater { id: "7".to_owned(), attempts: 90, error, ..Repeater::default() };
            s.activity.repeats = Reading::exact(Repeats { jobs, worst: vec![job] }, s.taken_at);
            if !is_dated {
                s.activity.failed_first =
                    Some(FailedFirst { jobs, failed_within_s: Some(100.0), ..FailedFirst::default() });
            }
        }))
    };
    let open = with_repeats(8, true);
    assert!(open.contains("▲ jobs fail") && !open.contains("coming back"), "{open}");
    let late = with_repeats(8, false);
    assert!(late.contains("▲ no job succeeds") && late.contains("check that error, then"), "{late}");
    let one_bad_job = with_repeats(1, true);
    assert!(one_bad_job.contains("a job keeps coming back"), "{one_bad_job}");
}

#[test]
fn a_table_without_a_holders_column_has_its_leases_in_one_row_and_then_its_clients() {
    let app = outbox(0, |s| {
        hold(s, vec![lease(END, 1, "lease 0b1c", 9, 60), lease(END, 2, "lease 77aa", 1, 60)], &[]);
        let since = s.taken_at - TimeDelta::hours(1);
        s.clients.working =
            vec![WorkingClient { worker: "relay-a on web".to_owned(), since, ..WorkingClient::default() }];
        let left = |worker: &str, is_still_connected| Departure {
            worker: worker.to_owned(),
            at: s.taken_at - TimeDelta::seconds(20),
            is_still_connected,
            ..Departure::default()
        };
        s.clients.departures = vec![left("relay-a on web", true), left("relay-b on web", false)];
    });
    let shown = rows(&app, SIZE);
    let first = shown.iter().position(|row| row.contains("Lease holders")).unwrap() + 1;
    let words = |row: &String| Vec::from_iter(row.split_whitespace()).join(" ");
    let expected =
        ["│ not recorded 2 9.0s", "│ relay-a on web connected —", "│ relay-b on web left 20s ago —"];
    for (row, start) in shown[first..].iter().zip(expected) {
        assert!(words(row).starts_with(start), "{shown:#?}");
    }
    assert_shows(&app, (80, 24), &["not recorded", "relay-a on web"]);
}

#[test]
fn the_section_says_why_it_has_no_client_and_needs_leases() {
    assert_shows(&outbox(0, |_| {}), SIZE, &["not recorded", "no session was seen to claim or listen"]);
    let unknown = |why: &str| Reading::unknown(Trouble::NotApplicable(why.to_owned()));
    let behind_pooler = outbox(0, |s| s.clients.followed = unknown("a pooler hides them"));
    assert_shows(&behind_pooler, SIZE, &["no client is known: a pooler hides them"]);
    let without_leases = outbox(0, |s| s.counts.running = unknown("no column marks running jobs"));
    assert!(!text(&without_leases, SIZE).contains("Lease holders"));
    assert!(!text(&outbox(0, |s| s.ways.unrecorded.holders = false), SIZE).contains("not recorded"));
}

/// Two relays claim each second. At `END - 90` the first one stops, and `change` makes each later sample.
fn with_relays(change: impl Fn(u64, &mut Sample)) -> App {
    const STOP: u64 = END - 90;
    let mut app = connected(setup());
    for second in END - 110..=END {
        let mut s = outbox_sample(second, 0);
        let relay = |name: &str, address: &str, claimed: u64| WorkingClient {
            worker: format!("{name} on {address}"),
            short_name: name.to_owned(),
            address: address.to_owned(),
            since: quiet(0).taken_at,
            last_claim: Some(quiet(claimed).taken_at),
            last_statement: Some(quiet(claimed).taken_at),
            keeps_session: true,
            ..WorkingClient::default()
        };
        s.clients.working =
            vec![relay("relay-1", "10.0.0.7", second.min(STOP)), relay("relay-2", "10.0.0.8", second)];
        if second > STOP {
            change(second - STOP, &mut s);
        }
        s.clients.working_since = Some(quiet(0).taken_at);
        s.activity.sessions = Reading::exact(WorkerSessions::default(), s.taken_at);
        send(&mut app, second as f64, Message::Sample(Box::new(s)));
    }
    app
}

#[test]
fn a_relay_that_hangs_is_marked_under_a_healthy_verdict() {
    let mut app = with_relays(|_, _| {});
    assert_shows(
        &app,
        SIZE,
        &["✔ healthy", "relay-1 on 10.0.0.7 may hang", "○ relay-1 10.0.0.7", "1m ago"],
    );
    keys(&mut app, "4");
    assert_shows(&app, SIZE, &["1 of 2 claims", "connects from", "last claim", "hung 90"]);
}

#[test]
fn clients_have_their_last_claims_beside_named_holders() {
    let mut app = with_relays(|_, s| {
        s.ways.unrecorded.holders = false;
        hold(s, vec![lease(END - 1, 7, "pool-1", 0, 60), lease(END - 1, 8, "pool-2", 0, 60)], &[]);
    });
    for size in [(80, 24), SIZE] {
        let shown = rows(&app, size);
        let has = |name: &str, claim: &str| {
            shown.iter().any(|row| row.starts_with('│') && row.contains(name) && row.contains(claim))
        };
        assert!(has("relay-1", "1m ago") && has("relay-2", "now"), "{shown:#?}");
    }
    keys(&mut app, "4");
    assert_shows(&app, SIZE, &["Workers · 1 of 2 claims ─"]);
}

#[test]
fn relays_that_were_seen_to_leave_are_the_cause() {
    let all_leave = |holds: bool| {
        with_relays(move |quiet_s, s| {
            *s = outbox_sample(END - 90 + quiet_s, quiet_s as i64);
            if holds {
                let expires = Some(quiet(END - 80).taken_at);
                hold(s, vec![Lease { expires, ..lease(END - 90, 7, "", 0, 10) }], &[]);
            }
        })
    };
    assert_shows(&all_leave(false), SIZE, &["probably no worker", "sessions ended", "left 1m"]);
    assert_shows(&all_leave(true), SIZE, &["hung or gone", "restart the workers"]);
}
