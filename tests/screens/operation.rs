//! The popup for operations on jobs and sessions: how it reacts to keys and to the server's answers.

use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::lists::List;
use pgwake::tui::state::operation_popup::{Phase, Popup};
use pgwake::tui::state::{App, Msg, Screen, dialog::Dialog, update};

use super::fixtures::*;
use super::view::assert_shows;

pub fn keys(app: &mut App, keys: &str) -> Vec<Intent> {
    let key = |c| match c {
        '\n' => Key::Enter,
        '\t' => Key::Tab,
        _ => Key::Char(c),
    };
    keys.chars().flat_map(|c| press(app, key(c))).collect()
}

/// The job list of `mail.send`, with the cursor on job `id`.
fn on_job(id: &str) -> App {
    let mut app = busy();
    keys(&mut app, "2j\n");
    send(&mut app, END as f64, Message::Jobs(Box::new(jobs_of_mail(END))));
    keys(&mut app, "g");
    for _ in 0..9 {
        if app.table(List::Jobs).selection.key().is_some_and(|key| key.id == id) {
            return app;
        }
        keys(&mut app, "j");
    }
    panic!("no job {id}");
}

fn popup(app: &App) -> &Popup {
    match app.dialog() {
        Some(Dialog::Operation(popup)) => popup,
        other => panic!("no operation but {other:?}"),
    }
}

fn act(app: &mut App, event: ActionEvent) -> Vec<Intent> {
    update(app, Msg::Event(Box::new(Message::Action(event))), end())
}

/// Presses keys that start an operation, and delivers the preview it asks for.
fn ask(app: &mut App, pressed: &str, typing: Option<(&str, &str)>, jobs: usize) -> Preview {
    let operation = asked(&keys(app, pressed));
    let preview = preview(operation, "what was asked for", typing, jobs);
    act(app, ActionEvent::Preview(Box::new(preview.clone())));
    preview
}

fn ended(ok: bool, text: &str) -> ActionEvent {
    let target = "what was asked for".to_owned();
    ActionEvent::Ended(Ended { queue: "jobs".into(), target, ok, text: text.into(), ..Ended::default() })
}

fn run(preview: Preview) -> [Intent; 1] {
    [Intent::Run(Box::new(preview))]
}

#[test]
fn each_key_previews_its_operation_and_runs_it_exactly_once() {
    for (key, id, action) in [
        ("a", "4400", JobAction::Retry),
        ("x", "4800", JobAction::GiveUp),
        ("x", "4900", JobAction::GiveUp),
        ("u", "4900", JobAction::RunNow),
    ] {
        let mut app = on_job(id);
        let which = Which::Job(id.into());
        let operation = Operation::Jobs {
            queue: "jobs".into(),
            action,
            which,
            consent: Default::default(),
            delay: Default::default(),
        };
        assert_eq!(keys(&mut app, key), [Intent::Preview(operation.clone())]);
        assert_eq!(keys(&mut app, "\ny"), [], "nothing is known about it yet");
        let other = Operation::Wake { queue: "jobs".into() };
        act(&mut app, ActionEvent::Preview(Box::new(preview(other, "another", None, 1))));
        assert_eq!(popup(&app).phase, Phase::Loading, "that answers another question");
        let shown = preview(operation, "what was asked for", None, 1);
        act(&mut app, ActionEvent::Preview(Box::new(shown.clone())));
        assert_eq!(keys(&mut app, "\n"), run(shown));
        assert_eq!(keys(&mut app, "y\n"), [], "it is sent once");
        let again = act(&mut app, ended(true, "done"));
        assert!(matches!(again[..], [Intent::Jobs { .. }]), "the list is read again: {again:?}");
        assert!(app.dialog().is_none());
        assert_shows(&app, (80, 24), &[" ✔ done"]);
    }
}

#[test]
fn a_preview_that_would_change_nothing_is_a_refusal() {
    let mut app = on_job("4400");
    let [Intent::Preview(operation)] = &keys(&mut app, "a")[..] else { panic!("no preview") };
    let why_no_change = Some("nothing to retry: its key is taken".to_owned());
    let shown = Preview { why_no_change, ..preview(operation.clone(), "job 4400", None, 1) };
    act(&mut app, ActionEvent::Preview(Box::new(shown)));
    assert_shows(&app, (80, 24), &["its key is taken"]);
    assert_eq!(keys(&mut app, "\n"), []);
}

