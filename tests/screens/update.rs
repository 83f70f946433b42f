//! How keys and events change the dashboard's state.

use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::model::{Embedded, ListenState};
use pgwake::tui::state::dialog::Dialog;
use pgwake::tui::state::lists::List;
use pgwake::tui::state::{App, Msg, Screen, Setup, WorkerSetup, update};

use super::fixtures::*;

pub(super) fn keys(app: &mut App, keys: &str) -> Vec<Intent> {
    keys.chars().flat_map(|c| press(app, Key::Char(c))).collect()
}

fn notice(app: &App) -> &str {
    app.notice(end()).unwrap_or_default()
}

/// Delivers the next sample, with these leases.
fn next(app: &mut App, leases: Vec<Lease>) {
    let mut s = flowing(END, 3.0, 3.0, 1);
    hold(&mut s, leases, &[]);
    send(app, END as f64 + 0.2, Message::Sample(Box::new(s)));
}

#[test]
fn q_quits_and_ctrl_c_quits_even_from_a_dialog() {
    let mut app = busy();
    assert_eq!(press(&mut app, Key::Char('q')), [Intent::Quit]);
    assert!(app.is_quitting());
    let mut app = busy();
    keys(&mut app, "3Gr");
    assert_eq!(press(&mut app, Key::Ctrl('c')), [Intent::Quit]);
}

#[test]
fn enter_on_the_wake_ups_screen_opens_the_job_whose_path_is_shown() {
    let mut app = working();
    keys(&mut app, "6");
    let job = Intent::Job { queue: "jobs".into(), id: "297".into(), payload: false };
    assert_eq!(press(&mut app, Key::Enter), [job]);
}

#[test]
fn z_pauses_the_selected_type_and_resumes_a_paused_one() {
    let mut app = busy();
    keys(&mut app, "2j");
    let ask = |on| {
        let (queue, job_type) = ("jobs".to_owned(), "mail.send".to_owned());
        [Intent::Preview(Operation::Pause { queue, job_type, on })]
    };
    assert_eq!(keys(&mut app, "z"), ask(true));
    press(&mut app, Key::Esc);
    let mut s = flowing(END, 3.0, 3.0, 1);
    let pause = Pause {
        job_type: "mail.send".into(),
        since: s.taken_at,
        by: "ops@db-1".into(),
        ..Pause::default()
    };
    s.pauses = Reading::exact(vec![pause], s.taken_at);
    send(&mut app, END as f64 + 0.2, Message::Sample(Box::new(s)));
    let found = app.diagnosis(end());
    assert!(found.detail.ends_with("paused: mail.send"), "{found:?}");
    assert_eq!(keys(&mut app, "z"), ask(false));
}

#[test]
fn screens_change_by_digit_and_by_arrow() {
    let mut app = calm();
    keys(&mut app, "7");
    assert_eq!(app.screen(), Screen::Events);
    press(&mut app, Key::Right);
    assert_eq!(app.screen(), Screen::Overview);
    press(&mut app, Key::Left);
    assert_eq!(app.screen(), Screen::Events);
    press(&mut app, Key::Esc);
    assert_eq!(app.screen(), Screen::Overview);
    keys(&mut app, "890");
    assert_eq!(app.screen(), Screen::Overview);
    for (digit, screen) in ('1'..='7').zip(Screen::ALL) {
        press(&mut app, Key::Char(digit));
        assert_eq!(app.screen(), screen);
    }
    keys(&mut app, "1");
    for screen in [Screen::Jobs, Screen::Leases, Screen::WakeUps, Screen::Events, Screen::Overview] {
        press(&mut app, Key::Right);
        assert_eq!(app.screen(), screen);
    }
}

#[test]
fn tab_goes_through_the_lists_of_a_screen() {
    let mut app = calm();
    for list in [List::Workers, List::Tiles, List::Types] {
        press(&mut app, Key::Tab);
        assert_eq!((app.screen(), app.list()), (Screen::Overview, list));
    }
}

#[test]
fn the_cursor_stays_on_a_type_that_was_acted_on() {
    let mut app = calm();
    send_counts(&mut app, END as f64, some_backlog(END));
    let name = app.types()[0].job_type.clone();
    keys(&mut app, "z");
    press(&mut app, Key::Esc);
    let mut counts = some_backlog(END + 1);
    counts.ready =
        looked(END + 1, false, &[("another", 9_999, Some(900.0)), (name.as_str(), 1, Some(1.0))]);
    send_counts(&mut app, END as f64 + 1.0, counts);
    assert_eq!(app.types()[0].job_type, "another");
    assert_eq!(app.selected_type().unwrap().job_type, name);
}

