//! Profiles on the command line: detecting, choosing, showing, checking and suggesting them.

use crate::program;
use crate::support;
use serde_json::Value;

/// River's table, reduced to the columns that its profile reads, with jobs in two queues.
const RIVER: &str = "
create type river_job_state as enum ('available', 'cancelled', 'completed', 'discarded', 'pending', 'retryable', 'running', 'scheduled');
create table river_job (
  id bigserial primary key, state river_job_state not null default 'available', attempt smallint not null default 0,
  max_attempts smallint not null default 25, attempted_at timestamptz, attempted_by text[], created_at timestamptz not null default now(),
  scheduled_at timestamptz not null default now(), finalized_at timestamptz, args jsonb not null default '{}', errors jsonb[],
  kind text not null default 'send', metadata jsonb not null default '{}', queue text not null default 'default');
insert into river_job (queue) values ('mail'), ('mail'), ('pdf');
insert into river_job (queue, state, attempt, attempted_at, attempted_by)
values ('mail', 'running', 1, now() - interval '2 hours', '{a,b}');";

async fn with(sql: &str) -> support::Db {
    let db = support::database().await;
    db.connect().await.batch_execute(sql).await.unwrap();
    db
}

fn ok(args: &[&str]) -> String {
    let ran = program::run(args, &[], "");
    assert_eq!(ran.code, 0, "{args:?}: {}{}", ran.out, ran.err);
    ran.out
}

fn json(args: &[&str]) -> Value {
    serde_json::from_str(&ok(args)).unwrap()
}

#[tokio::test]
async fn a_library_table_is_detected_in_any_schema_without_options() {
    let db = with(&format!("create schema \"Odd one\"; set search_path = \"Odd one\"; {RIVER}")).await;
    let status = json(&["status", "--json", db.conninfo()]);
    let queues = status["queues"].as_array().unwrap();
    assert_eq!(queues.len(), 1);
    assert_eq!(queues[0]["queue"], "river");
    assert_eq!((&queues[0]["ready"]["value"], &queues[0]["running"]["value"]), (&3.into(), &1.into()));
    assert_eq!(queues[0]["expired"]["value"], 1, "held for longer than an hour");
}

#[tokio::test]
async fn one_of_pgwakes_own_queues_is_chosen_by_its_name() {
    let db = support::queue::migrated().await;
    let status = json(&["status", "--json", "--queue", "outbox", db.conninfo()]);
    let names: Vec<_> = status["queues"].as_array().unwrap().iter().map(|q| &q["queue"]).collect();
    assert_eq!(names, ["outbox"]);
}

#[tokio::test]
async fn custom_queues_can_be_created_detected_filled_and_worked() {
    let db = support::database().await;
    let conninfo = db.conninfo();
    for _ in 0..2 {
        ok(&["migrate", "--queue", "billing", "--outbox", "events", conninfo]);
    }
    let client = db.connect().await;
    client.batch_execute("select pgwake.publish_events('paid', 'k')").await.unwrap();
    ok(&["enqueue", "--queue", "billing", "-d", conninfo, "invoice", "{}"]);
    let status = json(&["status", "--json", conninfo]);
    let ready =
        |q: &Value| (q["queue"].as_str().unwrap().to_owned(), q["ready"]["value"].as_i64().unwrap());
    let queues: Vec<_> = status["queues"].as_array().unwrap().iter().map(ready).collect();
    let expected = [("jobs", 0), ("outbox", 0), ("billing", 1), ("events", 1)];
    assert_eq!(queues, expected.map(|(name, n)| (name.to_owned(), n)));
    let why = ok(&["job", "invoice", "-d", conninfo]);
    assert!(why.contains("billing: job 1 of type invoice, ready"), "{why}");
    ok(&["work", "--queue", "billing", "--until-empty", conninfo, "--", "true"]);
    let left = "select array[(select count(*) from pgwake.billing where status = 'done'),
                             (select count(*) from pgwake.events where status = 'PENDING')]";
    assert_eq!(client.query_one(left, &[]).await.unwrap().get::<_, Vec<i64>>(0), [1, 1]);
    for (name, why) in [
        ("workers", "pgwake.workers is something else"),
        ("many_billing", "the name many_billing is taken"),
    ] {
        let refused = program::run(&["migrate", "--queue", name, conninfo], &[], "");
        assert!(refused.code == 1 && refused.err.contains(why), "{}", refused.err);
    }
}

