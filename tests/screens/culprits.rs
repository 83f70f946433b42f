//! The keys that the verdict offers select its culprit, and a key means the same on every list.

use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::App;
use pgwake::tui::state::dialog::Dialog;
use pgwake::tui::state::lists::List;

use super::fixtures::*;
use super::view::{assert_shows, keys, text};

const SIZE: (u16, u16) = (120, 36);

fn scene(change: impl FnOnce(&mut Sample)) -> App {
    let mut app = connected(setup());
    let mut s = quiet(END);
    s.workers = Reading::exact(vec![worker_row("alive", END, 1)], s.taken_at);
    change(&mut s);
    send_counts(&mut app, END as f64, some_backlog(END));
    send(&mut app, END as f64, Message::Sample(Box::new(s)));
    app
}

/// Two workers are dead. The verdict names the one with more jobs, and the list starts with the other.
fn dead_workers() -> App {
    let app = scene(|s| {
        let workers = [("alive", 1), ("dead-a", 200), ("dead-b", 200)];
        s.workers =
            Reading::exact(workers.map(|(name, ago)| worker_row(name, END, ago)).to_vec(), s.taken_at);
        let held = [(1, "alive", 20), (2, "dead-a", 900), (3, "dead-b", 500), (4, "dead-b", 500)];
        let leases = held.map(|(id, holder, left)| lease(END, id, holder, 210, left));
        hold(
            s,
            leases.to_vec(),
            &[("alive", Some(1), None), ("dead-a", Some(200), None), ("dead-b", Some(200), None)],
        );
    });
    assert!(app.diagnosis(end()).detail.contains("dead-b"), "{:?}", app.diagnosis(end()));
    app
}

fn locked_by(pid: i32) -> App {
    scene(|s| {
        s.counts.ready = Reading::exact(40, s.taken_at);
        s.vitals.oldest_ready = Reading::exact(Some(90.0), s.taken_at);
        s.sessions = Reading::exact(sessions(), s.taken_at);
        let by = RowLocker { pid: Some(pid), seconds: Some(90.0), rows: 20, ..RowLocker::default() };
        s.evidence.locked_rows = Reading::exact(LockedRows { seen: 20, by: vec![by] }, s.taken_at);
    })
}

fn selected(app: &App) -> Option<&str> {
    app.table(app.list()).selection.key().map(|key| key.id.as_str())
}

fn matched(intents: &[Intent]) -> JobMatch {
    let Operation::Jobs { which: Which::All(only), .. } = asked(intents) else { panic!("{intents:?}") };
    only
}

#[test]
fn the_named_worker_is_released_wherever_the_cursor_was() {
    for before in ["", "4G1", "4g", "4/alive\n1", "4sS3"] {
        let mut app = dead_workers();
        keys(&mut app, before);
        assert_eq!(matched(&keys(&mut app, "4r")).workers, Some(vec!["dead-b".to_owned()]), "{before:?}");
    }
}

#[test]
fn the_verdict_offers_a_key_alone_only_while_the_cursor_is_on_the_culprit() {
    let mut app = dead_workers();
    assert_shows(&app, SIZE, &["r release \n"]);
    keys(&mut app, "4");
    assert_shows(&app, SIZE, &["r release \n"]);
    keys(&mut app, "G");
    assert_shows(&app, SIZE, &["[4] workers \n"]);
}

#[test]
fn the_session_that_locks_is_selected_from_the_verdict_and_from_the_runbook() {
    for pressed in ["5", "5G5", "!\nK", "!\n5"] {
        let mut app = locked_by(4242);
        keys(&mut app, pressed);
        assert_eq!((app.list(), selected(&app)), (List::Sessions, Some("4242")), "{pressed:?}");
    }
}

#[test]
fn an_idle_session_that_locks_is_ended_from_the_first_screen_wherever_the_cursor_was() {
    for before in ["", "5G1"] {
        let mut app = locked_by(4242);
        keys(&mut app, before);
        assert_shows(&app, SIZE, &["K end session \n"]);
        assert!(keys(&mut app, "K\n").is_empty(), "nothing happens without the pid");
        let intents = keys(&mut app, "4242\n");
        assert!(format!("{intents:?}").contains("pid: 4242"), "{intents:?}");
    }
}

#[test]
fn a_busy_session_that_locks_gets_a_look_first() {
    let busy = sessions().into_iter().find(|session| session.state.as_deref() == Some("active")).unwrap();
    let mut app = locked_by(busy.pid);
    assert_shows(&app, SIZE, &["[5] sessions \n"]);
    keys(&mut app, "K");
    assert_eq!(app.dialog(), None);
}

#[test]
fn a_culprit_that_is_not_listed_selects_nobody_else() {
    let mut app = locked_by(999);
    keys(&mut app, "5");
    assert_shows(&app, SIZE, &["999 isn't in this list"]);
    keys(&mut app, "K");
    assert_eq!(app.dialog(), None);
}

