//! Problems are rows, each with its damage and a key that acts from there.

use chrono::TimeDelta;
use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::lists::List;
use pgwake::tui::state::{App, Msg, update};

use super::counted::Counted;
use super::fixtures::*;
use super::view::{assert_shows, keys, rows, text};

const SMALL: (u16, u16) = (80, 24);
const ERROR: &str = "TypeError: no currency";

fn observe(app: &mut App, second: u64, change: impl FnOnce(&mut Sample)) {
    let mut s = quiet(second);
    s.workers = Reading::exact(vec![worker_row("alive", second, 1)], s.taken_at);
    s.activity.pace = Some(Default::default());
    change(&mut s);
    send(app, second as f64, Message::Sample(Box::new(s)));
}

/// The last of these jobs failed `ago` seconds before the end. Another type has an everyday error.
fn failures(jobs: u64, ago: i64) -> Counted {
    let mut backlog = no_backlog(END);
    let last = backlog.taken_at - TimeDelta::seconds(ago);
    let cause = |cause: &str, job_type: &str, jobs| Cause {
        cause: cause.into(),
        job_type: job_type.into(),
        jobs,
        types: 1,
        first: Some(last - TimeDelta::seconds(100)),
        last: Some(last),
        times: failure_times(job_type, jobs, last - TimeDelta::seconds(100), last),
        ..Cause::default()
    };
    let causes = vec![cause(ERROR, "charge_card", jobs), cause("mailbox full", "mail", 4)];
    backlog.causes = Reading::exact(Causes { causes, ..Causes::default() }, backlog.taken_at);
    backlog.failed = looked(END, false, &[("charge_card", jobs, None), ("mail", 4, None)]);
    backlog
}

fn count_failed(app: &mut App, jobs: u64, ago: i64) {
    send_counts(app, END as f64, failures(jobs, ago));
}

fn end_with(s: &mut Sample, types: &[&str], outcomes: &Outcomes) {
    let of = |name: &&str| TypeOutcomes {
        job_type: (*name).into(),
        outcomes: outcomes.clone(),
        ..Default::default()
    };
    let attempts =
        Attempts { has_successes: true, types: types.iter().map(of).collect(), ..Attempts::default() };
    s.activity.attempts = Reading::exact(attempts, s.taken_at);
}

fn fail(s: &mut Sample, types: &[&str]) {
    let error = Some(ERROR.to_owned());
    end_with(
        s,
        types,
        &Outcomes { streak: 90, streak_s: Some(100.0), retrying: 82, error, ..Outcomes::default() },
    );
    let all = JobShare { jobs: 90, failed: 90, since_s: 100.0 };
    let failed = FailedJobs { recent: all, in_a_row: all, has_success: true, ..FailedJobs::default() };
    let types = types.iter().map(|name| ((*name).to_owned(), failed)).collect();
    s.activity.last_jobs = Reading::exact(LastJobs { types, ..LastJobs::default() }, s.taken_at);
}

fn succeed(s: &mut Sample) {
    end_with(
        s,
        &["charge_card"],
        &Outcomes { last_success_s: Some(1.0), last_failure_s: Some(9.0), ..Outcomes::default() },
    );
}

/// A bad deploy, and a worker with three old jobs and a new one.
fn incident(holder: &str, is_dead: bool) -> App {
    let mut app = connected(setup());
    observe(&mut app, END, |s| {
        fail(s, &["charge_card"]);
        let Counted { ready, running, failed, causes, .. } = failures(510, 0);
        let mut retries = looked(END, false, &[("charge_card", 82, None)]);
        retries.current_mut().unwrap().types[0].retrying = 82;
        let by_type = [
            (JobState::Ready, ready),
            (JobState::Scheduled, retries),
            (JobState::Running, running),
            (JobState::Failed, failed),
        ];
        s.groups = JobGroups { by_type: by_type.into(), causes };
        if is_dead {
            s.workers =
                Reading::exact(vec![worker_row("alive", END, 1), worker_row(holder, END, 200)], s.taken_at);
        }
        let leases =
            [(1, 4000), (2, 4000), (3, 4000), (4, 210)].map(|(id, held)| lease(END, id, holder, held, 900));
        hold(s, leases.to_vec(), &[]);
    });
    app
}

