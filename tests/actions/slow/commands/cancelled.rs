//! Jobs that an action must treat differently: cancelled, given up, blocked, refused by the library, or out of attempts.

use serde_json::Value;

use crate::program::{Ran, run, state_dir};
use crate::support::queue::{ask, migrated, run as sql};
use crate::support::{Db, database};

const TASKS: &str = "
create table tasks (id int primary key, state text not null, key text, tries int not null default 0, how text,
                    run_at timestamptz not null default now() - interval '1 minute', until timestamptz);
create unique index on tasks (key) where state = 'todo';
insert into tasks (id, state) values (1, 'failed'), (2, 'cancelled'), (3, 'cancelled'), (4, 'held');";

const LIBRARY: &str = r#"
name = "tasks"
library = "Tasks"
table = "tasks"
has = ["tries", "how"]
fencing = "ignored"
late_result = "Old versions accept a late result."

[job]
id = "t.id"
by_id = "t.id = {id}::int"
kind = "'mail'"
run_at = "t.run_at"
waits_for = "'task ' || (t.id - 1)"

[states]
ready = "t.state = 'todo' and t.run_at <= now()"
scheduled = "t.state = 'todo' and t.run_at > now()"
running = "t.state = 'doing'"
failed = "t.state = 'failed'"
cancelled = "t.state = 'cancelled'"
blocked = [
  "t.state = 'held'",
  { where = "t.no_such_column", only_if = "to_regclass('{schema_literal}.parked') is not null" },
]

[lease]
holder = "'w'"
until = "t.until"
token = "t.tries"

[release]
set = "state = case when t.tries >= 3 then 'failed' else 'todo' end"
outcomes = [{ when = "t.tries >= 3", says = "failed, because no tries were left" }]
compared = "running"

[retry]
set = "state = 'todo', how = 'retried'"
skip = [{ when = "t.tries >= 9", why = "it has no tries left" }]
compared = "reading"

[retry_cancelled]
only_if = "to_regclass('{schema_literal}.parked') is not null"
set = "no_such_column = 1"
otherwise = { set = "state = 'todo', how = 'resumed'" }

[give_up]
set = "state = 'cancelled'"

[run_now]
set = "state = 'todo', run_at = now()"
"#;

const COLUMNS: &str = r#"
name = "tasks"
schema = "public"
table = "tasks"
fencing = "none"
attempts_count = "claims"
columns = { id = "id", status = "state", run_at = "run_at" }
states = { ready = "todo", running = "doing", done = "done", failed = "failed", cancelled = "cancelled" }
"#;

struct Tasks {
    db: Db,
    profile: String,
}

impl Tasks {
    async fn new(profile: &str, more: &str) -> Self {
        let db = database().await;
        sql(&db.connect().await, &format!("{TASKS}{more}")).await;
        std::fs::create_dir_all(state_dir()).unwrap();
        let path = state_dir().join(format!("{}.toml", db.name));
        std::fs::write(&path, profile).unwrap();
        Self { db, profile: path.display().to_string() }
    }

    fn run(&self, command: &str) -> Ran {
        let args: Vec<&str> = command.split(' ').collect();
        run(&[&args[..], &["-d", self.db.conninfo(), "--profile", &self.profile]].concat(), &[], "")
    }

    /// Checks the exit code, and that the output has these parts. Returns the output.
    #[track_caller]
    fn expect(&self, command: &str, code: i32, parts: &[&str]) -> String {
        let ran = self.run(command);
        let text = format!("{}{}", ran.out, ran.err);
        assert!(ran.code == code && parts.iter().all(|part| text.contains(part)), "{command}: {ran:?}");
        text
    }

    async fn rows(&self) -> String {
        let rows = "select string_agg(concat_ws(' ', id, state, how), ', ' order by id) from tasks";
        ask(&self.db.connect().await, rows).await.unwrap()
    }
}

#[tokio::test]
async fn cancelled_and_blocked_jobs_are_counted_and_explained_apart() {
    let tasks = Tasks::new(LIBRARY, "").await;
    let status: Value = serde_json::from_str(&tasks.run("status --json").out).unwrap();
    let counts = ["failed", "cancelled", "blocked", "scheduled"]
        .map(|key| status["queues"][0][key]["value"].as_u64());
    assert_eq!(counts, [1, 2, 1, 0].map(Some));
    tasks.expect("status", 0, &["2 cancelled", "1 blocked"]);
    let page = tasks.expect("metrics --once", 0, &[]);
    for (state, jobs) in [("cancelled", "} 2"), ("failed", "} 1")] {
        let mut counts = page.lines().filter(|line| line.starts_with("pgwake_jobs{"));
        assert!(counts.any(|line| line.contains(state) && line.ends_with(jobs)), "{state}: {page}");
    }
    tasks.expect("job failures", 0, &["1 failed job, not counting 2 cancelled jobs"]);
    tasks.expect("job 2", 0, &["job 2 of type mail, cancelled", "it was cancelled"]);
    let blocked = tasks.expect("job 4", 0, &["job 4 of type mail, blocked", "it waits for task 3"]);
    assert!(!blocked.contains("run-now"), "{blocked}");
}