#[test]
fn a_job_with_an_unknown_column_asks_whose_column_that_is_and_can_be_retried_anyway() {
    let own = Consent { own_columns: vec!["tenant_id".into()], ..Consent::default() };
    for (key, expected) in [("+", own), ("!", Consent { allows_unknown: true, ..Consent::default() })] {
        let mut app = on_job("4400");
        let mut shown = preview(asked(&keys(&mut app, "a")), "job 4400", None, 1);
        shown.refusal = Some("left alone".into());
        shown.unknowns.columns.push("tenant_id".into());
        shown.unknowns.held_back = Some("1 job left alone".into());
        act(&mut app, ActionEvent::Preview(Box::new(shown)));
        assert_shows(&app, (80, 24), &["Has your application added the column tenant_id?"]);
        let Operation::Jobs { consent, .. } = asked(&keys(&mut app, key)) else { panic!("no retry") };
        assert_eq!(consent, expected);
    }
}

#[test]
fn a_result_with_an_undo_file_stays_open_and_leaves_the_verdict_its_colour() {
    let mut app = on_job("4800");
    let colour = |app: &App| super::view::buffer(app, &super::pictures::dark(), (120, 36))[(4, 2)].style();
    let alarm = colour(&app);
    ask(&mut app, "x", None, 1);
    keys(&mut app, "\n");
    let ActionEvent::Ended(result) = ended(true, "job 4800 given up") else { unreachable!() };
    act(&mut app, ActionEvent::Ended(Ended { undo: Some("pgwake job undo FILE".into()), ..result }));
    assert_shows(&app, (120, 36), &["To undo this"]);
    assert_eq!(colour(&app), alarm);
}

#[test]
fn releasing_a_live_lease_needs_its_job_id_typed() {
    let mut app = busy();
    let shown = ask(&mut app, "3r", Some(("the job id", "4700")), 1);
    let which = Which::Job("4700".into());
    let release = Operation::Jobs {
        queue: "jobs".into(),
        action: JobAction::Release,
        which,
        consent: Default::default(),
        delay: Default::default(),
    };
    assert_eq!(shown.operation, release);
    assert_eq!(keys(&mut app, "\ny\nq\n"), []);
    press(&mut app, Key::Backspace);
    press(&mut app, Key::Backspace);
    assert_eq!(keys(&mut app, "4700"), []);
    assert_eq!(keys(&mut app, "\n"), run(shown));
}

#[test]
fn releasing_all_leases_of_a_worker_needs_its_name_typed() {
    let mut app = busy();
    let shown = ask(&mut app, "4r", Some(("the worker's name", "mail-worker-7")), 3);
    let only = JobMatch { workers: Some(vec!["mail-worker-7".into()]), live: true, ..JobMatch::default() };
    let which = Which::All(only);
    let release = Operation::Jobs {
        queue: "jobs".into(),
        action: JobAction::Release,
        which,
        consent: Default::default(),
        delay: Default::default(),
    };
    assert_eq!(shown.operation, release);
    assert_eq!(keys(&mut app, "mail-worker-\n"), []);
    assert_eq!(keys(&mut app, "7\n"), run(shown));
}

#[test]
fn a_paste_confirms_nothing() {
    for (pressed, typing) in [("3r", None), ("3r", Some(("the job id", "4700"))), ("R", None), ("n", None)]
    {
        let mut app = busy();
        ask(&mut app, pressed, typing, 1);
        for text in ["4700\r\n", "y\n"] {
            assert_eq!(update(&mut app, Msg::Paste(text.into()), end()), []);
            assert_eq!(popup(&app).phase, Phase::Asking);
        }
    }
}

#[test]
fn a_confirmation_can_be_pasted_and_mended() {
    let mut app = busy();
    let shown = ask(&mut app, "3r", Some(("the job id", "4700")), 1);
    update(&mut app, Msg::Paste("400\n".into()), end());
    press(&mut app, Key::Home);
    press(&mut app, Key::Right);
    assert_eq!(keys(&mut app, "7\n"), run(shown));
}

#[test]
fn n_q_and_esc_close_the_popup() {
    for key in [Key::Char('n'), Key::Char('q'), Key::Esc] {
        let mut app = busy();
        ask(&mut app, "3r", None, 1);
        assert_eq!(press(&mut app, key), []);
        assert!(app.dialog().is_none() && !app.is_quitting());
    }
}

#[test]
fn tab_shows_the_sql_and_ctrl_y_copies_it() {
    let mut app = busy();
    let shown = ask(&mut app, "3r", Some(("the job id", "4700")), 1);
    press(&mut app, Key::Tab);
    assert!(popup(&app).shows_sql);
    assert_eq!(press(&mut app, Key::Ctrl('y')), [Intent::Copy(shown.sql)]);
}

