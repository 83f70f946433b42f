//! Writes to a library's table with a column, a state or a release that its profile doesn't know.
//! `tests/libraries` does that with real workers.

use std::sync::Arc;

use pgwake::model::{Consent, JobAction, JobMatch, Message, Operation, Which};
use pgwake::operations::Operator;
use pgwake::queue::profile::all_builtin;
use serde_json::{Value, json};

use crate::program::{self, Ran};
use crate::support::queue::{conninfo, run};
use crate::support::{Db, database};

const BOSS: &str = concat!(
    include_str!("../../../suite/schemas/pg-boss-11.sql"),
    include_str!("../../../suite/schemas/pg-boss-12.12.sql"),
    include_str!("../../../suite/schemas/pg-boss.sql"),
);

/// Gives each job of the type `report` a value in a column that the profile doesn't list.
const HOLD_REPORTS: &str = "alter table pgboss.job add held_at timestamptz; update pgboss.job set held_at = now() where name = 'report';";

/// The `report` has no retry left, so its release writes a dead letter.
const NEWER_WITH_LETTER: &str = "
    select add_running(1, 'mail'), add_running(1, 'report');
    update pgboss.job set retry_count = 2, dead_letter = 'mail' where name = 'report';
    update pgboss.queue set retry_limit = 1, retry_delay = 0, retry_backoff = false, retention_seconds = 999,
      deletion_seconds = 999, expire_seconds = 999;
    update pgboss.job set started_on = now() - interval '1 hour';
    update pgboss.version set version = 999;";

async fn boss_with(sql: &str) -> Db {
    let db = database().await;
    run(&db.connect().await, &format!("{BOSS} {sql}")).await;
    db
}

fn pgwake(db: &Db, args: &[&str]) -> Ran {
    program::run(&[args, &["-d", db.conninfo()]].concat(), &[], "")
}

async fn texts(db: &Db, select: &str) -> Vec<String> {
    db.connect().await.query(select, &[]).await.unwrap().iter().map(|row| row.get(0)).collect()
}

async fn ids(db: &Db) -> Vec<String> {
    texts(db, "select name || '/' || id from pgboss.job order by name").await
}

async fn states(db: &Db) -> Vec<String> {
    texts(db, "select name || ' ' || state from pgboss.job order by 1").await
}

