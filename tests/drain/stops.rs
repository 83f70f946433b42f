//! `w` stops before it has used up the application's attempts, and says why it has stopped.

use super::dashboard::{answer, start};
use crate::program::{Screen, patient_config, run};
use crate::support::drain_scene::{COLUMNS, Scene};
use crate::support::{DEADLINE, wait_until};

/// The rows have the types t1, t2 and t0 in turn. `more` continues the profile.
pub async fn outbox(rows: u32, more: &str) -> Scene {
    let scene = Scene::with_rows(rows).await;
    scene
        .sql(
            "alter table outbox add topic text, add attempts int not null default 0, add error text, add locked_at timestamptz,
               add failed_at timestamptz;
             update outbox set topic = 't' || id % 3",
        )
        .await;
    scene.set_profile(&format!(
        "{COLUMNS}\ncolumns.job_type = 'topic'\ncolumns.attempts = 'attempts'\ncolumns.last_error = 'error'\n{more}"
    ));
    scene
}

pub const BY_MARKER: &str =
    "hold = 'marker'\ncolumns.locked_at = 'locked_at'\ncolumns.failed_at = 'failed_at'\nattempt_limit = 9";
pub const IN_ORDER: &str = "hold = 'row-lock'\ncolumns.failed_at = 'failed_at'\nattempt_limit = 9";

/// Starts on all jobs. A job fails unless the shell's `condition` holds.
pub fn drain(scene: &Scene, backoff: &str, condition: &str) -> Screen {
    drain_with(scene, &format!("backoff = '{backoff}'"), condition)
}

fn drain_with(scene: &Scene, settings: &str, condition: &str) -> Screen {
    let path = |name: &str| scene.file(name).display().to_string();
    std::fs::write(path("config.toml"), patient_config(&format!("[worker]\n{settings}"))).unwrap();
    let command = format!(
        "cd {}; id=$PGWAKE_JOB_ID; echo $id >>ran; {condition} || {{ echo token expired >&2; exit 1; }}",
        path("")
    );
    let args = [
        scene.db.conninfo(),
        "--config",
        &path("config.toml"),
        "--profile",
        &path("profile.toml"),
        "--command",
        &command,
    ];
    let mut screen = Screen::start(&args, &[], (80, 24));
    answer(&mut screen, &[(" t1 ", "w"), ("a all jobs", "a")]);
    screen
}

