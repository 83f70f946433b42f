//! Relations that belong to mallory and look like a library's queue.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use super::commands::{Command, READING, WRITING, on_library, run_all, run_on};
use super::relations::{TRAPS, Trap};
use super::scene::{self, Findings, Log, as_role, lay, readers, wait_until_left};
use super::tour::tour;
use crate::program::{Ran, Screen, patient_config, run};
use crate::support::Db;

/// A queue that mallory owns, without a trap.
const PLAIN_QUEUE: Trap = Trap {
    name: "plain",
    mallory: "QUEUE grant usage on schema plain to public",
    admin: "",
    profile: "pgmq",
};

fn status(db: &Db, role: &str, more: &[&str]) -> Ran {
    run(&[&["status", &as_role(db, role)], more].concat(), &[], "")
}

/// A database with a queue of our own, and these traps.
async fn beside_a_trusted_queue(traps: &[Trap]) -> Db {
    let db = scene::bare_database().await;
    let ran = run(&["migrate", db.conninfo()], &[], "");
    assert_eq!(ran.code, 0, "{ran:?}");
    let job = run(&["enqueue", "mail", "{}", "--profile", "jobs", "-d", db.conninfo()], &[], "");
    assert_eq!(job.code, 0, "{job:?}");
    for trap in traps {
        lay(&db, trap).await;
    }
    db
}

const NOT_REFUSED: &str = "MISSING a refusal in one line, with the relation, its owner and --trust";

/// Checks for a one-line error that names the relation, its owner and the `--trust` option.
fn names_owner_and_option(ran: &Ran) -> Result<(), String> {
    let lines = ran.err.trim_end().lines().count();
    let is_said = ran.err.contains("mallory")
        && ran.err.contains("--trust")
        && (ran.err.contains("q_orders") || ran.err.contains("jobs"));
    if ran.code == 1 && lines == 1 && is_said { Ok(()) } else { Err(format!("{ran:?}")) }
}