#[tokio::test]
async fn a_retry_leaves_a_job_with_an_unknown_value_alone_however_it_is_chosen() {
    let db = boss_with(&format!(
        "select add_failed(1, 'mail', 'x'), add_failed(1, 'report', 'x'); {HOLD_REPORTS}"
    ))
    .await;
    let ids = ids(&db).await;
    let ways: [&[&str]; 6] = [
        &["--all", "--dry-run"],
        &[&ids[1], "--yes"],
        &[&ids[1], &ids[1], "--yes"],
        &["--type", "report", "--yes"],
        &["--type", "report", "--careful", "--yes"],
        &["--all", "--yes"],
    ];
    for way in ways {
        let ran = pgwake(&db, &[&["job", "retry"], way].concat());
        assert_eq!(ran.code, 1, "{way:?} {ran:?}");
        for part in
            ["the column held_at", r#"own_columns = ["held_at"] under [limits.pg-boss]"#, "--allow-unknown"]
        {
            assert!(ran.err.contains(part), "{way:?} {ran:?}");
        }
    }
    assert_eq!(states(&db).await, ["mail retry", "report failed"]);
    let ran = pgwake(&db, &["job", "retry", "--all", "--yes", "--allow-unknown"]);
    assert!(ran.code == 0 && ran.err.contains("held_at"), "{ran:?}");
    assert_eq!(states(&db).await, ["mail retry", "report retry"]);
}

#[tokio::test]
async fn only_a_column_that_can_be_a_state_holds_a_job_back_and_only_if_it_lacks_its_default() {
    let db = boss_with(
        r#"select add_scheduled(1, 'mail'), add_scheduled(1, 'report');
        create domain share as numeric(5, 2) default 1;
        alter table pgboss.job
          add is_held bool not null default false, add "Mode's" varchar(9) default 'usual', add tags text[] default array[]::text[],
          add options json default '{}', add share share, add note text, add place point,
          add required int not null default 0, add twice int generated always as (retry_limit * 2) stored,
          add seen_at timestamptz default current_timestamp, add token uuid default gen_random_uuid();
        update pgboss.job set required = 7;
        update pgboss.job set is_held = true, "Mode's" = 'slow', tags = '{a}', options = '[]', share = 2, note = '', place = '(1,1)'
        where name = 'report'"#,
    )
    .await;
    let ran = pgwake(&db, &["job", "run-now", "--all", "--yes"]);
    let expected = "1 job made due; a wake-up was sent; 1 job left alone: \
                    the columns Mode's, is_held, note, options, place, share, tags have values";
    assert!(ran.code == 1 && ran.err.contains(expected), "{ran:?}");
    assert_eq!(texts(&db, "select name from pgboss.job where start_after <= now()").await, ["mail"]);
}

#[tokio::test]
async fn a_release_and_a_give_up_only_name_the_column_and_an_undo_ignores_it() {
    let db = boss_with(&format!("select add_running(1, 'report'); {HOLD_REPORTS}")).await;
    let id = &ids(&db).await[0];
    let released = pgwake(&db, &["job", "release", id, "--live", "--yes"]);
    assert!(released.code == 0 && released.err.contains("held_at"), "{released:?}");
    let given_up = pgwake(&db, &["job", "give-up", "--all", "--yes"]);
    assert!(given_up.code == 0 && given_up.err.contains("held_at"), "{given_up:?}");
    let undone = program::undo(&given_up.err);
    assert!(undone.code == 0 && !undone.err.contains("held_at"), "{undone:?}");
    assert_eq!(states(&db).await, ["report retry"]);
}

#[tokio::test]
async fn a_profile_like_a_built_in_one_judges_columns_and_the_printed_setting_ends_that() {
    let db = boss_with(&format!("select add_failed(1, 'report', 'x'); {HOLD_REPORTS}")).await;
    let folder = program::home().join("own-columns");
    std::fs::create_dir_all(folder.join("profiles")).unwrap();
    std::fs::write(folder.join("profiles/mine.toml"), "name = 'mine'\nlike = 'pg-boss'").unwrap();
    let config = folder.join("config.toml");
    let retry = |settings: &str| {
        std::fs::write(&config, settings).unwrap();
        pgwake(
            &db,
            &["job", "retry", "--all", "--yes", "--profile", "mine", "--config", config.to_str().unwrap()],
        )
    };
    let refused = retry("[limits.mine]\nown_columns = ['shop']");
    assert!(
        refused.err.contains(r#"own_columns = ["shop", "held_at"] under [limits.mine]"#),
        "{refused:?}"
    );
    let ran = retry("[limits.mine]\nown_columns = ['shop', 'held_at']");
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
}

#[tokio::test]
async fn the_answer_in_the_dashboard_is_remembered() {
    let db = boss_with(&format!("select add_failed(2, 'report', 'x'); {HOLD_REPORTS}")).await;
    let audit = program::home().join("answered/releases.log");
    let jobs = async |own_columns: Vec<String>| {
        let sink = Arc::new(|_: Message| ());
        let mut operator = Operator::new(
            conninfo(db.conninfo()),
            all_builtin(),
            None,
            "a test".into(),
            Some(audit.clone()),
            sink,
        );
        let (which, consent) =
            (Which::All(JobMatch::default()), Consent { own_columns, ..Consent::default() });
        let retry = Operation::Jobs {
            queue: "pg-boss".into(),
            action: JobAction::Retry,
            which,
            consent,
            delay: Default::default(),
        };
        operator.preview(&retry).await.unwrap().jobs.len()
    };
    assert_eq!(jobs(Vec::new()).await, 0);
    assert_eq!(jobs(vec!["held_at".into()]).await, 2);
    assert_eq!(jobs(Vec::new()).await, 2);
}

#[tokio::test]
async fn a_newer_release_gets_updates_but_no_new_row_and_changes_no_level() {
    let db = boss_with(NEWER_WITH_LETTER).await;
    let checkup: Value = serde_json::from_str(&pgwake(&db, &["doctor", "--json"]).out).unwrap();
    let lists = checkup.as_object().unwrap().values().filter_map(Value::as_array);
    let checks: Vec<&Value> = lists.flatten().filter(|check| check["check"] == "library release").collect();
    assert!(matches!(checks[..], [check] if check.to_string().contains("\"pass\"")), "{checkup}");

    let ran = pgwake(&db, &["job", "release", "--expired", "--yes"]);
    assert!(ran.code == 1 && ran.err.contains("1 job left alone: this would add a row"), "{ran:?}");
    assert!(ran.err.contains("This release of pg-boss is newer"), "{ran:?}");
    assert_eq!(states(&db).await, ["mail retry", "report active"]);
    let ran = pgwake(&db, &["job", "release", "--expired", "--yes", "--allow-unknown"]);
    assert_eq!(ran.code, 0, "{ran:?}");
    assert_eq!(states(&db).await, ["mail created", "mail retry", "report failed"]);

    run(&db.connect().await, "delete from pgboss.job").await;
    let ran = pgwake(&db, &["status", "--json"]);
    let queue = &serde_json::from_str::<Value>(&ran.out).unwrap()["queues"][0];
    assert_eq!(
        queue["library_release"],
        json!({"schema_version": "999", "newest_known": "50", "is_newer": true})
    );
    assert_eq!((&queue["diagnosis"]["level"], ran.err.as_str()), (&json!("ok"), ""));
}

#[tokio::test]
async fn a_role_that_cannot_read_the_version_is_warned_and_doctor_prints_the_grant() {
    let role = format!("releaser_{}", fastrand::u32(..));
    let grants = format!(
        "create role {role} login; grant usage on schema pgboss to {role}; grant select on pgboss.queue to {role};
         grant select, insert, update (state, completed_on, start_after, keep_until, heartbeat_on, output) on pgboss.job to {role}"
    );
    let db = boss_with(&format!("{NEWER_WITH_LETTER} {grants}")).await;
    let conninfo = format!("{} user={role}", db.conninfo());
    let as_role = |args: &[&str]| program::run(&[args, &["-d", &conninfo]].concat(), &[], "");
    let ran = as_role(&["job", "release", "--expired", "--dry-run"]);
    assert!(ran.code == 0 && ran.out.contains("adds a row for 1 job, and pgwake can't read"), "{ran:?}");
    let checkup = as_role(&["doctor"]).out.replace('"', "");
    assert!(checkup.contains("pgboss.version"), "{checkup}");
    run(&db.connect().await, &format!("grant select (version) on pgboss.version to {role}")).await;
    assert_eq!(as_role(&["job", "release", "--expired", "--dry-run"]).code, 1);
}

#[tokio::test]
async fn rows_in_a_new_state_are_counted_and_those_in_a_known_one_that_no_figure_has_are_not() {
    let db = database().await;
    let session = db.connect().await;
    run(
        &session,
        "create table procrastinate_jobs (id bigint primary key, queue_name text, task_name text, lock text, queueing_lock text,
           args jsonb, status text, scheduled_at timestamptz, attempts int, abort_requested bool, worker_id bigint);
         create table procrastinate_events (id serial, job_id bigint, type text, at timestamptz);
         create table procrastinate_workers (id bigint primary key, last_heartbeat timestamptz);
         insert into procrastinate_jobs (id, queue_name, task_name, status) values (1, 'mail', 'send', 'aborting')",
    )
    .await;
    let queue = || {
        serde_json::from_str::<Value>(&pgwake(&db, &["status", "--json"]).out).unwrap()["queues"][0].clone()
    };
    assert_eq!(queue()["other_states"]["value"], json!({}));
    run(&session, "insert into procrastinate_jobs (id, queue_name, task_name, status) values (2, 'mail', 'send', 'parked')").await;
    let queue = queue();
    assert_eq!(queue["other_states"]["value"], json!({"parked": 1}));
    assert_eq!(queue["diagnosis"]["level"], "unknown");
}
