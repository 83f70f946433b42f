//! Older releases of libraries, releases that aren't supported, and profiles that are `like` a built-in one.
//! `tests/libraries` runs the real releases.

use pgwake::model::{JobAction, JobState};
use pgwake::queue::profile::Profile;
use serde_json::Value;

use crate::program::{self, Ran};
use crate::support::queue::run;
use crate::support::{Db, database};

const BOSS_10: &str = "expire_in interval";
const BOSS_11: &str = "expire_seconds int";
const BOSS_12_12: &str = "expire_seconds int, heartbeat_on timestamptz, heartbeat_seconds int";
const BOSS_12_19: &str =
    "expire_seconds int, heartbeat_on timestamptz, heartbeat_seconds int, blocked bool default false";

/// A schema of pg-boss 10 or later, with one scheduled and one failed job. `status` would watch a ready one for seconds.
fn boss(schema: &str, columns: &str, version: u32) -> String {
    format!(
        "create schema {schema};
         create table {schema}.version as select {version} as version;
         create type {schema}.job_state as enum ('created', 'retry', 'active', 'completed', 'cancelled', 'failed');
         create table {schema}.job (
           name text default 'mail', id uuid default gen_random_uuid(), state {schema}.job_state, data jsonb,
           output jsonb, retry_count int default 0, retry_limit int default 0, singleton_key text, policy text,
           created_on timestamptz, start_after timestamptz default now() + '1 day', started_on timestamptz,
           completed_on timestamptz, keep_until timestamptz, {columns});
         insert into {schema}.job (state) values ('created'), ('failed');"
    )
}

/// Procrastinate 2, with a job that has been running for ten minutes.
const PROCRASTINATE_2: &str = "
create table procrastinate_jobs (id bigint primary key, queue_name text, task_name text, lock text,
  queueing_lock text, args jsonb, status text, scheduled_at timestamptz, attempts int default 0);
create table procrastinate_events (id serial, job_id bigint, type text, at timestamptz);
insert into procrastinate_jobs (id, queue_name, task_name, status) values (1, 'mail', 'send', 'doing');
insert into procrastinate_events (job_id, type, at) values (1, 'started', now() - interval '10 minutes');";

async fn database_with(sql: &str) -> Db {
    let db = database().await;
    run(&db.connect().await, sql).await;
    db
}

fn pgwake(db: &Db, args: &[&str]) -> Ran {
    program::run(&[args, &["-d", db.conninfo()]].concat(), &[], "")
}

/// The queues of `status`, which must print no warning.
fn queues(db: &Db, args: &[&str]) -> Vec<Value> {
    let ran = pgwake(db, &[&["status", "--json"], args].concat());
    assert_eq!((ran.code, ran.err.as_str()), (0, ""), "{args:?}");
    serde_json::from_str::<Value>(&ran.out).unwrap()["queues"].as_array().unwrap().clone()
}