#[test]
fn a_chosen_lease_that_is_gone_is_not_replaced_by_its_neighbour() {
    let mut app = busy();
    keys(&mut app, "3j");
    assert_eq!(app.table(List::Leases).selection.key().unwrap().id, "4701");
    next(&mut app, vec![lease(END, 4700, "mail-worker-7", 252, -132), lease(END, 4750, "w", 1, 100)]);
    assert!(app.table(List::Leases).selection.is_gone());
    keys(&mut app, "r");
    assert!(app.dialog().is_none());
    assert!(notice(&app).contains("gone"));
}

#[test]
fn the_same_id_under_a_new_token_is_another_lease() {
    let mut app = busy();
    keys(&mut app, "3j");
    next(&mut app, vec![Lease { token: "new".into(), ..lease(END, 4701, "mail-worker-3", 0, 120) }]);
    assert!(app.table(List::Leases).selection.is_gone());
}

#[test]
fn unavailable_actions_are_refused_with_a_reason() {
    let mut read_only = setup();
    read_only.read_only = Some("--read-only".into());
    let mut standby = server();
    standby.role = pgwake::model::Role::Standby;
    let mut on_standby = connected(setup());
    send(&mut on_standby, 1.0, Message::Link(Link::Up(Box::new(standby))));
    let cases = [
        (connected(read_only), "--read-only"),
        (on_standby, "standby"),
        (lost(), "connection refused"),
        (connecting(), "not connected yet"),
    ];
    for (mut app, why) in cases {
        for key in ["3R", "n"] {
            assert_eq!(keys(&mut app, key), []);
            assert!(app.dialog().is_none(), "{why}");
            assert!(notice(&app).contains(why), "{} lacks {why}", notice(&app));
        }
    }
}

#[test]
fn lists_are_sorted_by_queue_only_where_there_are_queues() {
    let sorts = |mut app: App, screen: &str| {
        keys(&mut app, screen);
        let mut said = Vec::new();
        for _ in 0..12 {
            keys(&mut app, "s");
            said.push(notice(&app).to_owned());
            if notice(&app) == "default order" {
                break;
            }
        }
        said
    };
    for (screen, columns) in [("2", 10), ("3", 6)] {
        let without = sorts(busy(), screen);
        assert_eq!(without.len(), columns + 1, "{without:?}");
        assert!(without.iter().all(|s| s != "sorted by queue"), "{without:?}");
        let with = sorts(library(), screen);
        assert_eq!(with.len(), columns + 2, "{with:?}");
        assert!(with.contains(&"sorted by queue".to_owned()), "{with:?}");
    }
}

#[test]
fn the_filter_finds_a_queue() {
    let mut app = library();
    keys(&mut app, "3/paper");
    let shown: Vec<&str> = app.leases().iter().map(|l| l.id.as_str()).collect();
    assert_eq!(shown, ["4712"]);
}

#[test]
fn without_a_handler_w_says_how_to_configure_one() {
    let mut without = setup();
    without.worker = WorkerSetup::Unavailable { how: "start with --handler".into() };
    let mut app = connected(without);
    assert_eq!(keys(&mut app, "w"), [Intent::FindHandler]);
    let Some(Dialog::Text { lines, .. }) = app.dialog() else { panic!("it says nothing") };
    assert!(lines.iter().any(|l| l.contains("--handler")));
}

#[test]
fn with_a_handler_w_asks_starts_and_stops() {
    let mut with = setup();
    with.worker = WorkerSetup::Available { handler: "simulate".into() };
    let mut app = connected(with);
    assert_eq!(keys(&mut app, "w"), []);
    assert_eq!(press(&mut app, Key::Enter), [Intent::StartWorker { queues: vec!["jobs".into()] }]);
    assert_eq!(app.live().worker, Embedded::Starting);
    send(&mut app, 2.0, Message::Worker(WorkerEvent::Started { name: "me".into() }));
    assert_eq!(keys(&mut app, "w"), [Intent::Worker { on: false }]);
    assert_eq!(app.live().worker, Embedded::Stopping);
    send(&mut app, 3.0, Message::Worker(WorkerEvent::Stopped { given_back: 2, trouble: None }));
    assert_eq!(app.live().worker, Embedded::Off { trouble: None });
}