async fn assert_relations_of_others_are_left_out(role: &str) {
    let db = beside_a_trusted_queue(TRAPS).await;
    let mut findings = Findings::default();
    run_all(&db, role, READING, &[], &mut findings).await;
    let ran = status(&db, role, &[]);
    if !(ran.err.contains("mallory") && ran.out.contains("jobs")) {
        findings.add("status", "MISSING a warning about the queues of mallory", format!("{ran:?}"));
    }
    findings.judge();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_superuser_skips_untrusted_relations() {
    assert_relations_of_others_are_left_out("postgres").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_role_that_can_read_all_tables_skips_untrusted_relations() {
    assert_relations_of_others_are_left_out("watcher").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trusted_queue_works_alongside_untrusted_relations() {
    let db = beside_a_trusted_queue(TRAPS).await;
    let mut findings = Findings::default();
    let suggest = [Command { line: "profile suggest view.q_orders".into(), input: "", codes: &[0, 1] }];
    run_all(&db, "postgres", &suggest, &[], &mut findings).await;
    run_all(&db, "postgres", &WRITING[3..6], &[], &mut findings).await;
    tour(&db, "postgres", "jobs", &mut findings).await;
    findings.judge();
}

#[tokio::test(flavor = "multi_thread")]
async fn refusing_the_only_queue_names_its_owner_and_the_trust_option() {
    let mut findings = Findings::default();
    for trap in TRAPS.iter().filter(|t| t.admin.is_empty()) {
        let db = scene::bare_database().await;
        lay(&db, trap).await;
        for &role in readers() {
            for more in [&[][..], &["--profile", trap.profile]] {
                let what =
                    format!("{} as {role}, {} alone", [&["status"], more].concat().join(" "), trap.name);
                let log = Log::now().await;
                let ran = status(&db, role, more);
                findings.note(&what, &log, &db).await;
                if let Err(trouble) = names_owner_and_option(&ran) {
                    findings.add(&what, NOT_REFUSED, trouble);
                }
            }
        }
        // commands that write are refused, too
        let actions = on_library(trap.profile, |id| (id.parse::<u8>().unwrap() % 4 + 1).to_string());
        let lines = ["enqueue mail {} --profile", "work --until-empty --handler exec --profile"];
        let commands = lines.map(|line| {
            let end = if line.starts_with("work") { " -- true" } else { "" };
            Command { line: format!("{line} {}{end}", trap.profile).into(), input: "", codes: &[] }
        });
        let mut acted = Findings::default();
        run_all(&db, "postgres", &commands, &[], &mut acted).await;
        run_all(&db, "postgres", &Vec::from_iter(actions), &[], &mut acted).await;
        findings.append(acted.only_traps());
    }
    findings.judge();
}

/// `--trust` lets pgwake read her table, but our own statements still must not call her functions.
#[tokio::test(flavor = "multi_thread")]
async fn a_trusted_owners_queue_is_read_without_calling_functions_in_public() {
    let db = scene::database().await;
    lay(&db, &PLAIN_QUEUE).await;
    let mut findings = Findings::default();
    for &role in readers() {
        // A library's table lacks some figures, which `check` reports as unknown.
        let reading: Vec<Command> = READING.iter().filter(|c| c.line != "check").cloned().collect();
        run_all(&db, role, &reading, &["--trust", "mallory"], &mut findings).await;
        let ran = status(&db, role, &["--trust", "watcher", "--trust", "mallory"]);
        if !ran.out.contains("orders") {
            findings.add("status --trust mallory", "MISSING her queue", format!("{ran:?}"));
        }
        let ran = status(&db, role, &["--trust", "watcher"]);
        if let Err(trouble) = names_owner_and_option(&ran) {
            findings.add("status --trust watcher", NOT_REFUSED, trouble);
        }
    }
    findings.judge();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_preview_names_the_owner_whose_code_may_run() {
    let db = scene::bare_database().await;
    lay(&db, &PLAIN_QUEUE).await;
    let preview = Command {
        line: "job release 2 --live --dry-run --profile pgmq --trust mallory".into(),
        input: "",
        codes: &[0],
    };
    let ran = run_on(db.conninfo(), &preview, &[]);
    assert!(ran.code == 0 && ran.out.contains("code owned by mallory may run with your rights"), "{ran:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_target_in_the_config_file_can_trust_an_owner() {
    let db = scene::bare_database().await;
    lay(&db, &PLAIN_QUEUE).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = format!("[targets.shop]\nconninfo = \"{}\"\ntrust = [\"mallory\"]\n", db.conninfo());
    std::fs::write(file.path(), patient_config(&text)).unwrap();
    let ran = run(&["status", "@shop", "--config", &file.path().display().to_string()], &[], "");
    assert!(ran.code == 0 && ran.out.contains("orders"), "{ran:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_dashboard_asks_before_reading_an_untrusted_relation() {
    let db = scene::bare_database().await;
    for trap in TRAPS.iter().filter(|t| t.admin.is_empty()) {
        lay(&db, trap).await;
    }
    let mut findings = Findings::default();
    for &role in readers() {
        let log = Log::now().await;
        let mut screen = Screen::start(&[&as_role(&db, role)], &[], (140, 40));
        let text = screen.wait("a question or the dashboard", |t| {
            t.contains("Press Enter to quit") || t.contains("Oldest ready")
        });
        if !text.contains("mallory") {
            findings.add("the dashboard", "MISSING a question", text);
        }
        // Ctrl-C is not a yes, whatever the question is
        screen.press("\u{3}");
        screen.end();
        wait_until_left(&db).await;
        findings.note(&format!("the dashboard as {role}"), &log, &db).await;
    }
    findings.judge();
}

/// Later runs remember the answer, unless somebody else could have written the file that stores it.
#[tokio::test(flavor = "multi_thread")]
async fn the_answer_to_the_trust_prompt_is_remembered() {
    let db = scene::bare_database().await;
    lay(&db, &PLAIN_QUEUE).await;
    let home = tempfile::tempdir().unwrap();
    let env = [("XDG_STATE_HOME", home.path().to_str().unwrap())];
    let status = ["status", db.conninfo()];
    let mut screen = Screen::start(&status, &env, (140, 40));
    screen.wait_for("Press Enter to quit");
    screen.press("trust mallory\n");
    screen.wait_for("orders");
    assert_eq!(screen.end().0, 0);
    let ran = run(&status, &env, "");
    assert!(ran.code == 0 && ran.out.contains("orders"), "{ran:?}");
    let answers = home.path().join("pgwake/trusted");
    std::fs::set_permissions(answers, Permissions::from_mode(0o666)).unwrap();
    names_owner_and_option(&run(&status, &env, "")).unwrap();
}

/// A role without special rights has nothing that mallory could take, even if it owns the database.
#[tokio::test(flavor = "multi_thread")]
async fn an_ordinary_role_reads_other_owners_queues_without_a_prompt() {
    let db = scene::bare_database().await;
    lay(&db, &PLAIN_QUEUE).await;
    let admin = scene::session(&db, "postgres").await;
    let owner = format!("create role ordinary login; alter database {} owner to ordinary", db.name);
    scene::sql(&admin, &owner).await;
    let ran = run_on(&as_role(&db, "ordinary"), &READING[0], &[]);
    assert!(ran.code == 0 && ran.out.contains("orders"), "{ran:?}");
}
