//! Profiles for tables with unusual names and column types, and the one-line errors for anything that's missing.

use crate::support;
use crate::support::notifications::Ears;
use crate::support::queue::{
    LONG, OVER, PLAIN, act, ask, claim, claim_one, conninfo, fill, ids, key, lease_of, open_profile,
    release_expired, run, shown,
};
use crate::support::queue::{changed_profile, column_sql};
use crate::support::{Db, database};
use pgwake::model::JobAction;
use pgwake::postgres::Session;
use pgwake::queue::profile::{Profile, builtin};
use pgwake::queue::{ClaimRequest, Failure, Giveback, JobFilter, Mark, NewJob, NextDue, Queue, QueueError};

/// A table whose names contain dots, spaces and double quotes. Its states are an enum.
const ODD_TABLE: &str = r#"
create schema "Ma.in ""S""";
create type "Ma.in ""S"""."St ate" as enum ('To Do', 'It''s "on"', 'Done\ok', 'GivenUp');
create type "Ma.in ""S"""."Ki nd" as enum ('it''s', 'x', 'mail');
create table "Ma.in ""S"""."Job ""Q"".list" (
  "The.Id" {id},
  "St ""a"" te" "Ma.in ""S"""."St ate" not null default 'To Do',
  "run At" timestamptz not null default now(),
  "Created" timestamptz not null default now(),
  "type" "Ma.in ""S"""."Ki nd",
  "select" json,
  "At.tempts" smallint not null default 0,
  "max" smallint not null default 3,
  "Locked ""By""" varchar(100), "Locked.Until" timestamptz, "to ken" {token}, "Error" varchar(2000), "End" timestamptz)
"#;

const ODD_PROFILE: &str = r#"
name = "odd"
schema = 'Ma.in "S"'
table = 'Job "Q".list'
channel = 'Wake "Q".it''s'
fencing = "token"
attempts_count = "claims"
[columns]
id = "The.Id"
status = 'St "a" te'
run_at = "run At"
created_at = "Created"
job_type = "type"
payload = "select"
attempts = "At.tempts"
max_attempts = "max"
locked_by = 'Locked "By"'
locked_until = "Locked.Until"
lease_token = "to ken"
last_error = "Error"
finished_at = "End"
[states]
ready = "To Do"
running = 'It''s "on"'
done = 'Done\ok'
failed = "GivenUp"
"#;

fn odd_profile() -> Profile {
    let file = tempfile::NamedTempFile::new().unwrap();
    // TOML can't escape a quote inside single quotes, so these values need triple quotes.
    let text = ODD_PROFILE
        .replace("'Wake \"Q\".it''s'", "'''Wake \"Q\".it's'''")
        .replace("'It''s \"on\"'", "'''It's \"on\"'''");
    std::fs::write(file.path(), text).unwrap();
    Profile::find(file.path().to_str().unwrap()).unwrap_or_else(|e| panic!("{e}"))
}