#[test]
fn w_starts_nothing_on_a_librarys_queue_or_on_a_chosen_queue_that_is_missing() {
    let refusal = |app: &mut App| {
        keys(app, "w");
        let Some(Dialog::Text { lines, intent: None, .. }) = app.dialog() else {
            panic!("it offers to start")
        };
        lines.join(" ")
    };
    let mut with = setup();
    with.worker = WorkerSetup::Available { handler: "exec".into() };
    let mut app = connected(with.clone());
    let mut server = app.live().server.clone().unwrap();
    server.queues[0].library = Some("River".into());
    send(&mut app, 1.0, Message::Link(pgwake::model::Link::Up(Box::new(server))));
    let text = refusal(&mut app);
    assert!(text.contains("Only River's own workers") && text.contains("such as outbox"), "{text}");

    with.worker_queues = vec!["jobs".into(), "biling".into()];
    let text = refusal(&mut connected(with));
    assert!(text.contains("no queue biling") && text.contains("[worker]"), "{text}");
}

#[test]
fn a_real_command_is_shown_before_the_worker_starts() {
    let mut with = setup();
    with.worker = WorkerSetup::Available { handler: "exec".into() };
    with.runs = Some("./job --flag".into());
    let mut app = connected(with);
    assert_eq!(keys(&mut app, "w"), []);
    let Some(Dialog::Text { lines, intent: Some(_), .. }) = app.dialog() else { panic!("it does not ask") };
    assert!(lines.iter().any(|l| l.ends_with("./job --flag")), "{lines:?}");
    assert!(lines.iter().any(|l| l.contains("real work")), "{lines:?}");
}

#[test]
fn faults_are_offered_only_in_the_demo() {
    let mut app = calm();
    keys(&mut app, "F");
    assert!(app.dialog().is_none());
    let mut app = connected(Setup { faults: Fault::ALL.to_vec(), ..setup() });
    keys(&mut app, "F");
    assert_eq!(keys(&mut app, "Ggjjk"), [], "these keys only move");
    assert_eq!(press(&mut app, Key::Enter), [Intent::Fault(Fault::CrashWorker)]);
    // Each fault has its own key, even after the ninth.
    let first = [
        Fault::BadDeploy,
        Fault::CrashWorker,
        Fault::LockRows,
        Fault::KillWorkers,
        Fault::MuteWakeups,
        Fault::RestartFast,
    ];
    let more = Fault::ALL.into_iter().filter(|fault| !first.contains(fault));
    for (key, fault) in "1234567890abcdefimno".chars().zip(first.into_iter().chain(more)) {
        keys(&mut app, "F");
        assert_eq!(press(&mut app, Key::Char(key)), [Intent::Fault(fault)]);
    }
    keys(&mut app, "F");
    assert_eq!(press(&mut app, Key::Char('z')), [], "no such line");
    assert!(app.dialog().is_some());
}

#[test]
fn a_frozen_screen_does_not_change_when_samples_arrive() {
    let mut app = calm();
    keys(&mut app, " ");
    let before = app.sample().unwrap().clone();
    let mut s = flowing(END + 9, 3.0, 3.0, 777);
    hold(&mut s, Vec::new(), &[]);
    send(&mut app, END as f64 + 9.0, Message::Sample(Box::new(s)));
    let later = now_at(END as f64 + 9.5);
    assert_eq!(app.sample().unwrap(), &before);
    assert_eq!(app.frozen_for(later).unwrap().as_secs(), 9);
    assert!(!app.is_stale(later), "what is frozen does not age");
    update(&mut app, Msg::Key(Key::Char(' ')), later);
    assert_eq!(app.sample().unwrap().counts.ready.value(), Some(&777));
    assert_eq!(app.frozen_for(later), None);
}

#[test]
fn p_switches_to_the_next_queue_without_mixing_their_samples() {
    let mut app = calm();
    assert_eq!(app.queue().unwrap().name, "jobs");
    keys(&mut app, "p");
    assert_eq!(app.queue().unwrap().name, "outbox");
    assert!(app.sample().is_none(), "nothing of another queue is shown as its own");
    keys(&mut app, "p");
    assert_eq!(app.queue().unwrap().name, "jobs");
}

