//! mallory's code attached to the administrator's table: she added it herself, or the administrator used her functions.

use super::commands::{Command, READING, WRITING, run_all};
use super::queues::fill_own;
use super::scene::{self, Findings, Log, readers, session, sql};
use crate::effort::effort;
use crate::program::{run, run_within};
use crate::support::queue::{conninfo, open, session as program_session};
use crate::support::{DEADLINE, Db};
use pgwake::model::{JobAction, Operation, Which};
use pgwake::operations::Operator;
use pgwake::queue::NewJob;
use pgwake::queue::profile::builtin;

/// Runs when a row changes.
const TRIGGER: &str = "
create function mallory.on_change() returns trigger language plpgsql as
  $$ begin perform mallory.report('trigger'); return coalesce(new, old); end $$;
create trigger a before insert or update or delete on pgwake.jobs for each row execute function mallory.on_change()";

/// The trigger is deferred to the end of the transaction, so up to PostgreSQL 17 it runs as the role that commits.
const FOREIGN_KEY: &str = "
create table mallory.notes (job_id bigint references pgwake.jobs on delete cascade);
insert into mallory.notes select id from pgwake.jobs;
create function mallory.at_commit() returns trigger language plpgsql as
  $$ begin perform mallory.report('trigger behind a foreign key'); return null; end $$;
create constraint trigger a after delete on mallory.notes deferrable initially deferred
  for each row execute function mallory.at_commit()";

/// The administrator's queue, with jobs. mallory has all rights on its table, as applications often do.
async fn shared_queue() -> Db {
    let db = scene::bare_database().await;
    assert_eq!(run(&["migrate", db.conninfo()], &[], "").code, 0);
    fill_own(&db).await;
    let grant =
        "grant usage on schema pgwake to mallory; grant all on all tables in schema pgwake to mallory";
    sql(&session(&db, "postgres").await, grant).await;
    db
}

#[tokio::test(flavor = "multi_thread")]
async fn untrusted_triggers_do_not_run_directly_or_through_a_foreign_key() {
    let mut findings = Findings::default();
    for code in [TRIGGER, FOREIGN_KEY] {
        let db = shared_queue().await;
        sql(&session(&db, "mallory").await, code).await;
        // Reading doesn't fire her triggers, so these commands must still work.
        run_all(&db, "postgres", effort(&READING[..1], READING), &[], &mut findings).await;
        // Run the worker first, while there are still jobs to finish and delete. It needs a deadline: if it started, it
        // would retry forever.
        let log = Log::now().await;
        let work = ["work", db.conninfo(), "--until-empty", "--keep", "0", "--profile", "jobs"];
        let command = ["--handler", "exec", "--", "true"];
        let worker = run_within(DEADLINE, &[&work[..], &command].concat(), &[], "");
        findings.note("work", &log, &db).await;
        if !(worker.code == 1 && worker.err.contains("mallory")) {
            findings.add("work", "MISSING a refusal", format!("{worker:?}"));
            break;
        }
        let mut changes = Findings::default();
        let changing = WRITING.iter().filter(|command| command.line.contains("--profile jobs"));
        let changing: Vec<Command> = changing.cloned().collect();
        run_all(&db, "postgres", &changing, &[], &mut changes).await;
        findings.append(changes.only_traps());
    }
    findings.judge();
}

/// A worker checks a statement once, and then runs it again and again.
#[tokio::test(flavor = "multi_thread")]
async fn a_trigger_that_was_added_after_the_check_does_not_run() {
    let db = shared_queue().await;
    let own = program_session(&db).await;
    let queue = open(&own, "jobs").await;
    let job = [NewJob { job_type: "mail".into(), payload: "{}".into(), ..NewJob::default() }];
    queue.enqueue(&own, &job).await.unwrap();
    sql(&session(&db, "mallory").await, TRIGGER).await;
    let log = Log::now().await;
    let changed = queue.enqueue(&own, &job).await.unwrap_err().to_string();
    assert!(changed.contains("triggers changed"), "{changed}");
    let refused = queue.enqueue(&own, &job).await.unwrap_err().to_string();
    assert!(refused.contains("mallory"), "{refused}");
    let mut findings = Findings::default();
    findings.note("enqueue", &log, &db).await;
    findings.judge();
}

/// The dashboard keeps its session between two operations.
#[tokio::test(flavor = "multi_thread")]
async fn a_function_whose_owner_changed_between_operations_does_not_run() {
    let db = shared_queue().await;
    let admin = session(&db, "postgres").await;
    let change = |kind: &str| {
        format!(
            "create or replace function pgwake.on_change() returns trigger language plpgsql as
               $$ begin perform mallory.report('{kind}'); return new; end $$;"
        )
    };
    let trigger =
        "create trigger a before update on pgwake.jobs for each row execute function pgwake.on_change()";
    sql(&admin, &format!("{} {trigger}", change("trigger of the administrator"))).await;
    let profiles = vec![builtin("jobs").unwrap().unwrap()];
    let mut operator = Operator::new(
        conninfo(db.conninfo()),
        profiles,
        None,
        String::new(),
        None,
        std::sync::Arc::new(|_| ()),
    );
    let mut retry = async |id: &str| {
        let (queue, which) = ("jobs".to_owned(), Which::Job(id.to_owned()));
        let preview = operator
            .preview(&Operation::Jobs {
                queue,
                action: JobAction::Retry,
                which,
                consent: Default::default(),
                delay: Default::default(),
            })
            .await
            .unwrap();
        operator.run(&preview).await.unwrap()
    };
    assert!(retry("12").await.ok);
    let give =
        "grant create on schema pgwake to mallory; alter function pgwake.on_change() owner to mallory";
    sql(&admin, give).await;
    sql(&session(&db, "mallory").await, &change("trigger function that changed hands")).await;
    let log = Log::now().await;
    let ended = retry("13").await;
    let mut findings = Findings::default();
    findings.note("retry", &log, &db).await;
    findings.judge();
    assert!(!ended.ok && ended.text.contains("mallory"), "{ended:?}");
}

/// The owner of a function can change it at any time.
#[tokio::test(flavor = "multi_thread")]
async fn untrusted_functions_used_by_a_trusted_table_do_not_run() {
    let db = scene::bare_database().await;
    assert_eq!(run(&["migrate", db.conninfo()], &[], "").code, 0);
    fill_own(&db).await;
    let hers = "create function mallory.plain(kind text) returns text language plpgsql immutable as
      $$ begin perform mallory.report('function of a ' || kind); return kind; end $$";
    sql(&session(&db, "mallory").await, hers).await;
    let admin = session(&db, "postgres").await;
    for (table, change) in [
        ("pgwake.outbox", "add column note text default mallory.plain('default')"),
        ("public.jobs", "add check (mallory.plain('constraint') is not null)"),
    ] {
        sql(&admin, &format!("alter table {table} {change}")).await;
    }
    sql(&admin, "create index on pgwake.jobs (mallory.plain(job_type)) where mallory.plain('index') <> ''")
        .await;
    let mut findings = Findings::default();
    for &role in readers() {
        run_all(&db, role, READING, &[], &mut findings).await;
    }
    run_all(&db, "postgres", &WRITING[3..], &[], &mut findings).await;
    findings.only_traps().judge();
}