#[tokio::test]
async fn a_queue_without_these_states_reports_no_count_for_them() {
    let db = migrated().await;
    for args in [&["status"][..], &["status", "--json"], &["metrics", "--once"]] {
        let ran = run(&[args, &["-d", db.conninfo()]].concat(), &[], "");
        let mut lines = ran.out.lines().filter(|line| !line.starts_with('#'));
        assert!(ran.code == 0 && !lines.any(|line| line.contains("cancelled")), "{ran:?}");
    }
}

#[tokio::test]
async fn cancelled_jobs_are_retried_only_by_id_or_with_the_option() {
    let tasks = Tasks::new(LIBRARY, "").await;
    tasks.expect(
        "job retry --all --dry-run",
        0,
        &["1 failed job", "2 cancelled jobs left alone", "--cancelled"],
    );
    tasks.expect("job retry --all --yes", 0, &["1 job retried", "2 cancelled jobs left alone"]);
    tasks.expect(
        "job retry --all --careful --yes",
        0,
        &["nothing to retry", "2 cancelled jobs left alone"],
    );
    tasks.expect("job retry --all --careful --cancelled --yes", 2, &[]);
    tasks.expect("job retry --cancelled --yes", 2, &["give job ids"]);
    assert_eq!(tasks.rows().await, "1 todo retried, 2 cancelled, 3 cancelled, 4 held");
    tasks.expect("job retry 2 --yes", 0, &["job 2 retried"]);
    assert_eq!(tasks.rows().await, "1 todo retried, 2 todo resumed, 3 cancelled, 4 held");
    sql(&tasks.db.connect().await, "update tasks set state = 'failed', how = null where id = 1").await;
    tasks.expect("job retry --all --cancelled --yes", 0, &["2 jobs retried"]);
    assert_eq!(tasks.rows().await, "1 todo retried, 2 todo resumed, 3 todo resumed, 4 held");
}

#[tokio::test]
async fn a_library_may_have_no_way_to_revive_a_cancelled_job() {
    let revival = r#"otherwise = { set = "state = 'todo', how = 'resumed'" }"#;
    let tasks = Tasks::new(&LIBRARY.replace(revival, r#"otherwise = { refuse = "it's final" }"#), "").await;
    tasks.expect("job retry 2 --yes", 1, &["it's final"]);
    tasks.expect("job retry --all --cancelled --yes", 0, &["2 cancelled jobs left alone: it's final"]);
    assert_eq!(tasks.rows().await, "1 todo retried, 2 cancelled, 3 cancelled, 4 held");
}

#[tokio::test]
async fn a_profile_of_columns_can_name_the_cancelled_state() {
    let tasks = Tasks::new(COLUMNS, "").await;
    tasks.expect("status", 0, &["2 cancelled"]);
    tasks.expect("job retry --all --yes", 0, &["1 job retried"]);
    tasks.expect("job give-up 1 --yes", 0, &[]);
    tasks.expect("job retry 3 --yes", 0, &[]);
    assert_eq!(tasks.rows().await, "1 cancelled, 2 cancelled, 3 todo, 4 held");
}

#[tokio::test]
async fn a_bulk_retry_leaves_out_jobs_that_were_given_up_in_pgwakes_own_tables() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, "insert into pgwake.jobs (job_type) select 'refund' from generate_series(1, 2)").await;
    sql(
        &client,
        "insert into pgwake.jobs (job_type, status, finished_at) values ('mail', 'failed', now())",
    )
    .await;
    let job = |args: &[&str]| {
        let ran =
            run(&[&["job"], args, &["--yes", "--queue", "jobs", "-d", db.conninfo()]].concat(), &[], "");
        assert_eq!(ran.code, 0, "{ran:?}");
        ran.out
    };
    let states =
        async || ask(&client, "select string_agg(status, ' ' order by id) from pgwake.jobs").await.unwrap();
    job(&["give-up", "1", "2"]);
    assert!(job(&["retry", "--all"]).contains("2 given-up jobs left alone"));
    assert_eq!(states().await, "failed failed ready");
    job(&["retry", "1"]);
    assert_eq!(states().await, "ready failed ready");
    job(&["retry", "--all", "--cancelled"]);
    assert_eq!(states().await, "ready ready ready");
}