#[tokio::test]
async fn a_new_queue_inherits_grants_and_is_skipped_if_unreadable() {
    let db = support::queue::migrated().await;
    let client = db.connect().await;
    let role = format!("reader_{}", db.name);
    let sql = format!(
        "create role {role} login; grant usage on schema pgwake to {role}; grant select on pgwake.jobs, pgwake.outbox to {role}"
    );
    client.batch_execute(&sql).await.unwrap();
    ok(&["migrate", "--queue", "billing", "--scratch", db.conninfo()]);
    let marked =
        client.query_one("select string_agg(relation, ' ') from pgwake.scratch", &[]).await.unwrap();
    assert!(marked.get::<_, &str>(0).contains("billing") && !marked.get::<_, &str>(0).contains("jobs"));
    let reader = db.conninfo().replace("user=postgres", &format!("user={role}"));
    let queues = || {
        let status = json(&["status", "--json", &reader]);
        status["queues"]
            .as_array()
            .unwrap()
            .iter()
            .map(|q| q["queue"].as_str().unwrap().to_owned())
            .collect::<Vec<_>>()
    };
    assert_eq!(queues(), ["jobs", "outbox", "billing"]);
    client.batch_execute(&format!("revoke select on pgwake.billing from {role}")).await.unwrap();
    assert_eq!(queues(), ["jobs", "outbox"]);
    client.batch_execute(&format!("drop owned by {role}; drop role {role}")).await.unwrap();
}

#[tokio::test]
async fn the_queue_option_picks_from_a_shared_table_and_fails_on_other_tables() {
    let db = with(RIVER).await;
    let status = json(&["status", "--json", "--queue", "pdf", db.conninfo()]);
    assert_eq!(status["queues"][0]["ready"]["value"], 1);
    assert_eq!(status["queues"][0]["running"]["value"], 0);
    let ran = program::run(&["status", "--profile", "jobs", "--queue", "pdf", db.conninfo()], &[], "");
    assert_eq!(ran.code, 2, "{}", ran.err);
    assert!(
        ran.err.contains("--queue: the table of profile jobs doesn't hold several queues"),
        "{}",
        ran.err
    );
}

#[tokio::test]
async fn release_uses_the_librarys_own_states_and_cannot_be_repeated() {
    let db = with(RIVER).await;
    let client = db.connect().await;
    let dry = ok(&["job", "release", "--dry-run", "-d", db.conninfo(), "4"]);
    assert!(
        dry.contains("the job may be marked as done while a new worker still runs it"),
        "it says what a late result does: {dry}"
    );
    ok(&["job", "release", "--live", "--yes", "-d", db.conninfo(), "4"]);
    let row = client
        .query_one("select state::text, attempt, finalized_at is null from river_job where id = 4", &[]);
    let row = row.await.unwrap();
    assert_eq!(
        (row.get::<_, String>(0), row.get::<_, i16>(1), row.get::<_, bool>(2)),
        ("retryable".into(), 1, true)
    );
    let again = program::run(&["job", "release", "--live", "--yes", "-d", db.conninfo(), "4"], &[], "");
    assert_eq!(again.code, 1, "{}{}", again.out, again.err);
}

#[tokio::test]
async fn work_and_enqueue_refuse_a_library_table() {
    let db = with(RIVER).await;
    let work = program::run(&["work", "--profile", "river", "--handler", "noop", db.conninfo()], &[], "");
    assert_eq!(work.code, 1);
    assert!(work.err.contains("only River's own workers can claim its jobs"), "{}", work.err);
    let add = program::run(&["enqueue", "--profile", "river", "-d", db.conninfo(), "send"], &[], "");
    assert_eq!(add.code, 1);
    assert!(add.err.contains("use the client of River"), "{}", add.err);
}

