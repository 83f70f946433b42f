//! The Overview at 80x24 where its budget of rows is tight, and the graphs of its rows.

use chrono::TimeDelta;
use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::App;
use pgwake::tui::{Role, Theme};

use super::fixtures::*;
use super::pictures::{dark, picture};
use super::view::{assert_shows, buffer, rows, text};

const SMALL: (u16, u16) = (80, 24);

/// Plays the last two minutes of a queue whose workers report nothing.
fn watched(change: impl Fn(&mut Sample, u64)) -> App {
    let mut app = connected(setup());
    for second in END - 120..=END {
        let mut sample = flowing(second, 4.0, 4.0, 0);
        sample.counts.scheduled = Reading::exact(0, sample.taken_at);
        sample.counts.failed = Reading::exact(0, sample.taken_at);
        sample.workers = Reading::unknown(Trouble::NotApplicable("not reported".to_owned()));
        sample.ways.is_foreign = true;
        change(&mut sample, second);
        send(&mut app, second as f64, Message::Sample(Box::new(sample)));
    }
    app
}

/// Each type has its successes and its failures of ten seconds, and no job that waits.
fn with_types(sample: &mut Sample, second: u64, types: &[(&str, u64, u64)]) {
    let mut attempts = Attempts { has_successes: true, is_whole: true, ..Attempts::default() };
    for (name, succeeded, failed) in types.iter().copied() {
        let outcomes = Outcomes {
            just_now: Tally { succeeded, failed },
            last_minute: Tally { succeeded: succeeded * 6, failed: failed * 6 },
            last_success_s: (succeeded > 0).then_some(1.0),
            last_failure_s: (failed > 0).then_some(1.0),
            streak: if succeeded == 0 { failed * 6 } else { 0 },
            streak_s: (succeeded == 0 && failed > 0).then_some(70.0),
            error: (failed > 0).then(|| "card declined".to_owned()),
            ..Outcomes::default()
        };
        for (all, own) in [
            (&mut attempts.all.just_now, outcomes.just_now),
            (&mut attempts.all.last_minute, outcomes.last_minute),
        ] {
            *all = Tally { succeeded: all.succeeded + own.succeeded, failed: all.failed + own.failed };
        }
        attempts.types.push(TypeOutcomes {
            job_type: name.to_owned(),
            outcomes,
            ..TypeOutcomes::default()
        });
    }
    sample.flow.done = Reading::exact(attempts.all.just_now.succeeded as f64 / 10.0, sample.taken_at);
    sample.flow.failed = Reading::exact(attempts.all.just_now.failed as f64 / 10.0, sample.taken_at);
    sample.activity.attempts = Reading::exact(attempts, sample.taken_at);
    let ready = Vec::from_iter(types.iter().map(|(name, ..)| (*name, 0, None)));
    for state in [JobState::Ready, JobState::Scheduled, JobState::Running, JobState::Failed] {
        sample.groups.by_type.insert(state, looked(second, false, &ready));
    }
}

fn row_of(app: &App, size: (u16, u16), name: &str) -> u16 {
    let is_it = |row: &String| row.starts_with('│') && row.contains(&format!(" {name} "));
    rows(app, size).iter().position(is_it).unwrap_or_else(|| panic!("{name}\n{}", text(app, size))) as u16
}

/// The graph of a row as runs of looks: `_` is blank, `!` has the colour of `role`, and `.` is any other bar.
fn looks(app: &App, name: &str, role: Role) -> String {
    let theme = Theme::load("dark").unwrap();
    let (buf, mut y) = (buffer(app, &theme, SMALL), row_of(app, SMALL, name));
    // the lowest line of the graph
    while (1..14).all(|x| buf[(x, y + 1)].symbol() == " ") {
        y += 1;
    }
    let mut looks = Vec::new();
    for cell in (45..78).map(|x| &buf[(x, y)]) {
        looks.push(match cell.symbol() {
            " " => '_',
            _ if Some(cell.fg) == theme.style(role).fg => '!',
            _ => '.',
        });
    }
    looks.dedup();
    String::from_iter(looks)
}