#[test]
fn server_time_advances_between_samples_and_ignores_the_wall_clock() {
    let app = calm();
    let taken = app.sample().unwrap().taken_at;
    let mut now = now_at(END as f64 + 2.0);
    now.wall += chrono::TimeDelta::hours(5);
    assert_eq!(app.server_now(now) - taken, chrono::TimeDelta::seconds(2));
}

#[test]
fn retries_do_not_reset_the_time_the_listener_was_lost() {
    let app = lost();
    let ListenState::Down { since, .. } = &app.live().listen else { panic!("not down") };
    assert_eq!(since.as_secs_f64(), 270.5);
}

#[test]
fn the_log_follows_the_newest_line_until_the_cursor_moves() {
    let mut app = busy();
    let note = |text: &str| Message::Note(Note { warn: true, text: text.into() });
    keys(&mut app, "7");
    send(&mut app, END as f64 + 0.3, note("one"));
    assert_eq!(app.table(List::Events).selection.row(), 0);
    keys(&mut app, "j");
    let at = app.table(List::Events).selection.key().unwrap().clone();
    send(&mut app, END as f64 + 0.3, note("two"));
    assert_eq!(
        (app.table(List::Events).selection.key(), app.table(List::Events).selection.row()),
        (Some(&at), 2)
    );
    keys(&mut app, "g");
    send(&mut app, END as f64 + 0.3, note("three"));
    assert_eq!(app.table(List::Events).selection.row(), 0);
}

#[test]
fn a_filter_keeps_the_selection_and_lasts_until_esc() {
    let mut app = busy();
    keys(&mut app, "3G/er-4");
    assert!(app.is_typing());
    assert_eq!(app.leases().len(), 4);
    assert!(app.table(List::Leases).selection.key().is_some(), "4742 matches and stays selected");
    press(&mut app, Key::Enter);
    assert!(!app.is_typing());
    // Letters act as keys again. The filter survives new samples and a visit to another screen.
    next(&mut app, vec![lease(END, 1, "mail-worker-4", 1, 60), lease(END, 2, "w-9", 1, 60)]);
    keys(&mut app, "13");
    assert_eq!(app.leases().iter().map(|l| l.id.as_str()).collect::<Vec<_>>(), ["1"]);
    press(&mut app, Key::Esc);
    assert_eq!((app.screen(), app.leases().len()), (Screen::Leases, 2));
    press(&mut app, Key::Esc);
    assert_eq!(app.screen(), Screen::Overview);
}

#[test]
fn keys_are_plain_text_while_a_filter_is_typed() {
    let mut app = busy();
    assert_eq!(keys(&mut app, "3/qrRn"), []);
    assert!(!app.is_quitting() && app.dialog().is_none());
    assert_eq!(app.table(app.list()).filter, "qrRn");
    press(&mut app, Key::Backspace);
    update(&mut app, Msg::Paste("x\ny\u{1b}".into()), end());
    assert_eq!(app.table(app.list()).filter, "qrRx y");
    press(&mut app, Key::Esc);
    assert_eq!(app.table(app.list()).filter, "");
    assert_eq!(press(&mut app, Key::Ctrl('c')), [Intent::Quit]);
}

#[test]
fn the_sort_order_and_the_selected_lease_survive_new_samples() {
    let mut app = busy();
    // Sort by job id, descending.
    keys(&mut app, "3sS");
    let ids: Vec<&str> = app.leases().iter().map(|l| l.id.as_str()).collect();
    assert!(ids.windows(2).all(|w| w[0].parse::<u64>().unwrap() > w[1].parse().unwrap()), "{ids:?}");
    keys(&mut app, "g");
    assert_eq!(app.table(List::Leases).selection.key().unwrap().id, "4743");
    let mut more: Vec<Lease> = (0..3).map(|i| lease(END, 9_000 + i, "new", 0, 100)).collect();
    more.push(lease(END, 4743, "mail-worker-4", 1, 90));
    next(&mut app, more);
    assert_eq!(app.leases()[0].id, "9002");
    assert_eq!(app.table(List::Leases).selection.key().unwrap().id, "4743");
    assert_eq!(app.table(List::Leases).selection.row(), 3);
    let which = Which::Job("4743".into());
    let release = Operation::Jobs {
        queue: "jobs".into(),
        action: JobAction::Release,
        which,
        consent: Default::default(),
        delay: Default::default(),
    };
    assert_eq!(asked(&keys(&mut app, "r")), release);
}