async fn until_unsent(scene: &Scene, ids: &str) {
    wait_until("the others are sent", DEADLINE, async || (scene.unsent().await == ids).then_some(())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_broken_type_of_three_stops_the_drain_and_can_be_left_out() {
    let scene = outbox(21, BY_MARKER).await;
    let mut screen = drain(&scene, "30m", "test $PGWAKE_JOB_TYPE != t0");
    assert!(screen.wait_for("5 runs of t0 in a row have failed").contains("token expired"));
    answer(&mut screen, &[("l leave this type out", "l")]);
    until_unsent(&scene, "3 6 9 12 15 18 21").await;
    assert_eq!(scene.text("select sum(attempts) from outbox where topic = 't0'").await, "5");
    screen.wait_for("14 done, 5 failed · 7 jobs skipped: a new drain tries them again");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backlog_of_three_rows_gets_five_runs_and_goes_on_once_the_command_works() {
    for profile in [BY_MARKER, IN_ORDER] {
        let scene = outbox(3, profile).await;
        let mut screen = drain(&scene, "100ms", "test ! -e gate");
        answer(&mut screen, &[("t go on", "\r"), ("Enter does nothing here", "")]);
        assert_eq!(scene.ran().len(), 5);
        scene.open_gate();
        screen.press("t");
        until_unsent(&scene, "").await;
        assert_eq!(scene.ran()[5..], [1, 2, 3]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn going_on_gets_past_bad_rows_at_the_head_and_tries_each_only_once_more() {
    let scene = outbox(12, BY_MARKER).await;
    let mut screen = drain(&scene, "30m", "test $id -gt 10");
    let shown = screen.wait_for("t go on");
    assert!(shown.contains("jobs 1, 2, 3, 4, 5.") && !shown.contains("this type"), "{shown}");
    screen.press("t");
    answer(&mut screen, &[("5 earlier jobs", "t")]);
    until_unsent(&scene, "1 2 3 4 5 6 7 8 9 10").await;
    assert_eq!(scene.ran(), Vec::from_iter((1..=5).chain(1..=10).chain(6..=12)));
    screen.wait_for("2 done, 10 failed · 10 jobs skipped");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_result_opens_a_dialog_without_another_try() {
    let scene = outbox(4, BY_MARKER).await;
    scene.sql("alter table outbox add constraint never_two check (id <> 2 or published_at is null)").await;
    let mut screen = drain(&scene, "30m", "true");
    assert!(screen.wait_for("The worker has stopped").contains("never_two"));
    answer(&mut screen, &[("never_two", "t"), ("t does nothing here", "")]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_for_an_unknown_limit_leads_to_its_question_which_takes_for_ever() {
    let scene = Scene::with_rows(4).await;
    scene.sql("alter table outbox add attempts int not null default 0, add failed_at timestamptz").await;
    let mut screen = start(&scene, &["--table", "outbox"]);
    answer(
        &mut screen,
        &[
            ("4 ready", "w"),
            ("run one job", "test $PGWAKE_JOB_ID = 1\r"),
            ("is done", "\r"),
            ("Job 2 has failed, and waits again", "t"),
            ("How often does the application try", "for ever\r"),
        ],
    );
    screen.wait_for("save, and run one job");
    scene.sql("update outbox set attempts = 100 where id = 2").await;
    screen.press("\r");
    screen.wait_for("Job 2 of public.outbox has failed");
    assert_eq!(scene.text("select attempts from outbox where id = 2 and failed_at is null").await, "101");
    let saved = std::fs::read_to_string(scene.file("profiles/public.outbox.toml")).unwrap();
    assert!(saved.contains("attempt_limit = \"forever\""), "{saved}");
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_at_the_limit_are_not_to_be_retried() {
    let scene = outbox(20, "hold = 'row-lock'\nattempt_limit = 1\ncolumns.started_at = 'locked_at'").await;
    scene.sql("update outbox set attempts = 1, error = 'exit status 1' where id > 4").await;
    scene.drain("exit 1").ends_with(3, "20 due jobs are left").await;

    scene.sql("update outbox set locked_at = now()").await;
    let profile = scene.file("profile.toml");
    for command in [&["job", "failures"][..], &["job", "failures", "--ended-since", "1h"], &["status"]] {
        let ran = run(
            &[command, &["-d", scene.db.conninfo(), "--profile", profile.to_str().unwrap()]].concat(),
            &[],
            "",
        );
        assert!(
            ran.out.contains("with no attempt left")
                && !ran.out.contains("to be retried")
                && !ran.out.contains("retrying"),
            "{ran:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_gives_one_more_attempt_to_rows_at_the_limit_and_leaves_other_waiting_rows_alone() {
    for hold in ["hold = 'row-lock'\nattempt_limit = 3", &BY_MARKER.replace('9', "3")] {
        let scene = outbox(6, hold).await;
        scene.sql("update outbox set attempts = least(id, 4), error = 'token expired' where id < 6").await;
        let profile = scene.file("profile.toml");
        let place = ["-d", scene.db.conninfo(), "--profile", profile.to_str().unwrap()];
        let job = |words: &[&str]| run(&[&["job"], words, &place].concat(), &[], "");
        let attempts = "select string_agg(attempts::text, ' ' order by id) from outbox";

        let shown = job(&["3"]);
        assert!(
            shown.out.contains("it has no attempt left") && shown.out.contains("job retry 3"),
            "{shown:?}"
        );
        assert!(!job(&["2"]).out.contains("it has no attempt left"));
        let refused = job(&["retry", "2", "--yes"]);
        assert!(refused.code != 0 && format!("{refused:?}").contains("only a failed job"), "{refused:?}");
        assert_eq!(job(&["retry", "3", "--yes"]).code, 0);
        assert_eq!(scene.text(attempts).await, "1 2 2 4 4 0");
        let by_cause = job(&["retry", "--cause", "token expired", "--yes"]);
        assert_eq!(scene.text(attempts).await, "1 2 2 2 2 0", "{by_cause:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_trial_shows_both_outputs_and_warns_of_plain_curl() {
    let scene = outbox(3, BY_MARKER).await;
    let profile = scene.file("profile.toml");
    let mut screen = start(&scene, &["--profile", profile.to_str().unwrap()]);
    let line = "curl() { echo $((400 + 1)) expired; echo $((6 * 7)) bytes >&2; }; curl -sS\r";
    answer(&mut screen, &[("3 ready", "w"), ("run one job", line)]);
    let shown = screen.wait_for("go on with all jobs");
    assert!(
        ["401 expired", "42 bytes", "Without --fail"].iter().all(|text| shown.contains(text)),
        "{shown}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn five_jobs_that_fail_for_good_between_successes_stop_the_drain_once() {
    for profile in [BY_MARKER, IN_ORDER, "hold = 'row-lock'\nattempt_limit = 9"] {
        let scene = outbox(40, &profile.replace('9', "1")).await;
        let mut screen = drain(&scene, "30m", "test $((id % 2)) = 1");
        let shown = screen.wait_for("t go on");
        let failed =
            scene.text("select count(*) from outbox where published_at is null and attempts > 0").await;
        assert_eq!(failed, "5");
        assert!(shown.contains(&format!("{failed} jobs have failed for good")), "{shown}");
        assert!(!shown.contains("one more try"), "{shown}");
        screen.press("t");
        screen.wait_for("20 done, 20 failed for good");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_stop_counts_the_jobs_that_were_still_running() {
    let scene = outbox(40, &BY_MARKER.replace('9', "1")).await;
    // All thirteen have started before the first fails.
    let together = "until test $(wc -l <ran) -ge 13; do sleep 0.05; done; false";
    let screen = drain_with(&scene, "concurrency = 13", together);
    let shown = screen.wait_for("t go on");
    let failed = scene.text("select count(failed_at) from outbox").await;
    assert!(failed.parse::<u32>().unwrap() >= 13, "{failed}");
    assert!(
        shown.contains(&format!("{failed} jobs have failed for good. To bring them back, press f")),
        "{shown}"
    );
    assert!(!shown.contains("one more try"), "{shown}");
}