/// Takes jobs on one queue through their whole life cycle.
async fn live(db: &Db, session: &Session, queue: &Queue) {
    let p = queue.profile();
    let state = format!(
        "select {} from {} t where {}::text = ",
        column_sql(p, "status"),
        p.relation(),
        column_sql(p, "id")
    );
    let client = db.connect().await;
    let state_of = async |id: &str| ask(&client, &format!("{state} '{id}'")).await.unwrap();
    let channel = queue.channel().unwrap().to_owned();
    let ears = Ears::on(db.conninfo(), &[&channel]).await;

    // enqueue
    let new = NewJob { job_type: "it's".into(), payload: r#"{"a": "b'\"\\"}"#.into(), ..NewJob::default() };
    let first = queue.enqueue(session, &[new]).await.unwrap().remove(0);
    let [(_, payload)] = &ears.take().await[..] else { panic!("one wake-up") };
    assert!(payload.starts_with("ready 1"), "{payload}");
    let rest = fill(session, queue, 5).await;
    assert_eq!(ears.take().await.len(), 1);
    assert!(queue.wake(session).await.unwrap());
    assert_eq!(ears.take().await.len(), 1);
    assert_eq!(state_of(&first).await, p.word("ready").unwrap());
    assert_eq!(queue.counts(session, 5).await.unwrap().ready, Some((5, true)));
    assert_eq!(
        queue.next_due(session, Mark::HEAD, &JobFilter::default(), false).await.unwrap(),
        NextDue::DueNow
    );
    assert!(queue.oldest_ready(session).await.unwrap().0.unwrap() >= 0.0);

    // claim and finish, with a stale token and with the current one
    let late = claim_one(session, queue, "w", OVER).await;
    assert_eq!((late.id.as_str(), late.job_type.as_str(), late.attempt), (first.as_str(), "it's", Some(1)));
    assert_eq!(late.payload, r#"{"a": "b'\"\\"}"#);
    assert_eq!(claim(session, queue, "w", 5, LONG).await.len(), 5);
    assert_eq!(queue.counts(session, 9).await.unwrap().expired, Some((1, false)));
    let again = claim_one(session, queue, "w", LONG).await;
    assert_eq!((again.id.as_str(), again.attempt, again.was_expired), (first.as_str(), Some(2), true));
    assert_eq!(state_of(&first).await, p.word("running").unwrap());
    assert_eq!(queue.done(session, &[key(&late)]).await.unwrap().lost, std::slice::from_ref(&first));
    assert_eq!(queue.renew(session, &[key(&late)], LONG).await.unwrap().lost, std::slice::from_ref(&first));
    assert_eq!(queue.renew(session, &[key(&again)], LONG).await.unwrap().recorded[0], first);
    assert_eq!(queue.done(session, &[key(&again)]).await.unwrap().recorded, std::slice::from_ref(&first));
    assert_eq!(state_of(&first).await, p.word("done").unwrap());

    // leases and release
    let leases = queue.leases(session, 9).await.unwrap();
    assert_eq!(leases.len(), 5);
    assert_eq!(queue.counts(session, 9).await.unwrap().running, Some((5, false)));
    let moved = shown(session, queue, &leases[0].id).await;
    assert!(act(session, queue, JobAction::Release, &moved).await);
    assert!(!act(session, queue, JobAction::Release, &moved).await, "it has changed");
    assert_eq!(ears.take().await.len(), 1);

    // fail until given up
    for attempt in 2.. {
        let job = claim_one(session, queue, "w", LONG).await;
        assert_eq!((job.id.as_str(), job.attempt), (moved.id.as_str(), Some(attempt)));
        let (id, token) = key(&job);
        let failure = Failure { id, token, error: "bad".into(), delay: std::time::Duration::ZERO };
        let failed = queue.failed(session, &[failure]).await.unwrap();
        assert_eq!(failed.recorded, std::slice::from_ref(&moved.id));
        if job.attempt == job.max_attempts {
            assert_eq!(failed.gave_up, std::slice::from_ref(&moved.id));
            break;
        }
        assert_eq!(failed.gave_up, Vec::<String>::new());
    }
    assert_eq!(state_of(&moved.id).await, p.word("failed").unwrap());
    assert_eq!(queue.counts(session, 9).await.unwrap().failed, Some((1, false)));

    // give back, release in bulk, expire on the last attempt
    let next = lease_of(session, queue, rest.iter().find(|id| **id != moved.id).unwrap()).await;
    let back = Giveback { id: next.id.clone(), token: next.token.clone(), started: true };
    assert_eq!(queue.give_back(session, &[back]).await.unwrap().recorded, std::slice::from_ref(&next.id));
    let job = claim_one(session, queue, "dead", OVER).await;
    assert_eq!(ids(std::slice::from_ref(&job)), [&next.id]);
    assert_eq!(release_expired(session, queue, Some(&["dead"])).await, 1);
    assert_eq!(ears.take().await.len(), 1);
    for _ in 3..job.max_attempts.unwrap() {
        assert_eq!(claim_one(session, queue, "dead", OVER).await.id, next.id);
    }
    assert_eq!(
        queue.claim_with(session, &ClaimRequest::new("w", 9, LONG)).await.unwrap().jobs.len(),
        1,
        "its last attempt"
    );
    let running = pgwake::text::quote_literal(p.word("running").unwrap());
    let over = format!(
        "update {} t set {} = now() where {} = {running}",
        p.relation(),
        until(p),
        column_sql(p, "status")
    );
    run(&client, &over).await;
    let claim = queue.claim_with(session, &ClaimRequest::new("w", 9, LONG)).await.unwrap();
    assert_eq!((claim.gave_up, claim.jobs.len()), (1, 3), "the dead one is not run again");
    assert_eq!(state_of(&next.id).await, p.word("failed").unwrap());

    // schedule a job for later
    let at = Some(chrono::Utc::now() + chrono::Duration::hours(1));
    let later = NewJob { job_type: "x".into(), payload: "{}".into(), run_at: at, ..NewJob::default() };
    queue.enqueue(session, &[later]).await.unwrap();
    assert_eq!(queue.counts(session, 9).await.unwrap().scheduled, Some((1, false)));
    assert!(queue.next_scheduled(session).await.unwrap().unwrap() > 3000.0);
}

fn until(p: &Profile) -> String {
    pgwake::text::quote_ident(p.column("locked_until").unwrap())
}

/// Runs the life cycle on `ODD_TABLE` with these id and token types, after running the SQL in `change`.
async fn odd(id: &str, token: &str, change: &str) {
    let db = database().await;
    let client = db.connect().await;
    run(&client, &ODD_TABLE.replace("{id}", id).replace("{token}", token)).await;
    run(&client, change).await;
    let session = support::queue::session(&db).await;
    let queue = open_profile(&session, odd_profile()).await;
    live(&db, &session, &queue).await;
}

#[tokio::test]
async fn names_with_dots_spaces_and_quotes_an_enum_and_uuid_ids_work() {
    odd("uuid primary key default gen_random_uuid()", "uuid", "").await;
}

#[tokio::test]
async fn text_ids_text_tokens_and_a_text_status_work() {
    let id = "text primary key default 'job ' || gen_random_uuid()";
    let change = r#"alter table "Ma.in ""S"""."Job ""Q"".list" alter "St ""a"" te" drop default,
                    alter "St ""a"" te" type text, alter "St ""a"" te" set default 'To Do'"#;
    odd(id, "text", change).await;
}

#[tokio::test]
async fn fixed_width_ids_and_states_work() {
    let id = "char(40) primary key default gen_random_uuid()::text";
    let change = r#"alter table "Ma.in ""S"""."Job ""Q"".list" alter "St ""a"" te" drop default,
                    alter "St ""a"" te" type char(12)"#;
    odd(id, "uuid", change).await;
}

#[tokio::test]
async fn a_domain_and_a_varchar_status_work() {
    let change = r#"create domain "Ma.in ""S"""."D om" as varchar(20);
                    alter table "Ma.in ""S"""."Job ""Q"".list" alter "St ""a"" te" drop default,
                    alter "St ""a"" te" type "Ma.in ""S"""."D om""#;
    odd("serial primary key", "uuid", change).await;
}

#[tokio::test]
async fn a_table_without_a_token_column_supports_the_whole_life_cycle() {
    let db = support::queue::migrated().await;
    run(&db.connect().await, PLAIN).await;
    let session = support::queue::session(&db).await;
    let queue = support::queue::open(&session, "jobs-plain").await;
    live(&db, &session, &queue).await;
}

#[tokio::test]
async fn the_built_in_jobs_table_supports_the_whole_life_cycle() {
    let (db, session, queue) = support::queue::with_queue("jobs").await;
    live(&db, &session, &queue).await;
}

/// Asserts that the queue can't be opened, and returns the one-line error.
async fn refused(session: &Session, profile: Profile) -> String {
    let refused = Queue::open(session, profile).await.unwrap_err();
    assert!(matches!(refused, QueueError::Problem { .. }), "{refused}");
    let line = refused.to_string();
    assert!(!line.contains('\n'), "{line}");
    line
}

#[tokio::test]
async fn a_missing_schema_table_or_column_gets_a_one_line_error_with_advice() {
    let db = database().await;
    let session = support::queue::session(&db).await;
    let line = refused(&session, builtin("jobs").unwrap().unwrap()).await;
    assert!(line.contains("schema \"pgwake\"") && line.contains(&db.name), "{line}");
    assert!(line.contains("pgwake migrate"), "{line}");
    run(&db.connect().await, "create schema pgwake").await;
    let line = refused(&session, builtin("jobs").unwrap().unwrap()).await;
    assert!(line.contains("table \"pgwake\".\"jobs\"") && line.contains("pgwake migrate"), "{line}");
    let line = refused(&session, odd_profile()).await;
    assert!(line.contains(r#""Ma.in ""S""""#) && line.contains("profile"), "{line}");

    run(&db.connect().await, PLAIN).await;
    let profile = changed_profile(
        "jobs-plain",
        &[("last_error = \"last_error\"", "last_error = 'Last Error'\nkey = 'ke\"y'")],
    );
    let line = refused(&session, profile).await;
    assert!(line.contains(r#""Last Error""#) && line.contains(r#""ke""y""#), "{line}");
    assert!(
        line.contains("last_error") && line.contains("\"public\".\"jobs\""),
        "it says what there is: {line}"
    );
}

#[tokio::test]
async fn a_permission_error_suggests_grants_that_fix_it() {
    let db = support::queue::migrated().await;
    let admin = db.connect().await;
    let role = format!("Odd Role {}", db.name);
    run(&admin, &format!("create role \"{role}\" login")).await;
    let text = db.conninfo().replace("user=postgres", &format!("user='{role}'"));
    let session = Session::connect(&conninfo(&text), pgwake::postgres::Purpose::Stats).await.unwrap();
    let profile = || builtin("jobs").unwrap().unwrap();
    let line = refused(&session, profile()).await;
    assert!(line.contains(&format!("\"{role}\" may not read \"pgwake\".\"jobs\"")), "{line}");

    // Run exactly the grants that the error suggests.
    let grants = line.split("ask for: ").nth(1).unwrap();
    run(&admin, grants).await;
    let queue = Queue::open(&session, profile()).await.unwrap();
    assert!(!queue.may_write());
    assert_eq!(queue.counts(&session, 9).await.unwrap().ready, Some((0, false)));
    assert_eq!(queue.leases(&session, 9).await.unwrap(), []);
    run(&admin, &format!("grant update on pgwake.jobs to \"{role}\"")).await;
    assert!(Queue::open(&session, profile()).await.unwrap().may_write());
}