#[test]
fn an_operation_on_many_jobs_goes_on_behind_the_screen_and_can_be_stopped() {
    let mut app = busy();
    let shown = ask(&mut app, "R", None, 230);
    assert_eq!(keys(&mut app, "\n"), run(shown));
    act(&mut app, ActionEvent::Progress(100));
    assert!(app.dialog().is_none());
    keys(&mut app, "3");
    assert_shows(&app, (80, 24), &["╭ 3 Leases", "release: 100 of 230 jobs", "Ctrl-X stop"]);
    assert_eq!(keys(&mut app, "R"), [], "one action at a time");
    assert_eq!(press(&mut app, Key::Ctrl('x')), [Intent::Stop]);
    act(&mut app, ended(false, "200 jobs released, stopped before the other 30"));
    assert!(matches!(popup(&app).phase, Phase::Over { ok: false, .. }));
}

#[test]
fn a_failed_job_shows_its_error_once() {
    let mut app = on_job("4400");
    keys(&mut app, "\n");
    let mut detail = detail_of("4400", END);
    let error = "the card was declined";
    detail.found = detail.found.map(|found| {
        let mut job = found.clone().unwrap();
        job.error = Some(format!("{error}\n  at charge (pay.rs:7)"));
        let attempt = PastAttempt { error: Some(error.to_owned()), ..PastAttempt::default() };
        job.log =
            Reading::exact(JobLog { attempts: vec![attempt; 2], ..JobLog::default() }, server_time(END));
        Some(job)
    });
    send(&mut app, END as f64, Message::Job(Box::new(detail)));
    let shown = super::view::text(&app, (120, 36));
    assert!(shown.contains("pay.rs:7") && shown.matches(error).count() == 1, "{shown}");
}

#[test]
fn the_stored_error_shows_only_with_the_payload() {
    let mut app = on_job("4400");
    keys(&mut app, "\n");
    let mut detail = detail_of("4400", END);
    detail.found = detail.found.map(|found| {
        let (error, stored_error) = (Some("bad token=…".to_owned()), Some("bad token=sesame".to_owned()));
        Some(Box::new(JobFacts { error, stored_error, ..*found.clone().unwrap() }))
    });
    assert!(!serde_json::to_string(&detail).unwrap().contains("sesame"), "a recording has this form");
    send(&mut app, END as f64, Message::Job(Box::new(detail)));
    for is_shown in [false, true, false] {
        let shown = super::view::text(&app, (120, 36));
        assert_eq!(shown.contains("token=sesame"), is_shown, "{shown}");
        keys(&mut app, "v");
    }
}

#[test]
fn a_wrong_confirmation_says_that_nothing_was_done() {
    let mut app = busy();
    ask(&mut app, "2jx", Some(("the number of jobs", "230")), 230);
    assert_eq!(keys(&mut app, "23\n"), []);
    assert_shows(&app, (80, 24), &["Nothing was done"]);
    assert!(matches!(keys(&mut app, "0\n")[..], [Intent::Run(_)]));
}

#[test]
fn a_set_of_jobs_is_narrowed_by_when_they_were_added() {
    let mut app = busy();
    let mut shown = preview(asked(&keys(&mut app, "2jx")), "900 waiting jobs", None, 900);
    shown.facts.push(("added".into(), "21:20:00 to 21:31:00".into()));
    act(&mut app, ActionEvent::Preview(Box::new(shown)));
    assert_eq!(keys(&mut app, "/soon\n"), []);
    assert_shows(&app, (120, 36), &["give how long ago"]);
    for _ in "soon".chars() {
        press(&mut app, Key::Backspace);
    }
    let Operation::Jobs { which: Which::All(only), .. } = asked(&keys(&mut app, "10m..90s\n")) else {
        panic!("not a set")
    };
    assert_eq!(only.job_type.as_deref(), Some("key of mail.send"));
    assert_eq!(only.added_since, Some(Moment::SecondsAgo(600.0)));
    assert_eq!(only.added_before, Some(Moment::SecondsAgo(90.0)));
}

#[test]
fn the_result_of_giving_up_shows_the_command_that_undoes_it() {
    let mut app = busy();
    ask(&mut app, "2jx", None, 230);
    keys(&mut app, "\n");
    let ActionEvent::Ended(mut result) = ended(true, "230 jobs given up") else { unreachable!() };
    result.undo = Some("pgwake job undo given-up.undo --yes".into());
    act(&mut app, ActionEvent::Ended(result));
    assert_shows(&app, (80, 24), &["230 jobs given up", "pgwake job undo given-up.undo --yes"]);
}