fn matched(intents: &[Intent], expected: JobAction) -> JobMatch {
    let Operation::Jobs { which: Which::All(only), action, .. } = asked(intents) else {
        panic!("{intents:?}")
    };
    assert_eq!(action, expected);
    only
}

#[track_caller]
fn assert_line(app: &App, line: usize, parts: &[&str]) {
    let shown = rows(app, SMALL);
    assert!(parts.iter().all(|part| shown[line - 1].contains(part)), "{parts:?}\n{}", shown.join("\n"));
}

fn report(app: &mut App) -> String {
    let Some(Intent::Report(text)) = keys(app, "H").pop() else { panic!("no report") };
    press(app, Key::Esc);
    text
}

#[test]
fn a_bad_deploy_and_a_dead_worker_both_show_and_one_key_releases() {
    let mut app = incident("pool-28291", true);
    assert_line(&app, 3, &["▶▲ charge_card jobs fail  since ", "z pause  f causes"]);
    assert_line(&app, 4, &[ERROR]);
    assert_shows(&app, (120, 36), &["510 failed for good, 82 retrying"]);
    assert_line(&app, 5, &["a silent worker holds jobs  since ", "r release"]);
    assert_eq!(matched(&keys(&mut app, "r"), JobAction::Release).workers.unwrap(), ["pool-28291"]);
}

#[test]
fn long_jobs_get_a_look_and_only_they_are_released() {
    for (holder, has_name) in [("pool-28291", true), ("a worker", false), ("", false)] {
        let mut app = incident(holder, false);
        let advice = if has_name { "if that worker is gone" } else { "if those workers are gone" };
        assert_line(&app, 5, &["3 jobs are stuck", advice, "r releases"]);
        // The selected problem has nothing to release, so the key moves on.
        let from_above = matched(&keys(&mut app, "r"), JobAction::Release);
        assert_eq!(from_above.ids.unwrap(), ["1", "2", "3"]);
        update(&mut app, Msg::Key(Key::Esc), end());
        assert_line(&app, 5, &["▶▲ 3 jobs are stuck"]);
        keys(&mut app, "\n");
        assert_shows(&app, SMALL, &["Stuck jobs", "r release 3 jobs"]);
        assert!(!text(&app, SMALL).contains("by ,"));
        let only = matched(&keys(&mut app, "r"), JobAction::Release);
        assert_eq!(only.ids.unwrap(), ["1", "2", "3"]);
        assert_eq!(only.workers.is_some(), has_name);
    }
}

#[test]
fn the_cursor_reaches_hidden_problems_and_stays_on_its_own() {
    let mut app = connected(setup());
    observe(&mut app, END - 1, |s| fail(s, &["b", "c", "d", "e"]));
    assert_line(&app, 6, &["+2 more: d jobs fail, e jobs fail"]);
    keys(&mut app, "jj");
    observe(&mut app, END, |s| fail(s, &["a", "b", "c", "d", "e"]));
    assert_line(&app, 3, &[" ▲ a jobs fail"]);
    assert_line(&app, 5, &["▶▲ d jobs fail"]);
    assert_line(&app, 6, &["+3 more"]);
}

#[test]
fn a_new_problem_leaves_the_cursor_in_the_list_where_somebody_works() {
    let mut app = connected(setup());
    count_failed(&mut app, 5, 0);
    keys(&mut app, "j");
    observe(&mut app, END, |s| fail(s, &["charge_card"]));
    assert_eq!(app.list(), List::Types);
    press(&mut app, Key::Esc);
    assert_eq!(app.list(), List::Problems);
}

