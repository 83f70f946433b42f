//! pgwake writes no word, zone or limit that it has only assumed, and its worker suits a table that isn't its own.

use std::process::Stdio;

use crate::program;
use crate::support::own_table::{Own, counts};
use crate::support::{DEADLINE, wait_until};

const TASKS: &str = "
create table tasks (id serial primary key, payload jsonb, status text not null, attempts int not null default 0, last_error text,
  run_at timestamptz not null default now(), locked_by text, locked_until timestamptz);
insert into tasks (status, attempts) select 'done', 1 from generate_series(1, 20);
insert into tasks (id, status, attempts, locked_by, locked_until) values (100, 'running', 1, 'app', now() + interval '1 h');";
const ROWS: &str = "select string_agg(t::text, ' ' order by id) from tasks t";

async fn assert_refused(own: &Own, args: &[&str], setting: &str) {
    let before = own.text(ROWS).await;
    let ran = own.run(args);
    assert!(ran.code == 1 && ran.err.contains(setting), "{args:?}: {ran:?}");
    assert_eq!(own.text(ROWS).await, before);
}

#[tokio::test]
async fn a_word_is_written_once_a_row_or_a_person_has_given_it() {
    let own = Own::new(TASKS).await;
    let profile = own.suggested();
    let release = ["job", "release", "100", "--live", "--yes", "--profile", &profile];
    assert_refused(&own, &release, "set ready under [states]").await;
    let ran = own.drain(&profile, "true").0;
    assert!(ran.code == 1 && ran.err.contains("set ready under [states]"), "{ran:?}");

    let text = std::fs::read_to_string(&profile).unwrap();
    own.profile(&text.replace("ready = \"pending\"", "ready = \"new\""));
    own.ok(&release);
    assert_eq!(own.text("select status from tasks where id = 100").await, "new");

    own.execute("insert into tasks (status) values ('pending')").await;
    own.profile(&text);
    own.execute("update tasks set status = 'running' where id = 100").await;
    own.ok(&release);
}

#[tokio::test]
async fn a_failure_stops_the_worker_until_its_word_and_its_limit_are_known() {
    let own = Own::new(&format!("{TASKS} insert into tasks (id, status) values (101, 'ready')")).await;
    let profile = own.suggested();
    assert_refused(
        &own,
        &["job", "give-up", "101", "--yes", "--profile", &profile],
        "set failed under [states]",
    )
    .await;
    let (ran, runs) = own.drain(&profile, "echo run >>$0; false");
    assert!(
        ran.code == 1 && ran.err.contains("attempt_limit") && ran.err.contains("set failed"),
        "{ran:?}"
    );
    assert_eq!(runs, "run\n");
    assert_eq!(own.text("select status || attempts from tasks where id = 101").await, "ready1");
}

#[tokio::test]
async fn where_no_job_had_two_tries_a_job_gets_one() {
    let rows = "insert into tasks (status, attempts, last_error) select 'error', 1, 'no' from generate_series(1, 4);
                insert into tasks (id, status) values (101, 'ready')";
    let own = Own::new(&format!("{TASKS} {rows}")).await;
    let ran = own.drain(&own.suggested(), "false").0;
    assert_eq!(own.text("select status || attempts from tasks where id = 101").await, "error1", "{ran:?}");
}

#[tokio::test]
async fn a_job_fails_at_the_default_attempt_unless_the_profile_has_fencing() {
    let rest = "columns = { id = 'id', status = 'status', run_at = 'run_at', attempts = 'attempts', locked_by = 'locked_by', \
                            locked_until = 'locked_until' }
                states = { ready = 'ready', running = 'running', done = 'done', failed = 'failed' }";
    for (fencing, warning, failed) in
        [("", "only pgwake's default", "102"), ("fencing = 'holder-attempts'", "tried for ever", "none")]
    {
        let rows = "insert into tasks (id, status, attempts) values (101, 'ready', 3), (102, 'ready', 4)";
        let own = Own::new(&format!("{TASKS} {rows}")).await;
        let ran = own.drain(&own.profile(&format!("table = 'tasks'\n{fencing}\n{rest}")), "false").0;
        assert!(ran.err.contains(warning), "{ran:?}");
        let ends = "select coalesce(max(id)::text, 'none') from tasks where id > 100 and status = 'failed' and attempts = 5";
        assert_eq!(own.text(ends).await, failed, "{fencing}");
    }
}

/// An application has written local times, the last ones `ago`. Its lease lasts for another hour.
async fn in_local_time(zone: &str, ago: &str) -> Own {
    let sql = format!(
        "set timezone = '{zone}';
         create table tasks (id serial primary key, payload text, attempts int not null default 0, lease_token text, locked_until timestamp,
           status text not null check (status in ('PENDING', 'PROCESSING', 'SENT', 'FAILED')), next_attempt_at timestamp,
           created_at timestamp not null);
         insert into tasks (status, lease_token, locked_until, created_at)
         values ('PROCESSING', 'app', now() + interval '1 h', now() - interval '{ago}')"
    );
    Own::in_zone("UTC", &sql).await
}

#[tokio::test]
async fn an_idle_table_needs_its_zone_from_a_person() {
    let own = in_local_time("Etc/GMT+5", "25 min").await;
    let profile = own.suggested();
    assert_refused(&own, &["job", "release", "--expired", "--yes", "--profile", &profile], "set zone")
        .await;
    assert!(own.drain(&profile, "true").0.err.contains("set zone"));
    own.profile(&format!("zone = 'Etc/GMT+5'\n{}", std::fs::read_to_string(&profile).unwrap()));
    assert_eq!(own.drain(&profile, "true").0.code, 0);
    assert_eq!(own.text("select lease_token from tasks").await, "app");
}

