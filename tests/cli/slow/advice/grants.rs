//! On a guessed table, a new role runs what `doctor` prints, and then gets an administrator's answers. The suite asks each profile.

use serde_json::Value;

use crate::program::{Ran, undo};
use crate::support::grants::{RIGHTS, add_role_without_rights, follow};
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::{Table, json};

const ACTIONS: [&[&str]; 7] = [
    &["pause", "default"],
    &["resume", "default"],
    &["release", "--live", "--type", "{type}"],
    &["retry", "--all"],
    &["run-now", "--all"],
    &["give-up", "--type", "{type}"],
    &["give-up", "--all"],
];

async fn filled(name: &str) -> Table {
    let table = Table::of(name).await;
    table.add_late(3, "report").await;
    for (state, more) in
        [("scheduled", "'mail'"), ("running", "'mail'"), ("failed", "'mail', 'no'"), ("done", "'mail'")]
    {
        if table.has(state).await {
            table.add(state, 2, more).await;
        }
    }
    table
}

/// Runs the statements for the queue's rights, and returns what `doctor` found.
async fn follow_doctor(table: &Table) -> String {
    follow(&table.client, &json(&table.run(Whole, &["doctor", "--json"])), RIGHTS).await
}

fn figures(table: &Table) -> Vec<Value> {
    let queue = &json(&table.run(Whole, &["status", "--json"]))["queues"][0];
    ["ready", "scheduled", "running", "failed"]
        .map(|state| [&queue[state]["value"], &queue[state]["quality"]])
        .concat()
        .into_iter()
        .cloned()
        .collect()
}

/// The exit code and the output of each action, and of the undo that it offers.
fn act(table: &Table) -> Vec<Ran> {
    let mut all = Vec::new();
    for action in ACTIONS {
        let kind = table.types.first().map_or("", String::as_str);
        let args: Vec<&str> = action.iter().map(|arg| if *arg == "{type}" { kind } else { arg }).collect();
        all.push(table.run(Whole, &[&["job"], args.as_slice(), &["--yes"]].concat()));
    }
    if let Some(last) = all.last().filter(|ran| ran.code == 0 && ran.err.contains("job undo")) {
        all.push(undo(&last.err));
    }
    all
}

#[tokio::test]
async fn two_lists_of_grants_suffice_for_a_guessed_table() {
    let name = "own-status";
    let (mut for_admin, mut table) = (filled(name).await, filled(name).await);
    let role = format!("{}_role", table.db.name);
    add_role_without_rights(&table.client, &role).await;
    table.connect_as(&role);

    let first = follow_doctor(&table).await;
    assert!(first.starts_with("fail: "), "{name}: {first}");
    assert_eq!(figures(&table), figures(&for_admin), "{name}");
    // No action changes a table that's only guessed.
    table.save_guess();
    for_admin.save_guess();
    let second = follow_doctor(&table).await;
    assert!(second.lines().all(|line| line.starts_with("pass: ")), "{name}: {second}");

    let before = figures(&table);
    let ran = act(&table);
    // Only the pause and its end may be refused, because a table of one's own may have no way to pause.
    for changed in &ran[2..] {
        assert_eq!(changed.code, 0, "{name}: {changed:?}");
    }
    assert_ne!(figures(&table), before, "{name}");
    for (ran, as_admin) in ran.iter().zip(act(&for_admin)) {
        assert_eq!(ran.code, as_admin.code, "{name}: {ran:?}");
        assert!(ran.code != 2 || table.types.is_empty(), "{name}: wrong usage: {ran:?}");
        assert!(!ran.err.contains("permission denied"), "{name}: {ran:?}");
    }
    assert_eq!(figures(&table), figures(&for_admin), "{name}");
}