#[test]
fn a_refused_or_empty_operation_says_why_and_cannot_be_confirmed() {
    let mut app = busy();
    let mut nothing = preview(asked(&keys(&mut app, "R")), "0 expired leases", None, 0);
    nothing.refusal = Some("0 expired leases: nothing to release".into());
    act(&mut app, ActionEvent::Preview(Box::new(nothing)));
    assert!(matches!(&popup(&app).phase, Phase::Over { ok: false, text } if text.contains("nothing to")));
    assert_eq!(keys(&mut app, "\n"), []);
    assert!(app.dialog().is_none(), "Enter closes what is over");

    ask(&mut app, "3r", None, 1);
    keys(&mut app, "\n");
    let why = "42501 permission denied for table jobs".to_owned();
    act(&mut app, ActionEvent::Refused { what: "do that".into(), why: why.clone() });
    let over = Phase::Over { ok: false, text: format!("nothing was changed: {why}") };
    assert_eq!(popup(&app).phase, over);
}

#[test]
fn confirming_after_the_connection_is_lost_is_refused() {
    let mut app = busy();
    ask(&mut app, "3r", None, 1);
    let loss = ErrorDetails { sqlstate: None, message: "connection reset".into() };
    send(&mut app, END as f64, Message::Link(Link::Down(loss)));
    assert_eq!(keys(&mut app, "\n"), []);
    assert!(
        matches!(&popup(&app).phase, Phase::Over { ok: false, text } if text.contains("connection reset"))
    );
}

#[test]
fn a_job_in_the_wrong_state_is_refused_with_its_state_and_advice() {
    for (key, id, words) in [
        ("a", "4800", &["only a failed job", "ready"][..]),
        ("a", "4700", &["only a failed job", "running"]),
        ("u", "4800", &["only a scheduled job", "ready"]),
        ("x", "4400", &["only a job that waits or runs", "failed"]),
    ] {
        let mut app = on_job(id);
        assert_eq!(keys(&mut app, key), []);
        let said = app.notice(end()).unwrap_or_default();
        assert!(app.dialog().is_none() && words.iter().all(|w| said.contains(w)), "{key} on {id}: {said}");
    }
}

#[test]
fn job_keys_work_in_a_job_opened_from_the_job_or_lease_list() {
    let mut app = on_job("4400");
    keys(&mut app, "\n");
    send(&mut app, END as f64, Message::Job(Box::new(detail_of("4400", END))));
    assert!(matches!(asked(&keys(&mut app, "a")), Operation::Jobs { action: JobAction::Retry, .. }));
    let mut app = busy();
    let look = Intent::Job { queue: "jobs".into(), id: "4700".into(), payload: false };
    assert_eq!(keys(&mut app, "3\n"), [look]);
    send(&mut app, END as f64, Message::Job(Box::new(job_4700(END, false))));
    assert!(matches!(asked(&keys(&mut app, "r")), Operation::Jobs { action: JobAction::Release, .. }));
}

#[test]
fn job_keys_take_the_jobs_of_the_selected_type_cause_or_worker() {
    let of_type = JobMatch {
        job_type: Some("key of mail.send".into()),
        type_title: "mail.send".into(),
        ..JobMatch::default()
    };
    let of_cause = JobMatch { cause: Some("HTTP 500 from *".into()), ..JobMatch::default() };
    let of_worker =
        JobMatch { workers: Some(vec!["mail-worker-7".into()]), live: true, ..JobMatch::default() };
    for (pressed, action, only) in [
        ("2jx", JobAction::GiveUp, of_type.clone()),
        ("2ju", JobAction::RunNow, of_type),
        ("fx", JobAction::GiveUp, of_cause),
        ("4r", JobAction::Release, of_worker),
    ] {
        let expected = Operation::Jobs {
            queue: "jobs".into(),
            action,
            which: Which::All(only),
            consent: Default::default(),
            delay: Default::default(),
        };
        assert_eq!(asked(&keys(&mut busy(), pressed)), expected, "{pressed}");
    }
}

#[test]
fn job_keys_do_nothing_on_lists_without_jobs() {
    for pressed in ["5a", "5x", "5u", "6a", "6x", "6u", "7a", "7x", "7u"] {
        let mut app = busy();
        let sent = keys(&mut app, pressed);
        assert!(sent.iter().all(|intent| matches!(intent, Intent::Watch { .. })), "{pressed}: {sent:?}");
        assert!(app.dialog().is_none());
    }
}