#[tokio::test]
async fn profile_check_prints_every_statement_and_the_unsupported_actions() {
    let db = with(RIVER).await;
    let short = ok(&["profile", "check", "-d", db.conninfo(), "river"]);
    assert!(short.contains("✔ works here") && !short.contains("select "), "{short}");
    let text = ok(&["profile", "check", "--sql", "-d", db.conninfo(), "river"]);
    assert!(text.contains("-- counts, runs for every sample"), "{text}");
    assert!(text.matches("\nselect ").count() >= 14 && !text.contains("\n-- ✖"), "{text}");
    assert!(
        text.contains("cannot    work: only the workers of the library can claim these jobs"),
        "{text}"
    );
    assert!(!text.contains("cannot    cannot"), "{text}");
}

#[tokio::test]
async fn a_suggested_profile_for_a_custom_table_works_unchanged() {
    let db = with(
        "create schema shop; create table shop.\"Mails\" (id bigserial primary key, kind text, body jsonb, \
           state text not null check (state in ('queued', 'active', 'sent', 'dead')), run_at timestamptz not null default now(), \
           attempts int not null default 0, max_attempts int not null default 5, locked_by text, locked_until timestamptz, \
           lease_token uuid, last_error text, finished_at timestamptz); \
         insert into shop.\"Mails\" (state) values ('queued'), ('queued'), ('dead')",
    )
    .await;
    let suggested = ok(&["profile", "suggest", "-d", db.conninfo(), "shop.\"Mails\""]);
    let file = program::state_dir().with_file_name("suggested.toml");
    std::fs::create_dir_all(file.parent().unwrap()).unwrap();
    std::fs::write(&file, suggested).unwrap();
    let file = file.display().to_string();
    ok(&["profile", "check", "-d", db.conninfo(), &file]);
    let status = json(&["status", "--json", "--profile", &file, db.conninfo()]);
    assert_eq!(
        (&status["queues"][0]["ready"]["value"], &status["queues"][0]["failed"]["value"]),
        (&2.into(), &1.into())
    );
    let none = program::run(&["profile", "suggest", "-d", db.conninfo(), "shop.nothing"], &[], "");
    assert_eq!(none.code, 1);
    assert!(none.err.contains("there is no table shop.nothing in this database"), "{}", none.err);
}

/// A typical application's outbox: leases have a token and an expiry time, but there's no worker column.
const OUTBOX: &str = "
    create table public.messages (id bigserial primary key, topic text, payload jsonb, status text not null default 'PENDING',
      \"createdAt\" timestamptz not null default now(), next_attempt_at timestamptz, lease_token uuid, lease_until timestamptz,
      attempts int not null default 0, max_attempts int not null default 5, last_error text, sent_at timestamptz);
    insert into messages (status, sent_at, lease_token, lease_until) values ('PENDING', null, null, null),
      ('SENT', now(), null, null), ('FAILED', null, null, null), ('PROCESSING', null, gen_random_uuid(), now() + interval '1 h')";

#[tokio::test]
async fn an_outbox_without_a_worker_column_is_watched_released_and_worked() {
    let db = with(OUTBOX).await;
    let file = program::state_dir().with_file_name("messages.toml");
    std::fs::create_dir_all(file.parent().unwrap()).unwrap();
    std::fs::write(&file, ok(&["profile", "suggest", "-d", db.conninfo(), "messages"])).unwrap();
    let file = file.display().to_string();
    ok(&["profile", "check", "-d", db.conninfo(), &file]);
    let status = json(&["status", "--json", "--profile", &file, db.conninfo()]);
    let value = |state: &str| status["queues"][0][state]["value"].as_i64();
    assert_eq!([value("ready"), value("running"), value("failed")], [Some(1); 3], "{status}");
    ok(&["job", "release", "--live", "--yes", "-d", db.conninfo(), "--profile", &file, "4"]);
    ok(&["work", db.conninfo(), "--profile", &file, "--until-empty", "--", "true"]);
    let client = db.connect().await;
    let sent = "select count(*) from messages where status = 'SENT' and sent_at is not null and lease_token is null";
    let sent: i64 = client.query_one(sent, &[]).await.unwrap().get(0);
    assert_eq!(sent, 3);
}