#[test]
fn failed_jobs_stay_as_a_quiet_row_and_a_retry_leads_only_after_a_success() {
    let mut app = incident("alive", false);
    observe(&mut app, END, |s| end_with(s, &[], &Outcomes::default()));
    assert_shows(&app, SMALL, &["· 510 charge_card jobs failed", "f causes \n"]);
    observe(&mut app, END, succeed);
    assert_line(&app, 3, &["✔ healthy"]);
    assert_shows(&app, SMALL, &["a retry \n"]);
    let only = matched(&keys(&mut app, "a"), JobAction::Retry);
    assert!(only.careful && only.cause.as_deref() == Some(ERROR), "{only:?}");
    count_failed(&mut app, 0, 0);
    assert!(!text(&app, SMALL).contains("jobs failed"));
}

#[test]
fn failures_that_ended_before_pgwake_started_are_left_to_do_unless_they_are_few() {
    for (jobs, is_shown) in [(510, true), (12, false)] {
        let mut app = connected(setup());
        count_failed(&mut app, jobs, 600);
        observe(&mut app, END, succeed);
        assert_eq!(report(&mut app).contains("charge_card jobs failed`"), is_shown);
    }
}

#[test]
fn the_report_tells_one_outage_of_several_types_once() {
    let mut app = connected(setup());
    observe(&mut app, END - 2, |s| fail(s, &["charge_card"]));
    observe(&mut app, END - 1, |s| fail(s, &["refund"]));
    observe(&mut app, END, succeed);
    let text = report(&mut app);
    assert_eq!(text.matches("- Over: ").count(), 1, "{text}");
    assert!(
        text.contains("With it: ")
            && text.contains("charge_card jobs fail")
            && text.contains("refund jobs fail"),
        "{text}"
    );
}

#[test]
fn the_report_keeps_solved_problems_and_a_retry_that_stopped() {
    let mut app = incident("pool-28291", true);
    observe(&mut app, END, succeed);
    count_failed(&mut app, 0, 0);
    let ended = Ended {
        queue: "jobs".into(),
        target: String::new(),
        ok: false,
        text: "509 of 510 jobs retried".into(),
        ..Ended::default()
    };
    send(&mut app, END as f64, Message::Action(ActionEvent::Ended(ended)));
    let text = report(&mut app);
    let (problems, done) = text.split_once("What was done").unwrap();
    for part in
        ["Over: `charge_card jobs fail`, from ", "510 failed for good", ERROR, "Worker: `pool-28291`"]
    {
        assert!(problems.contains(part), "{part}: {text}");
    }
    assert!(done.contains("509 of 510 jobs retried") && !text.contains("mailbox full"), "{text}");
}

/// A backlog that has waited too long, although work gets done.
fn backlog_of(types: &[(&str, u64, Option<f64>)]) -> App {
    let mut app = connected(setup());
    for second in END - 20..=END {
        let mut backlog = no_backlog(second);
        backlog.ready = looked(second, false, types);
        let mut sample = flowing(second, 2.0, 4.0, types.iter().map(|(_, jobs, _)| jobs).sum());
        sample.vitals.oldest_ready = Reading::exact(Some(90.0), sample.taken_at);
        send(&mut app, second as f64, Message::Wake(pgwake::model::Wake::new("pgwake_work", 1)));
        send_counts(&mut app, second as f64, backlog);
        send(&mut app, second as f64, Message::Sample(Box::new(sample)));
    }
    app
}

#[test]
fn the_headline_of_a_flood_offers_to_give_up_its_type() {
    let mut app = backlog_of(&[("letter", 50_000, Some(90.0)), ("payment", 30, Some(60.0))]);
    assert!(rows(&app, SMALL)[2].contains("x give up"), "{}", text(&app, SMALL));
    let Operation::Jobs { action, which: Which::All(only), .. } = asked(&keys(&mut app, "x")) else {
        panic!("no set")
    };
    assert_eq!((action, only.job_type.as_deref()), (JobAction::GiveUp, Some("key of letter")));

    let app = backlog_of(&[("letter", 200, Some(90.0)), ("payment", 30, Some(60.0))]);
    assert!(!rows(&app, SMALL)[2].contains("give up"), "{}", text(&app, SMALL));
}