fn names(db: &Db, args: &[&str]) -> Vec<String> {
    queues(db, args).iter().map(|queue| queue["queue"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn an_older_release_is_shown_and_chosen_by_the_name_of_its_library() {
    for (profile, columns, version) in
        [("pg-boss-10", BOSS_10, 24), ("pg-boss-11", BOSS_11, 26), ("pg-boss-12.12", BOSS_12_12, 30)]
    {
        let db = database_with(&boss("pgboss", columns, version)).await;
        for args in [&[][..], &["--profile", "pg-boss"], &["--profile", profile], &["--queue", "pg-boss"]] {
            assert_eq!(names(&db, args), ["pg-boss"], "{profile} {args:?}");
        }
    }
}

#[tokio::test]
async fn the_name_of_a_library_reaches_no_older_release_beside_the_current_one() {
    let db = database_with(&(boss("shop", BOSS_12_19, 48) + &boss("legacy", BOSS_11, 26))).await;
    assert_eq!(names(&db, &["--profile", "pg-boss"]), ["pg-boss"]);
    assert_eq!(
        names(&db, &["--profile", "pg-boss", "--profile", "pg-boss-11"]),
        ["pg-boss", "pg-boss:legacy"]
    );

    let retried = pgwake(&db, &["job", "retry", "--all", "--yes", "--profile", "pg-boss"]);
    assert_eq!(retried.code, 0, "{retried:?}");
    let failed = |profile| queues(&db, &["--profile", profile])[0]["failed"]["value"].clone();
    assert_eq!([failed("pg-boss"), failed("pg-boss-11")], [0, 1]);
}

#[tokio::test]
async fn the_limits_of_a_library_apply_to_its_older_releases() {
    let db = database_with(PROCRASTINATE_2).await;
    let config = program::home().join("older-limits.toml");
    std::fs::create_dir_all(program::home()).unwrap();
    std::fs::write(&config, "[limits.procrastinate]\nrescue_after = '5m'\n").unwrap();
    let expired = |args: &[&str]| queues(&db, args)[0]["expired"]["value"].clone();
    assert_eq!(expired(&[]), 0);
    assert_eq!(expired(&["--config", config.to_str().unwrap()]), 1);
    assert_eq!(expired(&["--config", config.to_str().unwrap(), "--profile", "procrastinate"]), 1);
}

#[tokio::test]
async fn a_release_that_no_profile_fits_is_named_with_the_supported_range() {
    let boss_3 = "create schema pgboss; create table pgboss.version as select '9'::text as version;
        create table pgboss.job (id uuid, name text, retrylimit int, startafter timestamptz, singletonkey text)";
    let graphile_0_13 = "create schema graphile_worker;
        create table graphile_worker.migrations as select generate_series(1, 10) as id;
        create table graphile_worker.jobs (id bigint, task_identifier text)";
    let renamed = boss("pgboss", BOSS_12_19, 60) + "alter table pgboss.job rename start_after to due";
    let unnumbered = boss("boss", "expires timestamptz", 1) + "drop table boss.version";
    for (sql, problem, range) in [
        (boss_3, "pgboss.job (schema version 9) is too old", "pg-boss 9 to 12.45"),
        (
            graphile_0_13,
            "graphile_worker.jobs (schema version 10) is too old",
            "Graphile Worker 0.15 to 0.18",
        ),
        (renamed.as_str(), "pgboss.job (schema version 60) is too new", "pg-boss 9 to 12.45"),
        (unnumbered.as_str(), "boss.job is too old, too new or altered", "pg-boss 9 to 12.45"),
    ] {
        let db = database_with(sql).await;
        for args in [&["status"][..], &["job", "retry", "--all", "--yes"]] {
            let ran = pgwake(&db, args);
            assert!(ran.code == 1 && ran.err.contains(problem) && ran.err.contains(range), "{ran:?}");
        }
        let checkup = pgwake(&db, &["doctor", "--json"]);
        assert!(checkup.out.contains(problem), "{checkup:?}");
    }
}

#[tokio::test]
async fn an_unsupported_release_that_fits_a_profile_is_shown_with_a_warning() {
    let with_function = |signature: &str| {
        format!("{PROCRASTINATE_2} create function {signature} returns void language sql as ''")
    };
    for (sql, name, problem) in [
        (with_function("procrastinate_retry_job(integer, timestamptz)"), "procrastinate", "is too old"),
        (with_function("procrastinate_fetch_job_v3()"), "procrastinate", "is too new"),
    ] {
        let ran = pgwake(&database_with(&sql).await, &["status"]);
        assert!(ran.code == 0 && ran.out.contains(name), "{ran:?}");
        assert_eq!(ran.err.matches(problem).count(), 1, "{ran:?}");
    }
}

#[tokio::test]
async fn a_table_that_only_has_the_name_of_a_library_table_is_no_release() {
    let own = "create table job (id int, name text, state text); create table version (version int);
        create table jobs (id int, task_identifier text); create table migrations (id int);";
    let db = database_with(&(boss("pgboss", BOSS_12_19, 50) + own)).await;
    assert_eq!(names(&db, &[]), ["pg-boss"]);
}

#[test]
fn a_profile_takes_from_a_built_in_one_what_it_neither_sets_nor_removes() {
    let text = "name = 'mine'\nlike = 'pg-boss'\nwithout = ['pauses', 'states.blocked']\n\
                [job]\nkind = 't.data'\n[give_up]\nset = 'state = 1'";
    let mine = Profile::parse(text, "mine.toml").unwrap();
    assert_eq!((mine.name.as_str(), mine.table.as_str()), ("mine", "job"));
    let builtin = Profile::find("pg-boss").unwrap();
    let (mine, builtin) = (mine.library().unwrap(), builtin.library().unwrap());
    assert_eq!((mine.job.kind.as_deref(), &mine.job.id), (Some("t.data"), &builtin.job.id));
    assert_eq!(mine.sources(JobState::Ready), builtin.sources(JobState::Ready));
    assert!(mine.pauses.is_none() && mine.sources(JobState::Blocked).is_empty());
    assert_eq!(mine.action(JobAction::Retry), builtin.action(JobAction::Retry));
    assert_eq!(mine.action(JobAction::GiveUp).compared, None, "nobody compared this statement");
}

#[test]
fn a_mistake_in_a_profile_that_is_like_another_is_reported_in_one_line() {
    for (text, expected) in [
        ("like = 'pgboss'", "did you mean pg-boss?"),
        ("like = 3", "like: must be the name"),
        ("like = 'jobs'", "like: must name the profile of a library"),
        ("like = 'pg-boss'\nwithout = ['states.asleep']", "has no states.asleep"),
        ("like = 'pg-boss'\nwithout = 'pauses'", "without: must be a list"),
        ("like = 'pg-boss'\nwithout = ['states']", "missing field `states`"),
        ("library = 'mine'\nwithout = []", "without: needs like"),
        ("like = 'pg-boss'\n[job]\nknd = 't.name'", "line 3: unknown field `knd`"),
    ] {
        let error = Profile::parse(text, "mine.toml").unwrap_err().to_string();
        assert!(error.contains(expected) && !error.contains('\n'), "{error}");
    }
}

/// PgQueuer's table with a scheduled job. Before 1.0, its type has no status `failed`.
fn early_pgqueuer(more_columns: &str) -> String {
    format!(
        "create type pgqueuer_status as enum ('queued', 'picked', 'successful', 'exception', 'canceled', 'deleted');
         create table pgqueuer (id serial primary key, priority int, queue_manager_id uuid,
           created timestamptz default now(), updated timestamptz default now(), heartbeat timestamptz default now(),
           execute_after timestamptz, status pgqueuer_status, entrypoint text, payload bytea {more_columns});
         insert into pgqueuer (status, entrypoint, execute_after) values ('queued', 'mail', now() + '1 hour');"
    )
}

#[tokio::test]
async fn pgqueuer_before_1_0_is_guessed_and_is_never_left_out_of_a_check() {
    for more_columns in ["", ", dedupe_key text"] {
        let db = database_with(&early_pgqueuer(more_columns)).await;
        assert_eq!(pgwake(&db, &["migrate"]).code, 0);
        for args in [&["check"][..], &["check", "--profile", "pgqueuer"]] {
            let ran = pgwake(&db, args);
            assert!(ran.code == 3 && ran.out.contains("PgQueuer 1.0 to 2.5"), "{ran:?}");
        }
        let ran = pgwake(&db, &["check", "--table", "pgqueuer"]);
        assert_eq!(ran.code, 0, "{ran:?}");
    }
}

#[tokio::test]
async fn a_librarys_table_that_the_server_wont_read_is_unknown_and_names_the_releases() {
    let db = database_with(&early_pgqueuer(", dedupe_key text, attempts int")).await;
    for args in [&["check"][..], &["check", "--profile", "pgqueuer"]] {
        let ran = pgwake(&db, args);
        assert!(ran.code == 3 && ran.out.contains("PgQueuer 1.0 to 2.5"), "{ran:?}");
    }
}

#[tokio::test]
async fn a_stored_profile_for_pgqueuer_before_1_0_needs_no_attempts() {
    let db = database_with(&early_pgqueuer(", dedupe_key text")).await;
    let text = "name = 'old'\nlike = 'pgqueuer'\n\
        without = ['job.attempts', 'job.has_failed', 'job.error', 'job.lost_runs']\nstates.failed = 'false'";
    let profiles = [Profile::parse(text, "old.toml").unwrap()];
    let session = crate::support::queue::session(&db).await;
    assert_eq!(pgwake::queue::open_all(&session, &profiles).await.unwrap().len(), 1);
}
