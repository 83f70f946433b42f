//! On every profile, a new role runs what `doctor` prints once, and can watch. After the second list, it can do each action.

use pgwake::queue::profile::BUILTIN;
use serde_json::Value;

use super::table::Reach::Whole;
use super::table::{Table, json};
use crate::program::{Ran, undo};
use crate::support::queue::run;

/// The tables belong to an application's role, and have row security without policies, as Graphile Worker's do.
const CLOSE: &str = "
revoke all on schema public from public;
do $$ declare r record; begin
  for r in select oid::regclass as name, relnamespace::regnamespace as schema from pg_class
           where oid >= 16384 and relkind in ('r', 'p') and relnamespace::regnamespace::text <> 'pgwake' loop
    execute format('grant usage on schema %2$s to {role}_owner; alter table %1$s owner to {role}_owner;
                    alter table %1$s enable row level security', r.name, r.schema);
  end loop;
end $$";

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
    let report = json(&table.run(Whole, &["doctor", "--json"]));
    let mut found = String::new();
    for finding in report["findings"].as_array().unwrap() {
        if finding["check"] == "grants" || finding["check"] == "row security" {
            found += &format!(
                "{}: {}\n",
                finding["standing"].as_str().unwrap(),
                finding["found"].as_str().unwrap()
            );
            for sql in finding["sql"].as_array().into_iter().flatten() {
                run(&table.client, sql.as_str().unwrap()).await;
            }
        }
    }
    found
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

async fn assert_doctor_suffices(name: &str) {
    let (mut for_admin, mut table) = (filled(name).await, filled(name).await);
    let role = format!("{}_role", table.db.name);
    table.sql(&format!("create role {role} login in role pg_monitor; create role {role}_owner")).await;
    table.sql(&CLOSE.replace("{role}", &role)).await;
    table.connect_as(&role);

    let first = follow_doctor(&table).await;
    assert!(first.starts_with("fail: "), "{name}: {first}");
    assert_eq!(figures(&table), figures(&for_admin), "{name}");
    let second = follow_doctor(&table).await;
    assert!(second.lines().all(|line| line.starts_with("pass: ")), "{name}: {second}");

    for (ran, as_admin) in act(&table).iter().zip(act(&for_admin)) {
        assert_eq!(ran.code, as_admin.code, "{name}: {ran:?}");
        assert!(ran.code != 2 || table.types.is_empty(), "{name}: wrong usage: {ran:?}");
        assert!(!ran.err.contains("permission denied"), "{name}: {ran:?}");
    }
    assert_eq!(figures(&table), figures(&for_admin), "{name}");
    for table in [&mut table, &mut for_admin] {
        // These tables come without the functions that some actions call. `tests/libraries` has them.
        let errors = std::mem::ManuallyDrop::new(table.errors.take().unwrap());
        let is_missing_function = |line: &String| line.contains("pgwake/operator 42883 ERROR:  function ");
        assert_eq!(errors.found().iter().find(|line| !is_missing_function(line)), None, "{name}");
    }
}

#[tokio::test]
async fn two_lists_of_grants_suffice_where_jobs_have_several_tables() {
    for name in ["graphile-worker", "laravel", "solid-queue"] {
        assert_doctor_suffices(name).await;
    }
}

#[tokio::test]
async fn two_lists_of_grants_suffice_for_a_guessed_table() {
    assert_doctor_suffices("own-status").await;
}

#[test]
fn two_lists_of_grants_suffice_on_every_profile() {
    const AT_ONCE: usize = 6;
    for some in BUILTIN.chunks(AT_ONCE) {
        std::thread::scope(|scope| {
            for (name, _) in some {
                // A thread's name chooses its server, and its end drops its databases.
                let thread = std::thread::Builder::new().name(format!("sizes::grants::{name}"));
                let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
                thread.spawn_scoped(scope, move || runtime.block_on(assert_doctor_suffices(name))).unwrap();
            }
        });
    }
}