/// Each table is claimed as its tutorial shows: jobs without a token, messages without a worker.
#[tokio::test]
async fn the_tables_of_tutorials_are_watched_released_and_worked() {
    let db = with(support::queue::DESCRIBED).await;
    let client = db.connect().await;
    for (table, kind, claim, done) in [
        (
            "jobs",
            "job_type",
            "status = 'running', locked_by = 'w', attempts = attempts + 1",
            "status = 'done'",
        ),
        (
            "messages",
            "topic",
            "status = 'PROCESSING', lease_token = gen_random_uuid()",
            "status = 'SENT' and sent_at <= now()",
        ),
    ] {
        let file = program::state_dir().with_file_name(format!("described-{table}.toml"));
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        // The table is empty, so a person confirms the words.
        let suggested = ok(&["profile", "suggest", "-d", db.conninfo(), table]);
        std::fs::write(&file, suggested.split("[assumed]").next().unwrap()).unwrap();
        let file = file.display().to_string();
        ok(&["profile", "check", "-d", db.conninfo(), &file]);
        let fill = format!(
            "insert into {table} ({kind}) select 'mail' from generate_series(1, 5);
             update {table} set {claim}, locked_until = now() + interval '1 h' where id <= 2;
             update {table} set {claim}, locked_until = now() - interval '1 s' where id = 3"
        );
        client.batch_execute(&fill).await.unwrap();
        let status = json(&["status", "--json", "--profile", &file, db.conninfo()]);
        let value = |state: &str| status["queues"][0][state]["value"].as_i64();
        assert_eq!(
            [value("ready"), value("running"), value("expired")],
            [Some(2), Some(3), Some(1)],
            "{status}"
        );
        ok(&["job", "release", "--live", "--yes", "-d", db.conninfo(), "--profile", &file, "1"]);
        ok(&["work", db.conninfo(), "--profile", &file, "--until-empty", "--", "true"]);
        let sql = format!(
            "select string_agg(id::text, ' ' order by id) from {table} where {done} and locked_until is null"
        );
        let ended: String = client.query_one(&sql, &[]).await.unwrap().get(0);
        assert_eq!(ended, "1 3 4 5", "all but the one whose lease still runs, in {table}");
    }
}

#[tokio::test]
async fn a_file_in_the_profiles_folder_overrides_a_built_in_profile() {
    let db = with(RIVER).await;
    let folder = program::state_dir().with_file_name("folder-of-profiles");
    std::fs::create_dir_all(folder.join("profiles")).unwrap();
    let config = folder.join("config.toml").display().to_string();
    std::fs::write(&config, program::patient_config("")).unwrap();
    let own = ok(&["profile", "show", "river"])
        .replace("t.state = 'available'", "t.state = 'available' and t.queue = 'mail'");
    std::fs::write(folder.join("profiles/river.toml"), own).unwrap();
    let status = json(&["status", "--json", "--config", &config, db.conninfo()]);
    assert_eq!(status["queues"][0]["ready"]["value"], 2);
    std::fs::write(folder.join("profiles/bad.toml"), "name = \"bad\"\nlibrary = \"Bad\"\ntabel = \"x\"\n")
        .unwrap();
    let ran = program::run(&["status", "--config", &config, db.conninfo()], &[], "");
    assert_eq!(ran.code, 1);
    assert!(ran.err.contains("bad.toml") && ran.err.contains("did you mean table"), "{}", ran.err);
}