#[test]
fn a_live_worker_is_to_be_restarted_and_a_release_is_not_offered_but_works() {
    let mut app = incident("alive", false);
    assert_eq!(matched(&keys(&mut app, "r"), JobAction::Release).ids.unwrap(), ["1", "2", "3"]);
    press(&mut app, Key::Esc);
    keys(&mut app, "\n");
    assert_shows(&app, SMALL, &["Stuck jobs", "restart alive"]);
    assert!(!text(&app, SMALL).contains("r release 3 jobs"));
}

fn one_job_held_for(seconds: i64, change: impl FnOnce(&mut Sample)) -> App {
    let mut app = connected(setup());
    observe(&mut app, END, |s| {
        hold(s, vec![lease(END, 3, "pool-1", seconds, 900)], &[]);
        change(s);
    });
    app
}

#[test]
fn a_run_of_over_five_minutes_without_a_usual_time_is_pending_unless_the_user_allows_it() {
    assert_line(&one_job_held_for(290, |_| {}), 3, &["✔ healthy"]);
    assert_line(&one_job_held_for(495, |_| {}), 3, &["○ 1 job runs long"]);
    let limits = Limits { longest_run_s: Some(600.0), ..Limits::default() };
    assert_line(&one_job_held_for(495, |s| s.ways.limits.push(limits)), 3, &["✔ healthy"]);
}

#[test]
fn the_longer_record_names_a_stuck_job_and_excuses_none() {
    for (usual_s, held_s, verdict) in
        [(2.0, 720, "▲ job 3 is stuck"), (900.0, 720, "✔ healthy"), (3_000.0, 4_000, "▲ job 3 is stuck")]
    {
        let record = TypeRecord {
            job_type: "mail.send".into(),
            usual_run_s: Some(usual_s),
            last_day: EndedJobs { successes: Some(50), ..EndedJobs::default() },
            ..TypeRecord::default()
        };
        let past = Past { types: vec![record], ..Past::default() };
        let app = one_job_held_for(held_s, |s| s.activity.past = Reading::exact(past.into(), s.taken_at));
        assert_line(&app, 3, &[verdict]);
    }
}

#[test]
fn the_entry_for_stuck_jobs_counts_those_that_follow() {
    let mut app = connected(setup());
    let limits = Limits { longest_run_s: Some(600.0), ..Limits::default() };
    for (seconds, jobs) in [(END - 60..END - 20, 1), (END - 20..END - 10, 3), (END - 10..END, 2)] {
        for second in seconds {
            observe(&mut app, second, |s| {
                hold(s, (1..=jobs).map(|id| lease(second, id, "pool-1", 1_000, 900)).collect(), &[]);
                s.ways.limits.push(limits.clone());
            });
        }
    }
    let entries = Vec::from_iter(app.world().log.newest().filter(|line| line.alert.is_some()));
    assert!(matches!(entries[..], [only] if only.text.contains("3 jobs are stuck")), "{entries:#?}");
}

/// Photos fail in this queue of the library, and mails wait in `default`.
fn failing_photos(queue: &str) -> App {
    let mut app = connected(setup());
    let photo = format!("{queue}/photo");
    let mut backlog = no_backlog(END);
    backlog.ready = looked(END, false, &[(&photo, 1, Some(0.5)), ("default/mail", 1, Some(0.5))]);
    for (of, queue) in backlog.ready.current_mut().unwrap().types.iter_mut().zip([queue, "default"]) {
        of.named_queue = Some(queue.to_owned());
    }
    send_counts(&mut app, END as f64, backlog);
    observe(&mut app, END, |s| fail(s, &[&photo]));
    app
}

#[test]
fn a_pause_that_stops_a_healthy_type_is_not_offered_and_its_dialog_names_that_type() {
    assert_line(&failing_photos("photos"), 3, &["z pause"]);
    let mut app = failing_photos("default");
    assert!(!text(&app, SMALL).contains("z pause"), "{}", text(&app, SMALL));
    let shown = Preview::new(asked(&keys(&mut app, "z")), "jobs of queue default", "");
    send(&mut app, END as f64, Message::Action(ActionEvent::Preview(Box::new(shown))));
    assert_shows(&app, SMALL, &["This also stops mail."]);
}
