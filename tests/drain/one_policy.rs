//! `pgwake work` is as careful as `w`.

use super::dashboard::{answer, start};
use super::stops::{BY_MARKER, IN_ORDER, drain, outbox};
use crate::program::{patient_config, run};
use crate::support::drain_scene::{AT_GATE, Scene};

const ROWS: &str =
    "select string_agg(concat_ws(':', id, attempts, published_at is not null, failed_at is not null), ' '
                                      order by id) from outbox";

fn set_backoff(scene: &Scene, backoff: &str) {
    std::fs::write(scene.file("config.toml"), patient_config(&format!("[worker]\nbackoff = '{backoff}'")))
        .unwrap();
}

fn script(condition: &str) -> String {
    format!("{condition} || {{ echo token expired >&2; exit 1; }}")
}

#[tokio::test(flavor = "multi_thread")]
async fn the_same_failing_drains_stop_at_the_same_job_with_the_same_words() {
    let (once, marked_once) = (IN_ORDER.replace('9', "1"), BY_MARKER.replace('9', "1"));
    for (profile, condition, runs, words) in [
        (BY_MARKER, "false", 5, ["5 runs in a row have failed", "used attempts of jobs 1, 2, 3, 4, 5"]),
        (
            BY_MARKER,
            "test $PGWAKE_JOB_TYPE != t0",
            15,
            ["5 runs of t0 in a row", "of jobs 3, 6, 9, 12, 15"],
        ),
        (once.as_str(), "false", 5, ["5 runs in a row have failed", "5 jobs have failed for good"]),
        (
            marked_once.as_str(),
            "test $((id % 2)) = 1",
            10,
            ["some runs succeed", "5 jobs have failed for good"],
        ),
    ] {
        let (watched, scripted) = (outbox(30, profile).await, outbox(30, profile).await);
        let shown = drain(&watched, "30m", condition).wait_for("t go on");
        set_backoff(&scripted, "30m");
        let worker = scripted.work(&["--until-empty", "--config", "config.toml"], &script(condition));
        let said = worker.ends_with(1, "token expired").await;
        for part in words {
            assert!(shown.contains(part) && said.contains(part), "no {part} in\n{shown}\n{said}");
        }
        assert_eq!([watched.ran(), scripted.ran()], [Vec::from_iter(1..=runs), Vec::from_iter(1..=runs)]);
        assert_eq!(watched.text(ROWS).await, scripted.text(ROWS).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_run_one_at_a_time_until_a_person_says_otherwise() {
    for (profile, setting, option, expected) in [
        (BY_MARKER, "", None, "one at a time"),
        (BY_MARKER, "concurrency = 3", None, "3 at a time"),
        (IN_ORDER, "concurrency = 3", None, "one at a time"),
        (IN_ORDER, "", Some("--concurrency=3"), "3 at a time"),
    ] {
        let scene = outbox(6, profile).await;
        std::fs::write(scene.file("config.toml"), patient_config(&format!("[worker]\n{setting}"))).unwrap();
        let options = [&["--until-empty", "--config", "config.toml"], option.as_slice()].concat();
        let script = match expected {
            "one at a time" => "mkdir turn && sleep 0.1 && rmdir turn",
            _ => AT_GATE,
        };
        let worker = scene.work(&options, script);
        scene.until_ran(3).await;
        scene.open_gate();
        worker.ends_with(0, expected).await;
        assert_eq!((scene.unsent().await.as_str(), scene.ran().len()), ("", 6), "{profile} {setting}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_without_a_name_changes_nothing_and_prints_the_command_for_each_queue() {
    let scene = Scene::with_rows(3).await;
    let conninfo = scene.db.conninfo();
    assert_eq!(run(&["migrate", conninfo], &[], "").code, 0);
    scene.sql("select pgwake.enqueue('mail'), pgwake.publish('paid', 'order-1', '{}')").await;
    std::fs::create_dir(scene.file("profiles")).unwrap();
    std::fs::rename(scene.file("profile.toml"), scene.file("profiles/outbox.toml")).unwrap();
    set_backoff(&scene, "30m");
    let config = scene.file("config.toml");
    let work = |more: &[&str]| {
        let options = ["work", conninfo, "--config", config.to_str().unwrap(), "--until-empty"];
        run(&[&options, more, &["--", "true"]].concat(), &[], "")
    };
    let done = "select concat((select count(finished_at) from pgwake.jobs), (select count(sent_at) from pgwake.outbox),
                              (select count(published_at) from outbox))";
    let refused = work(&[]);
    assert_eq!((refused.code, scene.text(done).await.as_str()), (2, "000"), "{refused:?}");
    for (queue, expected) in [("jobs", "100"), ("public.outbox", "103"), ("outbox", "113")] {
        assert!(refused.err.contains(&format!("--until-empty --queue {queue} -- true")), "{refused:?}");
        assert_eq!((work(&["--queue", queue]).code, scene.text(done).await.as_str()), (0, expected));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_option_command_fails_with_any_part_of_its_pipe() {
    let scene = Scene::with_rows(4).await;
    let mut screen = start(&scene, &["--table", "outbox", "--command", "false | cat"]);
    answer(&mut screen, &[("4 ready", "w"), ("run one job", "\r")]);
    screen.wait_for("Job 1 of public.outbox has failed");
    assert_eq!(scene.unsent().await, "1 2 3 4");
}