#[tokio::test]
async fn a_large_unindexed_table_is_read_by_pages_and_gets_an_index_suggested() {
    let db = with(RIVER).await;
    let client = db.connect().await;
    let fill = "insert into river_job (state, finalized_at) select 'completed', now() from generate_series(1, 100000); analyze river_job";
    client.batch_execute(fill).await.unwrap();
    let status = json(&["status", "--json", db.conninfo()]);
    let ready = &status["queues"][0]["ready"];
    assert_eq!(ready["value"], 3);
    let check = ok(&["profile", "check", "-d", db.conninfo()]);
    assert!(check.contains("it would read the whole of river_job"), "{check}");
    assert!(check.contains("▲ without an index") && check.contains("\n    add: create index"), "{check}");
    client.batch_execute("create index on river_job (state, queue, scheduled_at, id)").await.unwrap();
    let status = json(&["status", "--json", db.conninfo()]);
    assert_eq!(status["queues"][0]["ready"]["value"], 3);
    assert_eq!(status["queues"][0]["ready"]["quality"], "exact");
}

#[tokio::test]
async fn many_queues_give_a_list_to_pick_from() {
    let queue = |name: &str| {
        format!(
            "create table pgmq.q_{name} (msg_id bigint generated always as identity primary key, read_ct int not null default 0, \
               enqueued_at timestamptz not null default now(), vt timestamptz not null default now(), message jsonb); \
             create index on pgmq.q_{name} (vt);"
        )
    };
    let db = with(&format!(
        "create schema pgmq; {}{}{} insert into pgmq.q_orders (message) values ('{{}}'), ('{{}}')",
        queue("mails"),
        queue("orders"),
        queue("pdfs")
    ))
    .await;
    let mut screen = program::Screen::start(&[db.conninfo()], &[], (120, 36));
    screen.wait("the list, with what waits in each", |t| {
        t.contains("queue pgmq:mails") && t.contains("2 ready") && t.contains("queue pgmq:pdfs")
    });
    screen.press("\u{1b}[B");
    screen.press("\r");
    screen.wait("the second is shown", |t| {
        t.contains("pgmq:orders  queue 2 of 3") && !t.contains("Find a command")
    });
    screen.press("p");
    screen.wait("the list again", |t| t.contains("▶ queue pgmq:orders"));
    screen.press("\u{1b}");
    // Wait here, because Esc directly followed by `q` would be read as Alt+q.
    screen.wait("the list is closed", |t| {
        t.contains("pgmq:orders  queue 2 of 3") && !t.contains("Find a command")
    });
    screen.press("q");
    assert_eq!(screen.end().0, 0);
    let one = json(&["status", "--json", "--queue", "orders", db.conninfo()]);
    assert_eq!(one["queues"].as_array().unwrap().len(), 1);
    assert_eq!(one["queues"][0]["queue"], "pgmq:orders");
}

#[tokio::test]
async fn a_check_stops_at_a_lock_and_names_it() {
    let db = with(RIVER).await;
    ok(&["migrate", db.conninfo()]);
    let locker = db.connect().await;
    let pid = support::backend_pid(&locker).await;
    for (profile, table, mode, named) in [
        ("jobs", "pgwake.jobs", "share", "ShareLock on the table jobs"),
        ("river", "river_job", "share", "ShareLock on the table river_job"),
        ("river", "river_job", "access exclusive", "AccessExclusiveLock on the table river_job"),
    ] {
        locker.batch_execute(&format!("begin; lock {table} in {mode} mode")).await.unwrap();
        let ran = program::run(&["profile", "check", "-d", db.conninfo(), profile], &[], "");
        assert_eq!((ran.code, ran.out.as_str(), ran.err.lines().count()), (1, "", 1), "{ran:?}");
        assert!(ran.err.contains(&format!("pid {pid} ")) && ran.err.contains(named), "{ran:?}");
        locker.batch_execute("rollback").await.unwrap();
    }
}