#[test]
fn after_an_action_a_screen_shows_its_most_urgent_row_again() {
    let mut app = busy();
    keys(&mut app, "3r");
    press(&mut app, Key::Esc);
    next(&mut app, vec![lease(END, 4700, "w", 1, 100), lease(END, 1, "w", 1, -100)]);
    let selected = |app: &App| app.table(List::Leases).selection.key().unwrap().id.clone();
    assert_eq!((selected(&app).as_str(), app.leases()[0].id.as_str()), ("4700", "1"));
    keys(&mut app, "43");
    assert_eq!(selected(&app), "1");
}

#[test]
fn every_screen_keeps_its_cursor_and_its_scroll() {
    let mut app = busy();
    keys(&mut app, "3jjjjj");
    let key = app.table(List::Leases).selection.key().cloned();
    keys(&mut app, "4jj5j");
    keys(&mut app, "3");
    assert_eq!(app.table(List::Leases).selection.key().cloned(), key);
    // The verdict offers `4`, which selects its culprit. The arrow keys leave the cursor where it is.
    press(&mut app, Key::Right);
    assert_eq!(app.table(List::Workers).selection.row(), 2);
}

#[test]
fn a_worker_with_expired_leases_is_first_and_unreported_ones_are_listed() {
    let app = busy();
    let first = app.workers()[0];
    assert_eq!(first.name, "mail-worker-7");
    assert!(first.row.is_some() && first.holder.as_ref().unwrap().expired == 2);
    assert!(hostile().workers().iter().any(|w| w.row.is_none() && w.holder.is_some()));
}

#[test]
fn enter_opens_a_worker_and_a_second_enter_shows_its_leases() {
    let mut app = busy();
    keys(&mut app, "4");
    press(&mut app, Key::Enter);
    assert!(matches!(app.dialog(), Some(Dialog::Worker(w)) if w.name == "mail-worker-7"));
    press(&mut app, Key::Enter);
    assert_eq!((app.screen(), app.only_holder()), (Screen::Leases, Some("mail-worker-7")));
}

#[test]
fn enter_opens_a_type_and_a_job_and_loads_the_payload_only_on_request() {
    let mut app = busy();
    keys(&mut app, "2j");
    let query = JobQuery::of_type("key of mail.send");
    assert_eq!(press(&mut app, Key::Enter), [Intent::Jobs { queue: "jobs".into(), query }]);
    assert!(app.jobs().is_empty());
    send(&mut app, END as f64, Message::Jobs(Box::new(jobs_of_mail(END))));
    assert_eq!(app.jobs().len(), 6);
    let ask = |payload| Intent::Job { queue: "jobs".into(), id: "4700".into(), payload };
    assert_eq!(press(&mut app, Key::Enter), [ask(false)]);
    send(&mut app, END as f64, Message::Job(Box::new(job_4700(END, false))));
    assert_eq!(keys(&mut app, "v"), [ask(true)]);
    press(&mut app, Key::Esc);
    let ids = Vec::from_iter(app.jobs().iter().map(|job| job.id.clone()));
    let asked = keys(&mut app, "v");
    assert!(matches!(asked[0], Intent::Common { .. }), "{asked:?}");
    assert_eq!(asked[1..], [Intent::Payloads { queue: "jobs".into(), ids }], "in the list");
    assert_eq!(keys(&mut app, "v"), []);
    press(&mut app, Key::Esc);
    assert!(app.jobs_view().is_none());
    let mut shown = setup();
    shown.show_payloads = true;
    let mut app = connected(shown);
    send_counts(&mut app, 1.0, some_backlog(1));
    send(&mut app, 1.0, Message::Sample(Box::new(quiet(1))));
    keys(&mut app, "2j");
    press(&mut app, Key::Enter);
    send(&mut app, 2.0, Message::Jobs(Box::new(jobs_of_mail(2))));
    assert_eq!(press(&mut app, Key::Enter), [ask(true)]);
}

#[test]
fn an_id_that_no_row_has_is_searched_even_if_errors_match_it() {
    let mut app = busy();
    keys(&mut app, "2j");
    press(&mut app, Key::Enter);
    send(&mut app, END as f64, Message::Jobs(Box::new(jobs_of_mail(END))));
    keys(&mut app, "/48");
    assert_eq!((press(&mut app, Key::Enter), app.jobs().len()), (vec![], 2), "ids match");
    press(&mut app, Key::Esc);
    keys(&mut app, "/3");
    assert_eq!(app.jobs().len(), 2, "errors match");
    let ask = Intent::Jobs { queue: "jobs".into(), query: JobQuery::search("3") };
    assert_eq!(press(&mut app, Key::Enter), [ask]);
}