#[tokio::test]
async fn a_blocked_job_can_be_given_up_but_not_started() {
    let tasks = Tasks::new(LIBRARY, "").await;
    tasks.expect("job run-now 4 --yes", 1, &["it waits for something other than time"]);
    tasks.expect("job run-now --all --yes", 0, &["nothing to run now"]);
    assert!(tasks.rows().await.ends_with("4 held"));
    tasks.expect("job give-up --all --yes", 0, &["1 job given up"]);
    assert!(tasks.rows().await.ends_with("4 cancelled"));
}

#[tokio::test]
async fn a_refused_job_is_reported_with_its_reason_and_does_not_stop_the_others() {
    let more = "insert into tasks (id, state, key, tries)
                values (5, 'failed', null, 9), (6, 'failed', 'k', 0), (7, 'todo', 'k', 0), (8, 'failed', null, 0)";
    let tasks = Tasks::new(LIBRARY, more).await;
    let one = tasks.expect("job retry 5 --yes", 1, &["job 5: left alone: it has no tries left"]);
    assert_eq!(one.lines().count(), 1, "{one}");
    tasks.expect("job retry 6 --yes", 1, &["another job holds its unique key"]);
    tasks.expect("job retry --all --dry-run", 0, &["leaves 1 job alone: it has no tries left"]);
    let parts = ["2 jobs retried", "1 left alone: it has no tries left", "job 6 skipped", "unique key"];
    tasks.expect("job retry --all --yes", 1, &parts);
    assert!(tasks.rows().await.ends_with("5 failed, 6 failed, 7 todo, 8 todo retried"));
}

#[tokio::test]
async fn a_release_that_ends_in_failure_says_so() {
    let more = "insert into tasks (id, state, tries, until)
                values (5, 'doing', 3, now()), (6, 'doing', 3, now()), (7, 'doing', 1, now())";
    let tasks = Tasks::new(LIBRARY, more).await;
    tasks.expect("job release 5 --dry-run", 0, &["this job: failed, because no tries were left"]);
    tasks.expect("job release 5 --yes", 0, &["job 5 released: failed, because no tries were left"]);
    tasks.expect(
        "job release --expired --yes",
        0,
        &["2 jobs released (1 failed, because no tries were left)"],
    );
    assert!(tasks.rows().await.ends_with("5 failed, 6 failed, 7 todo"));
}

#[tokio::test]
async fn the_preview_says_what_was_not_run_against_the_library() {
    let tasks =
        Tasks::new(LIBRARY, "insert into tasks (id, state, until) values (5, 'doing', now())").await;
    tasks.expect("job retry 1 --dry-run", 0, &["only compared with the source of Tasks"]);
    tasks.expect("job retry 2 --dry-run", 0, &["wasn't compared"]);
    let release = tasks.expect("job release 5 --dry-run", 0, &["Old versions accept a late result."]);
    assert!(!release.contains("compared"), "{release}");
}

#[tokio::test]
async fn a_list_of_ids_leaves_out_the_jobs_that_a_rule_skips() {
    let tasks = Tasks::new(LIBRARY, "insert into tasks (id, state, tries) values (5, 'failed', 9)").await;
    tasks.expect("job retry 1 5 --yes", 1, &["left alone: it has no tries left"]);
    assert_eq!(tasks.rows().await, "1 todo retried, 2 cancelled, 3 cancelled, 4 held, 5 failed");
}

#[tokio::test]
async fn a_job_that_the_library_declines_is_not_reported_as_changed() {
    let declining = "with = \"freed as (update {table} t set state = 'todo' from target g \
                     where t.id = g.id and t.id <> 6 returning t.id)\"";
    let profile = LIBRARY.replace("set = \"state = 'todo', how = 'retried'\"", declining);
    let tasks =
        Tasks::new(&profile, "insert into tasks (id, state) values (5, 'failed'), (6, 'failed')").await;
    let said =
        tasks.expect("job retry 1 5 6 --yes", 1, &["job 5 retried", "its library doesn't allow it yet"]);
    assert!(!said.contains("job 6 retried"), "{said}");
    assert!(tasks.rows().await.ends_with("5 todo, 6 failed"));
}
