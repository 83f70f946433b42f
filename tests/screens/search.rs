//! A search of the whole table, and the latest jobs of the selected type.

use pgwake::config::keys::Key;
use pgwake::model::{Intent, JobList, JobQuery, Message, Reading, SearchProgress, Trouble};
use pgwake::tui::state::{App, Msg, update};

use super::fixtures::*;
use super::help::rows;
use super::update::keys;

fn search(text: &str) -> (App, JobQuery) {
    let mut app = busy();
    keys(&mut app, &format!("2/{text}"));
    let asked = press(&mut app, Key::Enter);
    let [Intent::Jobs { query, .. }] = &asked[..] else { panic!("{asked:?}") };
    (app, query.clone())
}

fn answer(app: &mut App, list: JobList) -> String {
    send(app, END as f64, Message::Jobs(Box::new(list)));
    rows(app, 80, 24).join("\n")
}

#[test]
fn a_search_shows_how_far_it_is_and_esc_stops_it_before_it_goes_back() {
    let (mut app, query) = search("order=4711");
    let read_as = vec!["the column or payload field order is 4711".to_owned()];
    let progress = SearchProgress { is_running: true, share: Some(0.4), read_as, ..Default::default() };
    let screen = answer(&mut app, JobList { query, progress, ..jobs_of_mail(END) });
    for text in
        ["6 jobs so far", "40% of the table read", "the column or payload field order is 4711", "mail.send"]
    {
        assert!(screen.contains(text), "{text}\n{screen}");
    }
    assert_eq!(press(&mut app, Key::Esc), [Intent::StopSearch]);
    assert!(rows(&app, 80, 24).join("\n").contains("you stopped the search"));
    press(&mut app, Key::Esc);
    assert!(app.jobs_view().is_none());
}

#[test]
fn a_search_that_failed_has_no_number_of_jobs() {
    let (mut app, query) = search("order=4711");
    let screen =
        answer(&mut app, JobList { query, jobs: Reading::unknown(Trouble::TimedOut), ..jobs_of_mail(END) });
    assert!(!screen.contains("0 jobs") && !screen.contains("no job matches"), "{screen}");
}

#[test]
fn a_search_that_finds_nothing_says_if_done_jobs_are_gone() {
    for lacks_done_jobs in [true, false] {
        let (mut app, query) = search("order=4711");
        let progress = SearchProgress { lacks_done_jobs, ..Default::default() };
        let jobs = Reading::exact(Vec::new(), server_time(END));
        let screen = answer(&mut app, JobList { query, progress, jobs, ..jobs_of_mail(END) });
        assert!(screen.contains("no job matches"), "{screen}");
        assert_eq!(screen.contains("done jobs are deleted or archived"), lacks_done_jobs, "{screen}");
    }
}

#[test]
fn a_range_of_times_finds_the_jobs_that_ended_then() {
    let (_, query) = search("mail 2026-03-01T03:00Z..2026-03-01T03:15Z");
    assert_eq!(query.text.as_deref(), Some("mail"));
    let times = ["2026-03-01T03:00:00Z", "2026-03-01T03:15:00Z"].map(|text| text.parse().ok());
    assert_eq!([query.ended_since, query.ended_before], times);
}

#[test]
fn a_tall_terminal_has_the_latest_jobs_of_the_selected_type() {
    let mut app = busy();
    update(&mut app, Msg::Resize(140, 42), end());
    let asked = keys(&mut app, "2");
    let Some(Intent::Jobs { query, .. }) = asked.iter().find(|it| matches!(it, Intent::Jobs { .. })) else {
        panic!("{asked:?}")
    };
    answer(&mut app, JobList { query: query.clone(), ..jobs_of_mail(END) });
    let screen = rows(&app, 140, 42).join("\n");
    assert!(screen.contains("Latest jobs of invoice.render") && screen.contains("ran 3.2s"), "{screen}");
}

#[test]
fn a_date_after_a_text_belongs_to_the_range() {
    let (_, query) = search("no user 2026-03-01 03:00Z..03:15");
    assert_eq!(query.text.as_deref(), Some("no user"));
    assert_eq!(query.ended_before, "2026-03-01T03:15:00Z".parse().ok());
}

#[test]
fn a_wrong_range_is_refused_and_can_be_corrected() {
    for (text, why) in [
        ("mail 03:15..03:00", "ends before it starts"),
        ("5m..2001-01-01 03:00", "ends before it starts"),
        ("26-12-30 03:00..03:15", "four digits"),
    ] {
        let mut app = busy();
        keys(&mut app, &format!("2/{text}"));
        assert_eq!(press(&mut app, Key::Enter), [], "{text}");
        assert!(app.is_typing() && rows(&app, 80, 24)[23].contains(why), "{text}");
    }
}