/// A type begins to fail. Then a worker dies with a job, and another takes over.
fn two_problems() -> App {
    watched(|sample, second| {
        let fails = second > END - 70;
        with_types(
            sample,
            second,
            &[("charge", if fails { 0 } else { 20 }, if fails { 20 } else { 0 }), ("mail", 99, 1)],
        );
        if let Some(since) = second.checked_sub(END - 69) {
            let all = JobShare { jobs: since * 2, failed: since * 2, since_s: since as f64 };
            let failed =
                FailedJobs { recent: all, in_a_row: all, has_success: true, ..FailedJobs::default() };
            let types = [("charge".to_owned(), failed)].into_iter().collect();
            sample.activity.last_jobs =
                Reading::exact(LastJobs { types, ..LastJobs::default() }, sample.taken_at);
        }
        let mut leases = vec![lease(second, second * 3, "steady", 0, 60)];
        if let Some(since) = second.checked_sub(END - 50) {
            leases.push(lease(second, 3, "killed", since as i64, 10 - since as i64));
            leases.push(lease(second, second * 3 + 1, "new", 0, 60));
        } else {
            leases.push(lease(second, second * 3 + 2, "killed", 0, 10));
        }
        hold(sample, leases, &[]);
    })
}

#[test]
fn two_problems_have_both_sentences_and_the_sick_rows_of_both() {
    let app = two_problems();
    assert_shows(&app, SMALL, &["charge jobs fail", "leases stay expired", "▲ killed", "▲ charge"]);
    picture("hard_two_problems", &app, "", SMALL, &dark());
}

#[test]
fn the_graphs_of_the_rows_say_who_failed_and_who_took_over() {
    let app = two_problems();
    assert_eq!(looks(&app, "charge", Role::Failed), ".!");
    assert_eq!(looks(&app, "mail", Role::Failed), ".", "one failure in a hundred");
    assert_eq!(looks(&app, "killed", Role::Warn), ".!");
    assert_eq!(looks(&app, "new", Role::Warn), "_.");
}

#[test]
fn the_events_say_in_the_words_of_the_verdict_that_a_type_failed_and_no_longer_does() {
    let mut app = two_problems();
    for second in END + 1..END + 150 {
        let mut sample = flowing(second, 4.0, 4.0, 0);
        with_types(&mut sample, second, &[("charge", 20, 0)]);
        sample.activity.last_jobs = Reading::exact(LastJobs::default(), sample.taken_at);
        send(&mut app, second as f64, Message::Sample(Box::new(sample)));
    }
    let events = Vec::from_iter(app.world().log.newest().map(|line| line.text.as_str()));
    for event in ["jobs: charge jobs fail: card declined", "jobs: healthy again, after 73.0s"] {
        assert!(events.contains(&event), "{events:#?}");
    }
}

fn crowd() -> App {
    watched(|sample, second| {
        let names = Vec::from_iter((0..60).map(|n| format!("type-{n:02}")));
        let load = |n: usize| if n % 20 == 7 { 100 } else { 2 };
        with_types(
            sample,
            second,
            &Vec::from_iter(names.iter().enumerate().map(|(n, name)| (name.as_str(), load(n), 0))),
        );
        let busy = (0..40).filter(|n| (second + n).is_multiple_of(4));
        hold(
            sample,
            busy.map(|n| lease(second, second * 100 + n, &format!("pod-{n:02}"), 0, 60)).collect(),
            &[],
        );
    })
}

#[test]
fn of_many_workers_and_types_the_busiest_have_a_line_and_the_rest_share_one() {
    let app = crowd();
    assert_shows(&app, SMALL, &["37 others, all active", "type-07", "type-27", "type-47", "57 others"]);
    picture("hard_crowd", &app, "", SMALL, &dark());
}

#[test]
fn the_cursor_brings_each_row_into_view() {
    let mut app = crowd();
    for n in 8..12 {
        press(&mut app, Key::Down);
        assert_shows(&app, SMALL, &[&format!("▶  type-{n:02}"), "57 others"]);
    }
}

