//! `w` asks how a job is held, asks apart before it deletes, and offers to skip a job whose failure isn't recorded.

use super::scene::Scene;
use crate::program::{Screen, patient_config};
use crate::support::{DEADLINE, server, wait_until};

fn press_w(scene: &Scene, options: &[&str]) -> Screen {
    let config = scene.file("config.toml");
    std::fs::write(&config, patient_config("")).unwrap();
    let args = [&[scene.db.conninfo(), "--config", config.to_str().unwrap()], options].concat();
    let mut screen = Screen::start(&args, &[], (80, 24));
    screen.wait_for("4 ready");
    screen.press("w");
    screen
}

fn answer(screen: &mut Screen, steps: &[(&str, &str)]) {
    for (shown, keys) in steps {
        screen.wait_for(shown);
        screen.press(keys);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plain_outbox_drains_after_one_answer_and_failed_rows_can_be_skipped() {
    let scene = Scene::with_rows(4).await;
    let mut screen = press_w(&scene, &["--table", "outbox", "--command", "exit $((PGWAKE_JOB_ID % 2))"]);
    answer(
        &mut screen,
        &[
            ("▶ 1 it locks the row", "\r"),
            ("save, then preview", "\r"),
            ("If your relay", "\r"),
            ("Job 1 of public.outbox has failed", "s"),
            ("Job 2 of public.outbox is done", "\r"),
        ],
    );
    screen.wait_for("Job 3 of public.outbox has failed");
    assert_eq!(scene.unsent().await, "1 3 4");
    screen.press("s");
    wait_until("the last is sent", DEADLINE, async || (scene.unsent().await == "1 3").then_some(())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_saved_profile_gets_its_marker_and_enter_alone_never_agrees_to_delete() {
    let sql = "create table tasks (id serial primary key, locked_at timestamptz);
               insert into tasks select from generate_series(1, 4)";
    let scene = Scene::on(server(), sql, "table = 'tasks'\ncolumns.locked_at = 'locked_at'").await;
    std::fs::create_dir(scene.file("profiles")).unwrap();
    std::fs::rename(scene.file("profile.toml"), scene.file("profiles/tasks.toml")).unwrap();
    let mut screen = press_w(&scene, &["--command", "true"]);
    answer(
        &mut screen,
        &[
            ("▶ 1 it sets locked_at", "\r"),
            ("DELETE each row of public.tasks", "\r"),
            ("no worker can start", "\r2"),
            ("save, then preview", "\r"),
            ("locked_at, then deletes the row", "a"),
        ],
    );
    let is_empty = async || (scene.text("select count(*) from tasks").await == "0").then_some(());
    wait_until("all rows are deleted", DEADLINE, is_empty).await;
}