#[tokio::test]
async fn a_time_that_the_server_writes_says_nothing_about_a_lease_that_precedes_it() {
    let own = in_local_time("Etc/GMT+5", "0 s").await;
    own.execute("update tasks set created_at = now()").await;
    assert_refused(
        &own,
        &["job", "release", "--expired", "--yes", "--profile", &own.suggested()],
        "set zone",
    )
    .await;
}

#[tokio::test]
async fn an_older_profile_frees_no_lease_that_is_live_in_the_zone_of_the_newest_row() {
    let own = in_local_time("Etc/GMT+5", "0 s").await;
    let text = own.ok(&["profile", "suggest", "tasks"]);
    let profile = own.profile(text.split_once("[assumed]").unwrap().0);
    own.run(&["job", "release", "--expired", "--yes", "--profile", &profile]);
    assert!(own.drain(&profile, "true").0.err.contains("Etc/GMT+5"));
    assert_eq!(own.text("select lease_token from tasks").await, "app");
}

#[tokio::test]
async fn a_given_up_job_has_what_tells_failed_jobs_from_waiting_ones() {
    let own = Own::new(
        "create table tasks (id serial primary key, payload jsonb, error text, created_at timestamptz not null default now(),
           started_at timestamptz, finished_at timestamptz, errored_at timestamptz);
         insert into tasks (started_at, finished_at) select now(), now() from generate_series(1, 9);
         insert into tasks (started_at, errored_at, error) select now(), now(), 'no' from generate_series(1, 5);
         insert into tasks select from generate_series(1, 7)",
    )
    .await;
    let text = own.ok(&["profile", "suggest", "tasks"]);
    let profile = own.profile(text.split_once("[writes.give_up]").unwrap().0);
    let give_up = ["job", "give-up", "--all", "--yes", "--profile", &profile];
    assert_refused(&own, &give_up, "started_at = \"now\" under [writes.give_up]").await;
    own.profile(&text);
    own.ok(&give_up);
    assert_eq!(own.text("select count(*) from tasks where started_at is null").await, "0");
}

#[tokio::test]
async fn retries_that_keep_their_lock_count_as_waiting() {
    let own = Own::new(
        "create table tasks (id serial primary key, payload jsonb, status text not null default 'pending', attempts int default 0,
           last_error text, locked_at timestamptz, run_at timestamptz not null default now());
         insert into tasks (status, attempts, locked_at) select 'done', 1, now() from generate_series(1, 9);
         insert into tasks (attempts, locked_at, last_error) select 1, now() - interval '1 min', 'no' from generate_series(1, 6)",
    )
    .await;
    assert_eq!(counts(&own.queue(&["--table", "tasks"])), "6 0 0 0");
}

#[tokio::test]
async fn a_table_that_only_deletes_is_mentioned_and_gets_the_statement_for_that() {
    let own =
        Own::new("create table price_queue (id serial primary key, title text, price int, assignee text)")
            .await;
    assert!(own.run(&["status"]).err.contains("price_queue"));
    own.execute("insert into price_queue select from generate_series(1, 3)").await;
    let profile = own.profile("table = 'price_queue'\nevery_row_waits = true");
    let ran = own.run(&["job", "give-up", "2", "--yes", "--profile", &profile]);
    own.execute(&ran.err[ran.err.find("delete from").unwrap()..]).await;
    assert_eq!(own.text("select string_agg(id::text, ' ' order by id) from price_queue").await, "1 3");
}

const MAILS: &str = "
create table tasks (id serial primary key, payload bytea not null default 'x', attempts int not null default 0, claimed_at timestamptz,
  status text not null default 'pending' check (status in ('pending', 'sending', 'sent', 'failed')), last_error text);
insert into tasks select from generate_series(1, 40)";

#[tokio::test]
async fn the_worker_holds_only_jobs_that_run_and_says_how_binary_payloads_come() {
    let own = Own::new(MAILS).await;
    own.execute(
        "create table most (jobs int8);
         create function note() returns trigger language plpgsql as
           $$ begin insert into most select count(*) from changed where status = 'sending'; return null; end $$;
         create trigger note after update on tasks referencing new table as changed execute function note()",
    )
    .await;
    let (ran, payloads) = own.drain(&own.suggested(), "cat >>$0; echo >>$0");
    assert!(ran.err.contains("\\x and hexadecimal digits"), "{ran:?}");
    assert_eq!(payloads.lines().collect::<Vec<_>>(), ["\\x78"; 40]);
    assert_eq!(own.text("select max(jobs) from most").await, "1", "jobs in one claim");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_worker_follows_a_changed_column_and_ends_when_one_is_gone() {
    let own = Own::new(MAILS).await;
    let args =
        ["work", "-d", own.db.conninfo(), "--profile", &own.suggested(), "--fallback", "1s", "--", "true"];
    let mut worker = tokio::process::Command::new(env!("CARGO_BIN_EXE_pgwake"))
        .args(args)
        .env("HOME", program::home())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let all_sent =
        async || (own.text("select bool_and(status = 'sent') from tasks").await == "true").then_some(());
    wait_until("the first jobs", DEADLINE, all_sent).await;
    own.execute(
        "create type state as enum ('pending', 'sending', 'sent', 'failed');
         alter table tasks drop constraint tasks_status_check, alter status drop default, alter status type state using status::state;
         insert into tasks (status) values ('pending')",
    )
    .await;
    wait_until("the job after the migration", DEADLINE, all_sent).await;
    own.execute("alter table tasks drop attempts; insert into tasks (status) values ('pending')").await;
    let status = wait_until("its end", DEADLINE, async || worker.try_wait().unwrap()).await;
    assert_eq!(status.code(), Some(1));
}
