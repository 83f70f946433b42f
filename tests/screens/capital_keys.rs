//! A capital key never takes what a filter hides.

use pgwake::model::{JobMatch, JobState, Message, Operation, Which};
use pgwake::tui::state::{App, dialog::Dialog};

use super::fixtures::*;
use super::operation::keys;

fn taken(app: &mut App, pressed: &str) -> JobMatch {
    let (before, key) = pressed.split_at(pressed.len() - 1);
    keys(app, before);
    let Operation::Jobs { which: Which::All(mut only), .. } = asked(&keys(app, key)) else {
        panic!("{pressed}: not a set")
    };
    if let Some(ids) = &mut only.ids {
        ids.sort();
    }
    only
}

fn words(text: &str) -> Option<Vec<String>> {
    Some(text.split(' ').map(str::to_owned).collect())
}

fn mails() -> JobMatch {
    JobMatch {
        job_type: Some("key of mail.send".into()),
        type_title: "mail.send".into(),
        ..JobMatch::default()
    }
}

fn list_of_mails() -> App {
    let mut app = busy();
    keys(&mut app, "2j\n");
    send(&mut app, END as f64, Message::Jobs(Box::new(jobs_of_mail(END))));
    app
}

#[test]
fn a_release_takes_the_leases_of_the_rows_that_are_shown() {
    let all = JobMatch::default;
    for (pressed, wanted) in [
        ("R", all()),
        ("3R", all()),
        ("3/4741\nR", JobMatch { ids: words("4741"), ..all() }),
        ("3/worker-7\nR", JobMatch { ids: words("4700 4701"), ..all() }),
        ("3/send\nR", JobMatch { ids: words("4701 4722 4725 4740 4743"), ..all() }),
        ("4\n\nR", JobMatch { workers: words("mail-worker-7"), ..all() }),
        ("4\n\n/send\nR", JobMatch { workers: words("mail-worker-7"), ids: words("4701"), ..all() }),
        ("4/worker-4\nR", JobMatch { workers: words("mail-worker-4"), ..all() }),
        ("1/\n\t/worker-4\nR", JobMatch { workers: words("mail-worker-4"), ..all() }),
        ("1/send\nR", mails()),
        ("1/end\nR", JobMatch { ids: words("4701 4720 4722 4723 4725 4726 4740 4741 4743"), ..all() }),
        ("3/zzzz\nR", JobMatch { find: Some("zzzz".into()), ..all() }),
    ] {
        assert_eq!(taken(&mut busy(), pressed), wanted, "{pressed}");
    }
}

#[test]
fn each_key_takes_only_the_jobs_that_a_filter_leaves() {
    for key in ["R", "A", "X", "U"] {
        assert_eq!(taken(&mut list_of_mails(), key), mails());
        for (filter, ids) in
            [("4800", "4800"), ("smtp", "4400 4801"), ("worker-7", "4700 4720"), ("ready smtp", "4801")]
        {
            let only = taken(&mut list_of_mails(), &format!("/{filter}\n{key}"));
            assert_eq!(only, JobMatch { ids: words(ids), ..mails() }, "{filter} {key}");
        }
    }
}

#[test]
fn the_failed_jobs_of_a_cause_dont_stand_for_its_open_ones() {
    for key in ["R", "X", "U"] {
        assert_eq!(taken(&mut busy(), &format!("f\n{key}")).state, Some(JobState::Failed), "{key}");
    }
}

#[test]
fn no_other_key_starts_an_operation_on_a_filtered_list() {
    for (list, idle_keys) in [
        ("1/send", "AXUCK"),
        ("1/\n\t/worker-4", "AXUCK"),
        ("2/send", "RAXUCK"),
        ("f/HTTP", "RAXUCK"),
        ("3/send", "AXUCK"),
        ("4/worker-4", "AXUCK"),
        ("5/zzzz", "RAXUCK"),
        ("6/e", "RAXUCK"),
        ("7/e", "RAXUCK"),
    ] {
        for key in idle_keys.chars() {
            let mut app = busy();
            keys(&mut app, &format!("{list}\n{key}"));
            assert!(!matches!(app.dialog(), Some(Dialog::Operation(_))), "{list} {key}");
        }
    }
}

#[test]
fn a_session_that_the_filter_hides_is_no_longer_the_target() {
    for key in ["C", "K"] {
        let mut app = busy();
        keys(&mut app, &format!("5g/nightly\n{key}"));
        assert!(app.dialog().is_none(), "the first {key} only selects a row that is shown");
        keys(&mut app, key);
        let Some(Dialog::Operation(popup)) = app.dialog() else { panic!("{key}: no popup") };
        assert!(matches!(&popup.operation, Operation::End { session, .. } if session.pid == 4242), "{key}");
    }
}