/// The past that a dashboard reads when it opens: an hour of stretches of 5 s, in which `mail` has these ends.
fn send_past(app: &mut App, second: u64, ends: Vec<TypeStretch>) {
    let mut stretches = vec![Stretch { done: Some(0), failed: Some(0), ..Stretch::default() }; 720];
    for end in &ends {
        stretches[end.at] =
            Stretch { done: Some(end.done), failed: Some(end.failed), ..Stretch::default() };
    }
    let past = Rebuilt {
        stretches,
        types: vec![TypeHour { job_type: "mail".to_owned(), ends }],
        ..Rebuilt::default()
    };
    let rebuilt = Reading::exact(past, quiet(second).taken_at);
    send(
        app,
        second as f64,
        Message::LastHour(Box::new(LastHour { queue: "jobs".to_owned(), rebuilt, reported: None })),
    );
}

#[test]
fn five_jobs_an_hour_are_a_rate_per_hour_and_five_ticks() {
    let mut app = watched(|sample, second| {
        with_types(sample, second, &[("mail", 0, 0)]);
        sample.flow.arrived = Reading::exact(0.0, sample.taken_at);
        hold(sample, Vec::new(), &[]);
        let record = TypeRecord {
            job_type: "mail".to_owned(),
            key: "key of mail".to_owned(),
            last_success: Some(quiet(END).taken_at - TimeDelta::minutes(12)),
            last_hour: EndedJobs { successes: Some(5), deaths: Some(0), is_bound: false },
            ..TypeRecord::default()
        };
        sample.activity.past =
            Reading::exact(Past { types: vec![record], ..Past::default() }.into(), sample.taken_at);
    });
    send_past(
        &mut app,
        END - 120,
        [120, 250, 380, 510, 640].map(|at| TypeStretch { at, done: 1, failed: 0 }).to_vec(),
    );
    assert_shows(&app, SMALL, &["5/h  last 12m ago", "5/h done", " mail "]);
    assert!(!text(&app, SMALL).contains("0/s"), "{}", text(&app, SMALL));

    assert_eq!(looks(&app, "Done", Role::Done).matches('!').count(), 5);
    picture("hard_rare_jobs", &app, "", SMALL, &dark());
}

#[test]
fn a_type_that_failed_before_the_dashboard_opened_is_red_from_then_on() {
    let mut app = watched(|sample, second| with_types(sample, second, &[("mail", 0, 20)]));
    let stretch = |at| {
        if at < 60 {
            TypeStretch { at, done: 0, failed: 10 }
        } else {
            TypeStretch { at, done: 10, failed: 0 }
        }
    };
    send_past(&mut app, END - 120, (0..720).map(stretch).collect());
    assert_eq!(looks(&app, "mail", Role::Failed), ".!");
    assert_eq!(looks(&app, "Leases", Role::Failed), "_.", "what wasn't watched is blank");
}

#[test]
fn an_outbox_that_names_no_holder_has_one_row_for_its_leases() {
    let app = watched(|sample, second| {
        with_types(sample, second, &[("order.created", 30, 0), ("order.paid", 10, 0)]);
        hold(sample, vec![lease(second, second, "", 0, 60)], &[]);
    });
    assert_shows(&app, SMALL, &["1 held", "Lease holders", "not recorded"]);
    picture("hard_no_holder", &app, "", SMALL, &dark());
}

#[test]
fn everyday_failures_are_not_red_where_successes_leave_no_trace() {
    let app = watched(|sample, second| {
        with_types(sample, second, &[("mail", 50, 1)]);
        sample.activity.attempts.current_mut().unwrap().has_successes = false;
        let scheduled = sample.groups.by_type.get_mut(&JobState::Scheduled).unwrap();
        scheduled.current_mut().unwrap().types[0].retrying = 2;
    });
    assert_eq!(looks(&app, "mail", Role::Failed), ".");
    assert_shows(&app, SMALL, &["failed", "↻2"]);
}