#[test]
fn without_a_culprit_no_key_is_offered_that_ends_a_session() {
    let app = scene(|s| s.vitals.queue_usage = Reading::exact(0.5, s.taken_at));
    assert_shows(&app, SIZE, &["notification queue fills", "[5] sessions \n"]);
    assert!(!text(&app, SIZE).contains("end session"));
}

#[test]
fn the_late_type_is_selected_and_not_the_largest() {
    let mut app = scene(|s| {
        s.counts.ready = Reading::exact(1_204, s.taken_at);
        s.flow.done = Reading::exact(30.0, s.taken_at);
        s.vitals.oldest_ready = Reading::exact(Some(90.0), s.taken_at);
    });
    let mut backlog = some_backlog(END);
    backlog.ready = looked(END, false, &[("mail.send", 900, Some(1.0)), ("search.index", 3, Some(90.0))]);
    send_counts(&mut app, END as f64, backlog);
    keys(&mut app, "2");
    assert_eq!(selected(&app), Some("key of search.index"));
}

#[test]
fn the_cause_of_the_current_failures_is_selected_and_not_the_largest() {
    let mut app = scene(|s| {
        let error = Some("no such customer: 17".to_owned());
        let in_a_row = JobShare { jobs: 7, failed: 7, since_s: 20.0 };
        let all = FailedJobs { in_a_row, recent: in_a_row, ..FailedJobs::default() };
        s.activity.last_jobs = Reading::exact(LastJobs { all, ..LastJobs::default() }, s.taken_at);
        let all = Outcomes { error, ..Outcomes::default() };
        let attempts = Attempts { has_successes: true, all, ..Attempts::default() };
        s.activity.attempts = Reading::exact(attempts, s.taken_at);
    });
    keys(&mut app, "f");
    assert_eq!(selected(&app), Some("no such customer: *"));
}

#[test]
fn keys_act_on_the_selected_row_of_every_list() {
    let paused = |intents: &[Intent]| match asked(intents) {
        Operation::Pause { job_type, .. } => job_type,
        other => panic!("{other:?}"),
    };
    assert_eq!(paused(&keys(&mut scene(|_| {}), "fz")), "invoice.render");
    assert_eq!(paused(&keys(&mut dead_workers(), "3Gz")), "invoice.render");
    let of_type = matched(&keys(&mut scene(|_| {}), "2/invoice\na"));
    assert_eq!(of_type.job_type.as_deref(), Some("key of invoice.render"));
    assert_eq!(keys(&mut scene(|_| {}), "fA"), [], "all jobs of the list isn't the selected cause");

    let mut app = scene(|_| {});
    keys(&mut app, "2j\n");
    let jobs = jobs_of_mail(END);
    let running = Which::Job(jobs.jobs.value().unwrap()[0].id.clone());
    send(&mut app, END as f64, Message::Jobs(Box::new(jobs)));
    let release = Operation::Jobs {
        queue: "jobs".into(),
        action: JobAction::Release,
        which: running,
        consent: Default::default(),
        delay: Default::default(),
    };
    assert_eq!(asked(&keys(&mut app, "r")), release);
}

#[test]
fn tab_shows_the_sql_and_the_right_arrow_completes_a_name() {
    let mut app = dead_workers();
    let operation = asked(&keys(&mut app, "4r"));
    let shown = preview(operation, "2 leases", Some(("its name", "dead-b")), 2);
    send(&mut app, END as f64, Message::Action(ActionEvent::Preview(Box::new(shown))));
    let popup = |app: &App| match app.dialog() {
        Some(Dialog::Operation(popup)) => (popup.typed.clone(), popup.shows_sql),
        other => panic!("{other:?}"),
    };
    keys(&mut app, "d");
    press(&mut app, Key::Tab);
    assert_eq!(popup(&app), ("d".to_owned(), true));
    press(&mut app, Key::Right);
    assert_eq!(popup(&app), ("dead-b".to_owned(), true));
}

#[test]
fn v_adds_the_payloads_of_the_leases_on_the_screen_as_a_column() {
    let mut app = scene(|s| {
        let leases = Vec::from_iter((1..=150).map(|id| lease(END, id, "alive", 20, 20)));
        hold(s, leases, &[("alive", Some(1), None)]);
    });
    keys(&mut app, "3");
    assert!(!text(&app, SIZE).replace("v payload", "").contains("payload"));
    let asked = keys(&mut app, "v");
    let [Intent::Payloads { queue, ids }] = asked.as_slice() else { panic!("{asked:?}") };
    assert!((5..40).contains(&ids.len()), "{ids:?}");
    let by_id = ids.iter().map(|id| (id.clone(), format!("{{\"account\": {id}}}"))).collect();
    let answer = Message::Table(TableEvent::Payloads(crate::model::Payloads {
        queue: queue.clone(),
        by_id,
        trouble: None,
    }));
    assert!(!serde_json::to_string(&answer).unwrap().contains("account"));
    send(&mut app, END as f64, answer);
    for size in [(80, 24), SIZE] {
        assert_shows(&app, size, &[&format!("{{\"account\": {}}}", ids[0])]);
    }
    keys(&mut app, "v");
    assert!(!text(&app, SIZE).contains("account"));
}
