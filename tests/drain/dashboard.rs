//! The three steps of `w`: its defaults, the lines that a person can change, and what follows a failure.

use crate::program::{Screen, patient_config};
use crate::support::drain_scene::Scene;
use crate::support::{DEADLINE, server, wait_until};

const UP: &str = "\x1b[A";
const DOWN: &str = "\x1b[B";
const RIGHT: &str = "\x1b[C";

pub fn start(scene: &Scene, options: &[&str]) -> Screen {
    let config = scene.file("config.toml");
    std::fs::write(&config, patient_config("")).unwrap();
    let args = [&[scene.db.conninfo(), "--config", config.to_str().unwrap()], options].concat();
    Screen::start(&args, &[], (80, 24))
}

fn press_w(scene: &Scene, options: &[&str]) -> Screen {
    let mut screen = start(scene, options);
    screen.wait_for("4 ready");
    screen.press("w");
    screen
}

pub fn answer(screen: &mut Screen, steps: &[(&str, &str)]) {
    for (shown, keys) in steps {
        screen.wait_for(shown);
        screen.press(keys);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plain_outbox_drains_in_three_steps_and_failed_rows_can_be_skipped() {
    let scene = Scene::with_rows(4).await;
    let mut screen = press_w(&scene, &["--table", "outbox"]);
    let first = screen.wait_for("Enter save, and run one job");
    for part in ["step 1 of 3", "rows where published_at is null", "FOR UPDATE", "SKIP LOCKED"] {
        assert!(first.contains(part), "no {part} in\n{first}");
    }
    answer(
        &mut screen,
        &[
            ("Command", "\r"),
            ("Type the command", "exit $((PGWAKE_JOB_ID % 2))\r"),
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
            ("DELETE each row of public.tasks", "\r"),
            ("Enter does nothing here", "2"),
            ("deletes the row after a success", "\r"),
            ("go on with all jobs", "\r"),
        ],
    );
    let is_empty = async || (scene.text("select count(*) from tasks").await == "0").then_some(());
    wait_until("all rows are deleted", DEADLINE, is_empty).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_job_can_be_tried_again_and_the_command_can_be_changed() {
    let scene = Scene::with_rows(4).await;
    let mut screen = press_w(&scene, &["--table", "outbox"]);
    let gate = scene.file("gate");
    answer(
        &mut screen,
        &[
            ("run one job", "exit 7;\r"),
            ("has failed: exit status 7", "c"),
            ("Enter run one job", &format!("\u{15}test ! -e {}\r", gate.display())),
        ],
    );
    screen.wait_for("has failed: exit status 1");
    scene.open_gate();
    screen.press("t");
    screen.wait_for("Job 1 of public.outbox is done");
    assert_eq!(scene.unsent().await, "2 3 4");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_type_that_is_left_out_keeps_waiting() {
    let scene = Scene::with_rows(4).await;
    scene
        .sql(
            "alter table outbox add event_type text; update outbox set event_type = 'receipt' where id > 2;
              update outbox set event_type = 'charge' where id = 1",
        )
        .await;
    let mut screen = press_w(&scene, &["--table", "outbox", "--command", "true"]);
    answer(
        &mut screen,
        &[
            ("[x] receipt 2   [x] (no type) 1   [x] charge 1", &format!("{UP}{UP}{UP}{RIGHT}{RIGHT} ")),
            ("[ ] charge 1", &format!("{DOWN}{DOWN}{DOWN}\r")),
            ("Job 2 of public.outbox is done", "\r"),
        ],
    );
    wait_until("the others are sent", DEADLINE, async || (scene.unsent().await == "1").then_some(())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn beside_a_status_the_row_lock_is_proposed_and_can_be_changed() {
    let sql = "create table mail_queue (id serial primary key, payload text, status text not null default 'pending',
                 created_at timestamptz not null default now(), claimed_at timestamptz);
               insert into mail_queue select from generate_series(1, 4);
               insert into mail_queue (status, claimed_at) select 'sent', now() from generate_series(1, 9)";
    let scene = Scene::on(server(), sql, "").await;
    let mut screen = press_w(&scene, &["--table", "mail_queue", "--command", "true"]);
    answer(
        &mut screen,
        &[
            ("Holds    the lock on the row", &format!("{UP}{UP}\r")),
            ("or type it", "claimed\r"),
            ("Holds    by writing 'claimed'", "\r"),
        ],
    );
    screen.wait_for("Job 1 of mail_queue is done");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_numbered_state_means_ready_by_default() {
    let sql = "create table mails (id serial primary key, message text, status smallint, created timestamptz default now());
               insert into mails (status) select 0 from generate_series(1, 30);
               insert into mails (status) select 2 from generate_series(1, 4)";
    let scene = Scene::on(server(), sql, "").await;
    let mut screen = start(&scene, &["--table", "mails", "--command", "true"]);
    answer(&mut screen, &[("unknown state", "w"), ("What does the state", "\r")]);
    screen.wait_for("Enter does nothing here");
    assert!(!scene.file("profiles").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paste_of_two_lines_is_refused_with_or_without_brackets() {
    let scene = Scene::with_rows(4).await;
    let mut screen = press_w(&scene, &["--table", "outbox"]);
    screen.wait_for("run one job");
    for paste in ["\x1b[200~cd /\nexit 1\x1b[201~", "cd /\rexit 1\r", "cd /\nexit 1\n"] {
        screen.press(paste);
        let refused = screen.wait_for("with &&");
        assert!(!refused.contains("cd /") && !refused.contains("exit 1"), "{refused}");
        answer(&mut screen, &[("Command", "\r"), ("Type the command", "")]);
    }
    assert_eq!(scene.unsent().await, "1 2 3 4");
}

#[tokio::test(flavor = "multi_thread")]
async fn choices_stay_with_their_queue() {
    let scene = Scene::with_rows(4).await;
    scene
        .sql(
            "alter table outbox add event_type text default 'promo'; update outbox set event_type = 'order' where id = 4;
             create table outbox_b (like outbox including all); insert into outbox_b select * from outbox",
        )
        .await;
    let mut screen = press_w(&scene, &["--table", "outbox", "--table", "outbox_b"]);
    answer(
        &mut screen,
        &[
            ("one at a time", &format!("{UP}{UP}{UP} {UP}{RIGHT}true first")),
            ("2 at a time, so the order isn't kept", "\r"),
            ("Job 4 of public.outbox is done", "\r"),
            ("stop draining", "w"),
            ("worker stopped", "w"),
        ],
    );
    let again = screen.wait_for("true first");
    assert!(again.contains("[ ] promo 3") && again.contains("2 at a time"), "{again}");
    screen.close_dialog("true first");

    answer(&mut screen, &[("Reconnects", "p"), ("4 ready", "w")]);
    let other = screen.wait_for("[x] promo 3");
    assert!(other.contains("one at a time") && !other.contains("true first"), "{other}");
    assert!(other.matches("│ ▲ ").count() <= 2, "{other}");
}

#[tokio::test(flavor = "multi_thread")]
async fn enter_gives_no_limit_of_attempts() {
    let scene = Scene::with_rows(4).await;
    scene.sql("alter table outbox add attempts int not null default 0, add failed_at timestamptz").await;
    let mut screen = press_w(&scene, &["--table", "outbox", "--command", "false"]);
    answer(&mut screen, &[("run one job", "\r"), ("has failed", "")]);
    screen.close_dialog("has failed");
    answer(&mut screen, &[("worker failed", "w"), ("How often does the application try", "\r")]);
    screen.wait_for("Enter does nothing here");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_typed_pipe_fails_with_its_sender_and_a_success_shows_standard_error() {
    let scene = Scene::with_rows(4).await;
    let mut screen = press_w(&scene, &["--table", "outbox"]);
    answer(
        &mut screen,
        &[
            ("run one job", "false &\r"),
            ("Remove the &", "\u{15}false | cat\r"),
            ("has failed: exit status 1", "c"),
        ],
    );
    assert_eq!(scene.unsent().await, "1 2 3 4");
    answer(&mut screen, &[("Enter run one job", "\u{15}echo HTTP $((499 + 1)) >&2\r")]);
    assert!(screen.wait_for("is done").contains("HTTP 500"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_time_that_may_hide_rows_is_asked_about_and_an_expiry_is_not() {
    for (name, default, check_code) in
        [("expires_at", "now()", 2), ("timeout", "now() + interval '1 day'", 2), ("timeout", "now()", 0)]
    {
        let sql = format!(
            "create table outbox (id serial primary key, body text, created_at timestamptz not null default now(),
               {name} timestamptz not null default {default});
             insert into outbox (created_at, {name}) select now() - interval '2 h', now() + interval '22 h' from generate_series(1, 4)"
        );
        let scene = Scene::on(server(), &sql, "").await;
        let ran = crate::program::run(&["check", scene.db.conninfo(), "--table", "outbox"], &[], "");
        assert_eq!(ran.code, check_code, "{name} {default}: {ran:?}");
        let mut screen = start(&scene, &["--table", "outbox", "--command", "true"]);
        if check_code != 0 {
            answer(&mut screen, &[("4 ready", "w"), ("DELETE each row", "")]);
            continue;
        }
        scene.sql("insert into outbox default values").await;
        answer(
            &mut screen,
            &[
                ("1 ready", "w"),
                ("What does the column timeout say?", "\r"),
                ("Enter does nothing here", "1"),
                ("DELETE each row", "2"),
                ("run one job", "\r"),
                ("Job 5 of public.outbox is done", "o"),
                ("No due job", ""),
            ],
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flag_in_words_is_asked_about_where_nothing_else_marks_done_rows() {
    for flag in ["zapped text default 'N'", "sent char(1) not null"] {
        let sql = format!(
            "create table outbox (id int primary key, {flag}, payload text, created_at timestamptz default now());
             insert into outbox select n, case when n > 9 then 'N' else 'Y' end from generate_series(1, 13) n"
        );
        let scene = Scene::on(server(), &sql, "").await;
        let mut screen = start(&scene, &["--table", "outbox", "--command", "true"]);
        answer(
            &mut screen,
            &[
                ("may say which", "w"),
                ("when its job is done?", "1"),
                ("DELETE each row", "2"),
                ("run one job", "\r"),
            ],
        );
        screen.wait_for("Job 10 of public.outbox is done");
    }
}
