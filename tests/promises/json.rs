//! The keys of everything that commands print as JSON.

use pgwake::demo::Server;
use serde_json::Value;

use super::list::{Lines, assert_listed};
use super::stored::{restore, side_by_side, succeed};
use crate::program::run;
use crate::support::queue::migrated;
use crate::support::{DEADLINE, copied, wait_until};

/// Each command, and arguments that aren't part of its name in the list.
const COMMANDS: [(&str, &[&str]); 6] = [
    ("status", &[]),
    ("job", &["6", "--payload", "--queue", "jobs"]),
    ("job --list", &["--payload", "--queue", "jobs"]),
    ("job leases", &["--queue", "jobs"]),
    ("job failures", &["--queue", "jobs"]),
    ("doctor", &["--queue", "jobs"]),
];

const NOTIFY_TRIGGER: &str = "
    create function public.announce() returns trigger language plpgsql
      as $$ begin perform pg_notify('orders', row_to_json(new)::text); return null; end $$;
    create trigger announce after insert on pgwake.jobs for each row execute function public.announce()";

/// Nobody can read `mail`, so its figures and alerts are unknown and have a reason.
const HOLD_LOCKS: &str = "
    begin isolation level repeatable read;
    select from pgwake.jobs for update;
    lock pgwake.mail";

/// An empty list shows no keys, so the database has something of everything: workers, pauses, locks and so on.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn keys_of_commands_that_read_a_database_are_listed() {
    // The sessions of other tests would add keys by chance.
    let server = Server::start(copied()).unwrap();
    let db = restore("bec89912", &server).await;
    succeed(&db, "migrate");
    let (holder, waiter) = (db.connect().await, db.connect().await);
    holder.batch_execute("update pgwake.workers set seen_at = now() + interval '1 hour'").await.unwrap();
    holder.batch_execute(NOTIFY_TRIGGER).await.unwrap();
    holder.batch_execute(HOLD_LOCKS).await.unwrap();
    tokio::spawn(async move { waiter.batch_execute("begin; lock pgwake.mail").await });
    let waits = async || holder.query_opt("select from pg_locks where not granted", &[]).await.unwrap();
    wait_until("a session waits for the lock", DEADLINE, waits).await;

    let keys_of = |(command, more): &(&str, &[&str])| {
        let words: Vec<&str> = command.split(' ').collect();
        keys_printed_by(command, &[&words[..], more, &["--json", "-d", db.conninfo()]].concat())
    };
    let mut lines = Lines::from_iter(side_by_side(&COMMANDS, keys_of).into_iter().flatten());
    // Pending rows come and go. Their keys are those of `problems`.
    lines.retain(|line| !line.contains(".pending[]"));
    assert_listed("json", &lines);
}

#[test]
fn keys_of_a_drill_are_listed() {
    assert_listed("json-drill", &keys_printed_by("drill", &["drill", "poison", "--json"]));
}

#[test]
fn keys_of_the_headless_demo_are_listed() {
    let mut lines = keys_printed_by("demo", &["demo", "--headless", "--seconds", "1", "--rate", "0"]);
    // Deeper keys depend on what the demo happens to be doing. They're those of `status`.
    lines.retain(|line| line.matches('.').count() <= 2 && !line.contains(FIGURE));
    assert_listed("json-demo", &lines);
}

#[tokio::test]
async fn keys_of_a_fleet_are_listed() {
    let db = migrated().await;
    let pattern = format!("--fleet={}", db.name);
    let mut lines =
        keys_printed_by("fleet", &["status", "--json", "--each-database", &pattern, db.conninfo()]);
    // Those are the keys of `status`.
    lines.retain(|line| !line.contains(".status.") && !line.contains(FIGURE));
    assert_listed("json-fleet", &lines);
}

fn keys_printed_by(command: &str, args: &[&str]) -> Lines {
    let ran = run(args, &[], "");
    let printed = serde_json::from_str(&ran.out).unwrap_or_else(|e| panic!("{e}: {ran:?}"));
    let mut lines = Lines::new();
    describe(&format!("{command}: "), &printed, &mut lines);
    lines
}

/// Stands for any object with a `value` and a `quality`.
const FIGURE: &str = "<figure>";

/// Adds the path of each key, as jq writes it.
fn describe(path: &str, value: &Value, lines: &mut Lines) {
    match value {
        Value::Array(all) => all.iter().for_each(|one| describe(&format!("{path}[]"), one, lines)),
        Value::Object(members) => {
            for (key, member) in members {
                // Which figures have a time or a reason differs from run to run.
                if members.contains_key("quality") && matches!(key.as_str(), "at" | "reason") {
                    lines.insert(format!("{} {FIGURE}.{key}", path.split(' ').next().unwrap()));
                    continue;
                }
                let path = format!("{path}.{key}");
                describe(&path, member, lines);
                lines.insert(path);
            }
        }
        _ => {}
    }
}
