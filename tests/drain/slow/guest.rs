//! A drain harms no job, leaves no trace, and keeps up.

use crate::program;
use crate::support::drain_scene::{COLUMNS, OUTBOX, Scene};
use crate::support::{DEADLINE, server, wait_until};

/// One job waits. The others are done or have failed, in whole milliseconds.
const JOBS: &str = "
    create table jobs (id serial primary key, state text not null default 'waiting', attempt int not null default 0,
      due_at timestamptz not null default now(), started_at timestamptz, errors jsonb);
    insert into jobs default values;
    insert into jobs (state, attempt, started_at) select 'done', 1, date_trunc('second', now()) from generate_series(1, 5);";
const PROFILE: &str = "table = 'jobs'\nattempt_limit = 3\nintended = 'started_at'
    states = { ready = 'waiting', running = 'running', done = 'done', failed = 'failed' }
    columns = { status = 'state', attempts = 'attempt', run_at = 'due_at', started_at = 'started_at', last_error = 'errors' }";

#[tokio::test(flavor = "multi_thread")]
async fn a_row_at_the_stated_limit_is_named_and_skipped_and_still_counts_as_ready() {
    for hold in ["hold = 'row-lock'", "hold = 'marker'\ncolumns.locked_at = 'locked_at'"] {
        let sql = format!(
            "{OUTBOX} alter table outbox add attempts int not null default 0, add locked_at timestamptz;
             insert into outbox (attempts) values (3), (2), (0), (0)"
        );
        let profile = format!("{hold}\nattempt_limit = 3\n{COLUMNS}\ncolumns.attempts = 'attempts'");
        let scene = Scene::on(server(), &sql, &profile).await;
        let said = scene.drain("[ $id != 2 ]").ends_with(3, "2 due jobs are left").await;
        for id in [1, 2] {
            assert!(said.contains(&format!("skipping 1 job ({id})")), "{said}");
        }
        assert_eq!((scene.ran().len(), scene.unsent().await.as_str()), (3, "1 2"), "{hold}");

        let file = scene.file("profile.toml");
        let status = ["status", "--json", "-d", scene.db.conninfo(), "--profile", file.to_str().unwrap()];
        let status: serde_json::Value = serde_json::from_str(&program::run(&status, &[], "").out).unwrap();
        assert_eq!(status["queues"][0]["ready"]["value"], 2);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_is_written_in_milliseconds_and_in_the_form_of_the_other_errors() {
    for (column, theirs, ours) in [
        ("jsonb", r#"[{"message": "full"}]"#, r#"[{"message": "exit status 1"}]"#),
        ("json", r#"["full"]"#, r#"["exit status 1"]"#),
        ("jsonb", r#""full""#, r#""exit status 1""#),
        ("jsonb", r#"{"message": "full"}"#, r#"{"message": "exit status 1"}"#),
        ("text", r#"["full"]"#, r#"["exit status 1"]"#),
    ] {
        let sql = format!(
            "{JOBS} alter table jobs alter errors type {column};
             insert into jobs (state, attempt, errors) values ('failed', 3, '{theirs}')"
        );
        let scene = Scene::on(server(), &sql, PROFILE).await;
        scene.drain("exit 1").ends_with(1, "one at a time").await;
        assert_eq!(scene.text("select errors::text from jobs where id = 1").await, ours);
        let rest = "select concat(extract(microseconds from started_at)::int % 1000, extract(microseconds from due_at)::int % 1000)
                    from jobs where id = 1";
        assert_eq!(scene.text(rest).await, "00");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flag_of_all_done_rows_is_a_warning() {
    for (flag, value, difference) in [
        ("boolean not null default false", "true", "leaves zapped empty"),
        ("boolean not null default true", "false", "leaves zapped set"),
        ("smallint not null default 0", "1", "leaves zapped empty"),
        ("smallint not null default 0", "-1", "leaves zapped unchanged"),
        ("int not null default 1", "2", "leaves zapped unchanged"),
        ("char(1) not null default 'N'", "'Y'", "leaves zapped unchanged"),
        ("answer default 'no'", "'yes'", "leaves zapped unchanged"),
        ("text", "'x'", "leaves zapped empty"),
    ] {
        let sql = format!(
            "{JOBS} create type answer as enum ('no', 'yes');
             alter table jobs add zapped {flag}; update jobs set zapped = {value} where state = 'done'"
        );
        let scene = Scene::on(server(), &sql, PROFILE).await;
        scene.drain("true").ends_with(0, &format!("warning: A success {difference}")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_form_of_an_empty_column_must_be_given_if_the_others_differ() {
    let sql = "create table outbox (id serial primary key, payload text, created_at text, send_at text, published_at text);
               insert into outbox (created_at, send_at) values ('2024-01-01T10:00:00.000Z', '2024-01-01 10:00:00Z')";
    let profile = format!("hold = 'row-lock'\n{COLUMNS}\ncolumns.run_at = 'send_at'");
    let scene = Scene::on(server(), sql, &profile).await;
    scene.drain("true").ends_with(1, "in which form your application writes published_at").await;
    assert!(scene.ran().is_empty());

    scene.set_profile(&format!("{profile}\nforms.published_at = 'YYYY-MM-DD hh:mm:ssZ'"));
    scene.drain("true").ends_with(0, "").await;
    assert_eq!(
        scene.text(r"select (published_at ~ '^[0-9-]{10} [0-9:]{8}Z$')::text from outbox").await,
        "true"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_without_a_channel_is_polled_and_another_table_has_no_worker_for_that() {
    let scene = Scene::with_rows(0).await;
    scene.sql("create table outbox_b (like outbox); insert into outbox_b values (1, '', now() - interval '1 h')").await;
    let _worker = scene.work(&[], "true");
    // Fallback scans would need twice the deadline for this.
    wait_until("one row after the other is sent", DEADLINE, async || {
        scene.sql("insert into outbox select where not exists (select from outbox where published_at is null)").await;
        (scene.ran().len() >= 8).then_some(())
    })
    .await;
    let verdict_of = |table: &str| {
        let ran = program::run(&["status", "--json", "-d", scene.db.conninfo(), "--table", table], &[], "");
        serde_json::from_str::<serde_json::Value>(&ran.out).unwrap()["queues"][0]["diagnosis"].clone()
    };
    assert_eq!(verdict_of("outbox")["level"], "ok");
    let other = verdict_of("outbox_b").to_string();
    assert!(other.contains("no sign of work") && !other.contains("may belong to a worker"), "{other}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_can_be_named_by_its_table_unless_two_have_that_table() {
    let scene = Scene::with_rows(2).await;
    let folder = scene.file("pgwake/profiles");
    std::fs::create_dir_all(&folder).unwrap();
    let save = |schema: &str| {
        let profile =
            format!("name = '{schema}.outbox'\nschema = '{schema}'\nhold = 'row-lock'\n{COLUMNS}");
        std::fs::write(folder.join(format!("{schema}.toml")), profile).unwrap();
    };
    let home = scene.file("");
    let work = ["work", "-d", scene.db.conninfo(), "--queue", "outbox", "--until-empty", "--", "true"];
    let drain = || program::run(&work, &[("XDG_CONFIG_HOME", home.to_str().unwrap())], "").code;
    save("public");
    save("other");
    scene.sql("create schema other; create table other.outbox (like outbox including all)").await;
    assert_eq!((drain(), scene.unsent().await.as_str()), (1, "1 2"));
    scene.sql("drop table other.outbox").await;
    assert_eq!((drain(), scene.unsent().await.as_str()), (0, ""));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_skips_a_row_at_the_limit_while_its_last_attempt_may_run() {
    let rows = "insert into jobs (id, attempt, due_at) values (11, 3, now() - interval '1 min'), (12, 3, now() + interval '1 h')";
    let scene = Scene::on(server(), &format!("{JOBS} {rows}"), PROFILE).await;
    let file = scene.file("profile.toml");
    for jobs in ["12", "--all"] {
        let retry =
            ["job", "retry", jobs, "--yes", "-d", scene.db.conninfo(), "--profile", file.to_str().unwrap()];
        let ran = program::run(&retry, &[], "");
        assert!(ran.err.contains("its last attempt may still be running"), "{ran:?}");
    }
    assert_eq!(
        scene.text("select string_agg(attempt::text, ' ' order by id) from jobs where id > 10").await,
        "2 3"
    );
}