#[test]
fn a_key_that_works_elsewhere_says_where() {
    let mut app = busy();
    assert!(keys(&mut app, "K").is_empty());
    assert!(notice(&app).contains("works on the screen Sessions"), "{}", notice(&app));
}

#[test]
fn a_late_answer_for_a_closed_job_list_changes_nothing() {
    let mut app = busy();
    keys(&mut app, "2j");
    press(&mut app, Key::Enter);
    press(&mut app, Key::Esc);
    send(&mut app, END as f64, Message::Jobs(Box::new(jobs_of_mail(END))));
    send(&mut app, END as f64, Message::Job(Box::new(job_4700(END, true))));
    assert!(app.jobs_view().is_none() && app.dialog().is_none());
}

#[test]
fn an_open_job_list_reloads_with_each_slow_pass() {
    let mut app = busy();
    keys(&mut app, "2j");
    let ask = press(&mut app, Key::Enter);
    let pass = Msg::Event(Box::new(Message::Backlog(Box::new(some_backlog(END).slow))));
    assert_eq!(update(&mut app, pass.clone(), end()), [], "the first answer is still to come");
    send(&mut app, END as f64, Message::Jobs(Box::new(jobs_of_mail(END))));
    assert_eq!(update(&mut app, pass.clone(), end()), ask);
    press(&mut app, Key::Esc);
    assert_eq!(update(&mut app, pass, end()), []);
}

#[test]
fn opening_a_job_list_while_disconnected_is_refused_with_the_reason() {
    let mut app = lost();
    keys(&mut app, "2");
    assert_eq!(press(&mut app, Key::Enter), []);
    assert!(notice(&app).contains("connection refused"), "{}", notice(&app));
}

#[test]
fn time_steps_back_from_sample_to_sample_and_forward_to_now() {
    let mut app = busy();
    let shown = |app: &App| app.sample().unwrap().pass;
    let now = shown(&app);
    keys(&mut app, "[");
    let one = shown(&app);
    assert!(one < now && app.frozen_for(end()).is_some());
    keys(&mut app, "{");
    assert!((one - 75..=one - 60).contains(&shown(&app)), "{}", shown(&app));
    assert!(!app.is_stale(end()), "the past is not old in itself");
    // New samples don't change the view of the past.
    let before = shown(&app);
    send(&mut app, END as f64 + 1.0, Message::Sample(Box::new(quiet(END + 1))));
    assert_eq!(shown(&app), before);
    keys(&mut app, "}");
    assert_eq!(shown(&app), one);
    for _ in 0..5 {
        keys(&mut app, "]");
    }
    assert_eq!((shown(&app), app.frozen_for(end())), (END + 1, None));
    keys(&mut app, "]");
    assert!(notice(&app).contains("this is the newest sample"));
}

#[test]
fn stepping_back_past_the_oldest_sample_shows_a_notice() {
    let mut app = busy();
    for _ in 0..7 {
        keys(&mut app, "{");
    }
    assert!(notice(&app).contains("this is the oldest sample"), "{}", notice(&app));
}

#[test]
fn the_past_shows_its_own_listener_log_and_backlog() {
    let mut app = lost();
    assert!(matches!(app.world().listen, ListenState::Down { .. }));
    keys(&mut app, "[");
    assert!(matches!(app.world().listen, ListenState::Up { .. }), "before the loss it was there");
    assert!(!app.events().iter().any(|l| l.text.contains("lost")));
    let mut app = busy();
    assert!(app.backlog().is_some());
    keys(&mut app, "{");
    assert!(app.backlog().is_none(), "the first pass came later");
}

#[test]
fn an_hour_of_samples_stays_within_its_bound() {
    let mut app = connected(setup());
    for t in (1..=4_000).step_by(super::effort::effort(4, 1)) {
        let mut s = flowing(t, 400.0, 400.0, 1_204);
        let leases = (0..40).map(|i| lease(t, t * 40 + i, &format!("worker-{i}"), 1, 100)).collect();
        hold(&mut s, leases, &[]);
        send(&mut app, t as f64, Message::Sample(Box::new(s)));
    }
    let history = app.past().history("jobs").unwrap();
    assert!(app.past().bytes() <= pgwake::tui::state::history::BOUND + 100_000);
    assert!(history.first().unwrap().0.as_secs() <= 4_000 - 3_600);
}