#[test]
fn the_key_of_the_top_problem_works_on_every_screen() {
    let on_the_problem = asked(&keys(&mut busy(), "r"));
    for screen in ["f", "5", "6", "7"] {
        let mut app = busy();
        keys(&mut app, screen);
        assert_eq!(asked(&keys(&mut app, "r")), on_the_problem, "{screen}");
    }
}

#[test]
fn ending_a_session_needs_its_pid_typed_and_shows_the_result() {
    let mut app = busy();
    assert_eq!(keys(&mut app, "5gK"), []);
    let shown = popup(&app).preview.clone().unwrap();
    assert_eq!(shown.warnings, ["It blocks pid 4251 (billing), and 1 behind them."]);
    assert_eq!(keys(&mut app, "\n"), [], "not without the pid");
    assert_eq!(keys(&mut app, "4250\n"), run(shown.clone()));
    let told = |target: &str, text: &str| {
        ActionEvent::Ended(Ended {
            queue: String::new(),
            target: target.into(),
            ok: false,
            text: text.into(),
            ..Ended::default()
        })
    };
    act(&mut app, told("pid 1", "another"));
    assert_eq!(popup(&app).phase, Phase::Running { jobs: 0, stopping: false }, "that was another session");
    act(&mut app, told(&shown.target, "terminate pid 4250: 42501 permission denied"));
    assert!(matches!(&popup(&app).phase, Phase::Over { ok: false, text } if text.contains("42501")));
    keys(&mut app, "1");
    assert!(app.dialog().is_none() && app.screen() == Screen::Overview, "the next key works at once");
}

#[test]
fn a_standby_refuses_releases_but_allows_cancelling_a_query() {
    let mut app = busy();
    let mut standby = server();
    standby.role = Role::Standby;
    send(&mut app, END as f64, Message::Link(Link::Up(Box::new(standby))));
    assert_eq!(keys(&mut app, "R"), []);
    assert!(app.dialog().is_none() && app.notice(end()).is_some_and(|n| n.contains("standby")));
    assert_eq!(keys(&mut app, "5C"), []);
    let shown = popup(&app).preview.clone().unwrap();
    assert_eq!(keys(&mut app, "\n"), run(shown));
}

#[test]
fn a_job_that_was_opened_from_an_event_is_changed_in_its_own_queue() {
    let mut app = busy();
    let lost = WorkerEvent::Lost {
        queue: "outbox".into(),
        id: "4700".into(),
        what: "renew".into(),
        unanswered: false,
    };
    send(&mut app, END as f64 + 0.3, Message::Worker(lost));
    let look = Intent::Job { queue: "outbox".into(), id: "4700".into(), payload: false };
    assert_eq!(keys(&mut app, "7\n"), [look]);
    send(
        &mut app,
        END as f64,
        Message::Job(Box::new(JobDetail { queue: "outbox".into(), ..job_4700(END, false) })),
    );
    assert!(matches!(asked(&keys(&mut app, "r")), Operation::Jobs { queue, .. } if queue == "outbox"));
}

#[test]
fn the_release_key_says_when_there_is_nothing_to_release() {
    for screen in ["1", "3"] {
        let mut app = empty();
        assert_eq!(keys(&mut app, &format!("{screen}r")), []);
        assert_eq!(app.notice(end()), Some("nothing to release: no job is running"));
    }
}

#[test]
fn retrying_all_jobs_of_a_cause_respects_the_filter() {
    let mut app = busy();
    keys(&mut app, "f\n");
    let cause = match &app.jobs_view().expect("jobs of a cause").query.cause {
        Some(cause) => cause.clone(),
        None => panic!("no cause"),
    };
    let jobs = JobList { query: app.jobs_view().unwrap().query.clone(), ..jobs_of_mail(END) };
    send(&mut app, END as f64, Message::Jobs(Box::new(jobs)));
    let Operation::Jobs { which: Which::All(only), .. } = asked(&keys(&mut app, "/smtp\nA")) else {
        panic!("not all jobs")
    };
    assert_eq!((only.cause, only.careful), (Some(cause), true));
    assert_eq!(only.ids.unwrap(), ["4801", "4400"]);
}

#[test]
fn a_careful_retry_of_a_single_job_can_be_stopped() {
    let mut app = busy();
    let operation = asked(&keys(&mut app, "fa"));
    act(&mut app, ActionEvent::Preview(Box::new(preview(operation, "one job", None, 1))));
    press(&mut app, Key::Enter);
    assert_eq!(press(&mut app, Key::Ctrl('x')), [Intent::Stop]);
}
