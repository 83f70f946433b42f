//! What the commands do with a table that pgwake has only guessed, and what they say if there's none.

use crate::program;
use crate::support::own_table::{MAILS, Own, counts};
use crate::support::queue::migrated;

/// The words of the first command in backticks that contains `part`.
fn suggested(text: &str, part: &str) -> String {
    let command = text.split('`').skip(1).step_by(2).find(|command| command.contains(part));
    command.unwrap_or_else(|| panic!("no command with {part}: {text}")).to_owned()
}

#[tokio::test]
async fn nobody_is_paged_on_a_guess() {
    let own = Own::new(MAILS).await;
    let check = own.run(&["check"]);
    assert_eq!(check.code, 3, "{}", check.out);
    assert!(check.out.contains("--table public.mail_queue"), "{}", check.out);
    let metrics = own.run(&["metrics", "--once"]);
    assert!(metrics.code != 0 && metrics.err.contains("public.mail_queue"), "{metrics:?}");

    let check = own.run(&["check", "--table", "mail_queue"]);
    assert_eq!(check.code, 2, "seven jobs are late, and there's no worker: {}", check.out);
    let page = own.ok(&["metrics", "--once", "--table", "mail_queue"]);
    assert!(page.contains(r#"queue="mail_queue""#), "{page}");
}

#[tokio::test]
async fn the_leases_of_a_guessed_queue_are_listed_under_its_whole_name() {
    let own = Own::new(&MAILS.replace("mail_queue", "outgoing_mail_queue")).await;
    let listed = own.ok(&["job", "leases"]);
    let first = listed.lines().nth(1).unwrap_or_default();
    assert_eq!(Vec::from_iter(first.split_whitespace().take(2)), ["outgoing_mail_queue", "11"], "{listed}");
}

#[tokio::test]
async fn a_guessed_queue_is_never_changed() {
    let own = Own::new(MAILS).await;
    let rows = "select string_agg(t::text, ' ' order by id) from mail_queue t";
    let before = own.text(rows).await;
    for options in [&[][..], &["--table", "mail_queue"]] {
        for command in [&["job", "retry", "--all"][..], &["job", "release", "11"]] {
            let ran = own.run(&[command, options, &["--yes", "--live"]].concat());
            assert_eq!(ran.code, 1, "{ran:?}");
            assert!(ran.err.contains("profile"), "it says what's needed: {ran:?}");
        }
    }
    assert_eq!(own.text(rows).await, before);
}

#[tokio::test]
async fn a_guess_comes_after_the_known_queues() {
    let own = Own { db: migrated().await };
    own.execute(MAILS).await;
    let names: Vec<_> = own.queues(&[]).iter().map(|queue| queue["queue"].clone()).collect();
    assert_eq!(names, ["jobs", "outbox", "mail_queue"]);
}

#[tokio::test]
async fn a_count_is_no_time_although_it_ends_in_ts() {
    for count in ["attempts", "failed_attempts", "retry_attempts", "processing_attempts"] {
        let own = Own::new(&format!(
            "create table tasks (id bigserial primary key, payload jsonb, {count} int not null default 0,
               lock_version int not null default 0, created_ts bigint not null, processed_at timestamptz);
             insert into tasks (created_ts) values (extract(epoch from now()))"
        ))
        .await;
        let profile = own.ok(&["profile", "suggest", "tasks"]);
        let named =
            Vec::from_iter(profile.lines().filter(|line| {
                line.contains(&format!("\"{count}\"")) || line.contains("\"lock_version\"")
            }));
        assert_eq!(named, [format!("attempts = \"{count}\"")], "{profile}");
        assert!(profile.contains("created_at = \"created_ts\""), "{profile}");
    }
}

#[tokio::test]
async fn a_saved_profile_for_one_table_leaves_the_other_in_status() {
    let own = Own::new(MAILS).await;
    own.execute("create table outbox (id bigserial primary key, payload jsonb, created_at timestamptz, published_at timestamptz)")
        .await;
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(folder.path().join("pgwake/profiles")).unwrap();
    let suggested = own.ok(&["profile", "suggest", "mail_queue"]);
    std::fs::write(folder.path().join("pgwake/profiles/mail_queue.toml"), suggested).unwrap();
    let status = |options: &[&str]| {
        let args = [&["status", "-d", own.db.conninfo()], options].concat();
        crate::program::run(&args, &[("XDG_CONFIG_HOME", folder.path().to_str().unwrap())], "").out
    };
    let both = status(&[]);
    assert!(both.contains("\nmail_queue:") && both.contains("outbox (guessed, watching only):"), "{both}");
    assert!(!status(&["--queue", "mail_queue"]).contains("outbox"));
}

#[tokio::test]
async fn a_table_of_statistics_is_not_mentioned() {
    let own = Own { db: migrated().await };
    own.execute(
        "create type outcome as enum ('queued', 'picked', 'successful', 'exception', 'canceled', 'deleted', 'failed');
         create table pgqueuer_statistics (id serial primary key, created timestamptz not null default now(),
           count bigint not null, priority int not null, status outcome not null, entrypoint text not null)",
    )
    .await;
    assert_eq!(own.run(&["status"]).err, "");
}

#[tokio::test]
async fn beside_a_known_queue_scripts_change_a_frameworks_table_only_by_name() {
    let delayed_job = "
create table delayed_jobs (
  id bigserial primary key, priority int not null default 0, attempts int not null default 0,
  handler text not null default '', last_error text, run_at timestamp, locked_at timestamp, failed_at timestamp,
  locked_by varchar, queue varchar, created_at timestamp, updated_at timestamp);
insert into delayed_jobs (attempts, run_at, failed_at) values (25, '2020-01-01', '2020-01-01');";
    assert_eq!(Own::new(delayed_job).await.queue(&[])["queue"], "delayed-job");
    let own = Own { db: migrated().await };
    own.execute(delayed_job).await;
    assert_eq!(own.queues(&[]).len(), 3);
    own.run(&["job", "retry", "--all", "--yes", "--live"]);
    assert_eq!(own.text("select count(failed_at) from delayed_jobs").await, "1");
    assert_eq!(own.queue(&["--profile", "delayed-job"])["failed"]["value"], 1);
}

#[tokio::test]
async fn without_a_queue_the_close_tables_are_named_in_a_command_that_can_be_pasted() {
    let own = Own::new(
        r#"create table "Sales orders" (id serial primary key, status text default 'pending',
             attempts int, payload jsonb, last_error text, next_attempt_at timestamptz default now());
           insert into "Sales orders" default values;"#,
    )
    .await;
    let ran = own.run(&["status"]);
    assert_eq!(ran.code, 1, "{ran:?}");
    for part in [r#"came close: public."Sales orders""#, "other databases here: ", "`pgwake demo`"] {
        assert!(ran.err.contains(part), "{part}: {}", ran.err);
    }
    let command = suggested(&ran.err, "--table").replacen("pgwake", "\"$0\" status --json", 1);
    let pasted = std::process::Command::new("sh")
        .args(["-c", &command, env!("CARGO_BIN_EXE_pgwake")])
        .env_clear()
        .env("HOME", program::home())
        .output()
        .unwrap();
    let status: serde_json::Value = serde_json::from_slice(&pasted.stdout).expect(&command);
    assert_eq!(status["queues"][0]["ready"]["value"], 1);
}

#[tokio::test]
async fn suggest_lists_the_candidates_and_writes_a_profile_that_reads_the_same() {
    let own = Own::new(MAILS).await;
    assert!(own.ok(&["profile", "suggest"]).contains("public.mail_queue"));
    let path = own.profile(&own.ok(&["profile", "suggest", "mail_queue"]));
    let queue = own.queue(&["--profile", &path]);
    assert_eq!(counts(&queue), "7 3 2 4");
    assert_ne!(queue["guessed"], true);
}