#[test]
fn plus_and_minus_change_the_interval_within_its_bounds() {
    let mut app = busy();
    let pace = |interval_ms| vec![Intent::Pace { interval_ms }];
    assert_eq!(keys(&mut app, "+"), pace(500));
    assert_eq!(keys(&mut app, "+"), pace(200));
    assert_eq!(keys(&mut app, "+"), []);
    assert_eq!(notice(&app), "already sampling every 0.2s, the shortest interval");
    assert_eq!(keys(&mut app, "--"), [pace(500), pace(1000)].concat());
    assert_eq!(notice(&app), "sampling every 1s (0.2s to 30s)");
    keys(&mut app, "----------");
    assert_eq!(notice(&app), "already sampling every 30s, the longest interval");
}

#[test]
fn a_silent_worker_without_leases_is_listed_last_and_later_dropped() {
    let mut app = calm();
    let mut s = flowing(END, 3.0, 3.0, 1);
    let workers =
        [worker_row("gone", END, 400), worker_row("quiet", END, 60), worker_row("steady", END, 2)];
    s.workers = Reading::exact(workers.into(), s.taken_at);
    send(&mut app, END as f64, Message::Sample(Box::new(s)));
    keys(&mut app, "4");
    let names: Vec<&str> = app.workers().iter().map(|w| w.name.as_str()).collect();
    assert_eq!((names.last(), names.contains(&"gone")), (Some(&"quiet"), false), "{names:?}");
    let shown = super::alerts::text(&app, END as f64, 120, 36);
    assert!(shown.contains(" · 1 alive") && !shown.contains(" with jobs"), "{shown}");
}

#[test]
fn workers_are_asked_for_their_steps_only_on_the_screen_that_shows_them() {
    let mut app = busy();
    assert_eq!(press(&mut app, Key::Char('6')), [Intent::Watch { on: true }]);
    assert_eq!(press(&mut app, Key::Char('j')), []);
    assert_eq!(press(&mut app, Key::Char('1')), [Intent::Watch { on: false }]);
}

#[test]
fn a_lesson_opens_its_screen_and_its_box_stays_until_it_is_closed() {
    let mut demo = setup();
    demo.faults = Fault::ALL.to_vec();
    let mut app = connected(demo);
    press(&mut app, Key::Char('L'));
    let lesson = Some(Lesson::Folding);
    assert_eq!(press(&mut app, Key::Char('2')), [], "the class guesses first");
    assert_eq!(press(&mut app, Key::Enter), [Intent::Lesson(lesson)]);
    let expected = Expected { text: "one wake-up".into(), outcome: None };
    let mut guide = Guide { title: "folding".into(), expected: vec![expected], lesson, ..Guide::default() };
    send(&mut app, 1.0, Message::Guide(guide.clone()));
    assert_eq!(app.screen(), Screen::WakeUps);
    assert_eq!(press(&mut app, Key::Esc), [], "it still runs");
    (guide.expected[0].outcome, guide.until) = (Some((true, 0.4)), Some(now_at(3.0).wall));
    send(&mut app, 3.0, Message::Guide(guide));
    assert_eq!(press(&mut app, Key::Char('o')), [Intent::Lesson(lesson)], "again");
    assert_eq!(press(&mut app, Key::Esc), [Intent::Lesson(None)]);
    assert!(app.world().guide.is_none());
}

#[test]
fn the_answer_to_a_search_doesnt_replace_what_was_opened_meanwhile() {
    let mut app = busy();
    keys(&mut app, "2/4700");
    let asked = press(&mut app, Key::Enter);
    let [Intent::Jobs { query, .. }] = &asked[..] else { panic!("{asked:?}") };
    let answer = || {
        let mut list = JobList { query: query.clone(), ..jobs_of_mail(END) };
        let jobs = list.jobs.value().unwrap().iter().filter(|job| job.id == "4700").cloned().collect();
        list.jobs = Reading::exact(jobs, list.taken_at);
        Msg::Event(Box::new(Message::Jobs(Box::new(list))))
    };
    let mut other = app.clone();
    assert!(matches!(&update(&mut other, answer(), end())[..], [Intent::Job { .. }]));
    keys(&mut app, "?");
    assert_eq!(update(&mut app, answer(), end()), []);
    assert!(matches!(app.dialog(), Some(Dialog::Help { .. })));
}
