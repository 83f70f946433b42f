//! Retry, give up and run now. An action applies only if the job hasn't changed since it was shown, and never to a
//! running job. It's audited, and it wakes workers if the job becomes due.

use crate::support;
use crate::support::Db;
use crate::support::notifications::Ears;
use crate::support::queue::{
    LONG, OVER, PLAIN, act, act_on_all, ask, claim_one, every_builtin, fill, key, migrated, number, open,
    open_profile, row, run, session, shown, with_queue,
};
use crate::support::queue::{changed_profile, column_sql};
use chrono::{DateTime, Utc};
use pgwake::model::{JobAction, JobMatch, JobState};
use pgwake::postgres::Session;
use pgwake::queue::{Audit, Change, ClaimRequest, Failure, NewJob, Queue};
use tokio_postgres::Client;

const AUDITED: &str = "select count(*) from pgwake.actions";

/// Actions on jobs that no worker has. Releases are in `release.rs`.
const ACTIONS: [JobAction; 3] = [JobAction::Retry, JobAction::GiveUp, JobAction::RunNow];

async fn state(session: &Session, queue: &Queue, id: &str) -> JobState {
    let facts = queue.job(session, id, false).await.unwrap().expect("the job");
    facts.row.state.expect("a state")
}

/// Adds a job and fails its last attempt.
async fn failed(session: &Session, queue: &Queue, client: &Client) -> String {
    let id = fill(session, queue, 1).await.remove(0);
    let p = queue.profile();
    let used = if queue.name() == "outbox" { 4 } else { 0 };
    let allowed = if queue.name() == "outbox" { 5 } else { 1 };
    let at_the_end = format!(
        "update {} t set attempts = {used}, max_attempts = {allowed} where {}::text = '{id}'",
        p.relation(),
        column_sql(p, "id")
    );
    run(client, &at_the_end).await;
    let job = claim_one(session, queue, "w", LONG).await;
    assert_eq!(job.id, id);
    let (id, token) = key(&job);
    let failure = Failure { id: id.clone(), token, error: "smtp is down".into(), delay: LONG };
    assert_eq!(queue.failed(session, &[failure]).await.unwrap().gave_up, [id.clone()]);
    id
}

/// Adds a job that is due in an hour.
async fn scheduled(session: &Session, queue: &Queue) -> String {
    let at = Some(Utc::now() + chrono::Duration::hours(1));
    let job = NewJob { job_type: "mail".into(), payload: "{}".into(), run_at: at, ..NewJob::default() };
    queue.enqueue(session, &[job]).await.unwrap().remove(0)
}

/// Adds a job in a state that `action` applies to.
async fn a_job_for(action: JobAction, session: &Session, queue: &Queue, client: &Client) -> String {
    match action {
        JobAction::Release => unreachable!(),
        JobAction::Retry => failed(session, queue, client).await,
        JobAction::GiveUp | JobAction::Postpone => fill(session, queue, 1).await.remove(0),
        JobAction::RunNow => scheduled(session, queue).await,
    }
}

async fn empty(client: &Client, queue: &Queue) {
    run(client, &format!("delete from {}", queue.profile().relation())).await;
}

async fn ears(db: &Db, queue: &Queue) -> Ears {
    Ears::on(db.conninfo(), &[queue.channel().unwrap()]).await
}

#[tokio::test]
async fn retry_allows_one_more_attempt_and_keeps_the_error() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        let id = failed(&session, &queue, &client).await;
        let before = queue.job(&session, &id, false).await.unwrap().unwrap().row;
        assert_eq!(before.state, Some(JobState::Failed));
        assert_eq!(before.attempts, before.max_attempts, "used up");
        let seen = shown(&session, &queue, &id).await;
        let ears = ears(&db, &queue).await;
        assert!(act(&session, &queue, JobAction::Retry, &seen).await);
        assert_eq!(ears.take().await.len(), 1, "one wake-up");

        let facts = queue.job(&session, &id, false).await.unwrap().unwrap();
        assert_eq!(facts.row.state, Some(JobState::Ready));
        assert_eq!((facts.finished, &facts.row.holder, facts.expires), (None, &None, None));
        assert_eq!(facts.error.as_deref(), Some("smtp is down"));
        assert_eq!(facts.row.attempts, before.attempts, "no attempt is counted again");
        assert_eq!(facts.row.max_attempts, before.attempts.map(|n| n + 1));
        let due = "select bool_and(now() - coalesce({}, created_at) between '0' and '1 minute') from {}";
        let (column, relation) = (queue.profile().column("run_at").unwrap(), queue.profile().relation());
        let due = due.replacen("{}", column, 1).replacen("{}", &relation, 1);
        assert_eq!(ask(&client, &due).await.unwrap(), "true");

        let noted = "select concat_ws('|', acted_by, client, operator, action, how, reason, ledger, job_id, job_type,
                            state_was, attempts_was, run_at_was is not null, acted_at <= now()) from pgwake.actions";
        let was = queue.profile().word("failed").unwrap();
        let attempts = before.attempts.unwrap();
        let expected = format!(
            "postgres|local socket|ann@desk|retry|one|holder is dead|{}|{id}|mail|{was}|{attempts}|t|t",
            queue.name()
        );
        assert_eq!(ask(&client, noted).await.unwrap(), expected);

        // The job gets exactly one more attempt.
        let job = claim_one(&session, &queue, "w", LONG).await;
        assert_eq!(job.id, id);
        let (id, token) = key(&job);
        let failure = Failure { id: id.clone(), token, error: "still down".into(), delay: LONG };
        assert_eq!(queue.failed(&session, &[failure]).await.unwrap().gave_up, [id]);
    }
}

#[tokio::test]
async fn give_up_records_the_operator_and_reason_and_sends_no_wake_up() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        let ready = fill(&session, &queue, 1).await.remove(0);
        let later = scheduled(&session, &queue).await;
        // A job that has failed before keeps its last error after the reason.
        let job = claim_one(&session, &queue, "w", LONG).await;
        let (id, token) = key(&job);
        let failure = Failure { id, token, error: "smtp is down".into(), delay: LONG };
        queue.failed(&session, &[failure]).await.unwrap();
        let ears = ears(&db, &queue).await;
        for (id, before, was) in
            [(&ready, "\nbefore: smtp is down", JobState::Scheduled), (&later, "", JobState::Scheduled)]
        {
            assert_eq!(state(&session, &queue, id).await, was);
            let attempts = queue.job(&session, id, false).await.unwrap().unwrap().row.attempts;
            let seen = shown(&session, &queue, id).await;
            assert!(act(&session, &queue, JobAction::GiveUp, &seen).await);
            let facts = queue.job(&session, id, false).await.unwrap().unwrap();
            assert_eq!(facts.row.state, Some(JobState::Failed));
            assert_eq!(facts.error, Some(format!("given up by ann@desk: holder is dead{before}")));
            assert_eq!(facts.row.attempts, attempts);
            assert_eq!(facts.finished.is_some(), queue.profile().column("finished_at").is_some());
        }
        assert_eq!(ears.take().await, []);
        assert_eq!(
            number(&client, "select count(*) from pgwake.actions where action = 'give up'").await,
            2
        );
        let claim = queue.claim_with(&session, &ClaimRequest::new("w", 9, LONG)).await.unwrap();
        assert_eq!((claim.jobs.len(), claim.gave_up), (0, 0), "nobody runs them");
    }
}

#[tokio::test]
async fn run_now_makes_a_scheduled_job_due_and_sends_a_wake_up() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        let id = scheduled(&session, &queue).await;
        assert_eq!(
            queue.claim_with(&session, &ClaimRequest::new("w", 1, LONG)).await.unwrap().jobs.len(),
            0
        );
        let seen = shown(&session, &queue, &id).await;
        let ears = ears(&db, &queue).await;
        assert!(act(&session, &queue, JobAction::RunNow, &seen).await);
        assert_eq!(ears.take().await.len(), 1);
        assert_eq!(claim_one(&session, &queue, "w", LONG).await.id, id);
        let noted = "select concat_ws('|', action, run_at_was > now()) from pgwake.actions";
        assert_eq!(ask(&client, noted).await.unwrap(), "run now|t");
    }
}

/// Changes one column at a time, or deletes the job, after it was shown. The action must then change nothing,
/// write no audit row and send no wake-up.
#[tokio::test]
async fn an_action_skips_a_job_that_changed_since_it_was_shown() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        let ears = ears(&db, &queue).await;
        let p = queue.profile();
        let relation = p.relation();
        let run_at = p.column("run_at").unwrap();
        for action in ACTIONS {
            let mut changes = vec![
                format!("update {relation} set {run_at} = {run_at} + interval '1 microsecond'"),
                format!("update {relation} set attempts = attempts + 1"),
                format!("update {relation} set max_attempts = max_attempts + 1"),
                format!("update {relation} set {run_at} = 'infinity'"),
                format!("delete from {relation}"),
            ];
            if queue.name() == "outbox" {
                // `next_attempt_at` can be null. The due time that was shown is then `created_at`.
                changes[0] = format!(
                    "update {relation} set {run_at} = coalesce({run_at}, created_at) + interval '1 microsecond'"
                );
            }
            if action == JobAction::Retry {
                let again =
                    format!("update {relation} set finished_at = finished_at + interval '1 microsecond'");
                changes.extend((queue.name() != "outbox").then_some(again));
            }
            for change in changes {
                let id = a_job_for(action, &session, &queue, &client).await;
                let is = state(&session, &queue, &id).await;
                assert!(action.applies_to(Some(is)), "{action:?} {is:?}");
                let seen = shown(&session, &queue, &id).await;
                run(&client, &change).await;
                let all = format!("select coalesce(string_agg(t::text, ' '), '') from {relation} t");
                let before = ask(&client, &all).await;
                ears.take().await;
                let acted = act(&session, &queue, action, &seen).await;
                assert!(!acted, "{action:?} after {change} on {}", queue.name());
                assert_eq!(ask(&client, &all).await, before, "nothing was done");
                assert_eq!(number(&client, AUDITED).await, 0, "and nothing noted");
                assert_eq!(ears.take().await, [], "and nobody woken");
                empty(&client, &queue).await;
            }
        }
    }
}

#[tokio::test]
async fn an_action_skips_a_job_claimed_since_it_was_shown() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        for action in ACTIONS {
            let id = a_job_for(action, &session, &queue, &client).await;
            let seen = shown(&session, &queue, &id).await;
            if action != JobAction::GiveUp {
                // Someone else runs the same action first, which makes the job claimable.
                assert!(act(&session, &queue, action, &seen).await);
            }
            let job = claim_one(&session, &queue, "w", LONG).await;
            assert_eq!(job.id, id);
            assert!(!act(&session, &queue, action, &seen).await, "{action:?} on {}", queue.name());
            assert_eq!(queue.done(&session, &[key(&job)]).await.unwrap().recorded, [id]);
            empty(&client, &queue).await;
        }
    }
}

/// A matching id isn't enough. The job must also be in a state that the action applies to.
#[tokio::test]
async fn an_action_does_nothing_to_a_job_in_another_state() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        for action in ACTIONS {
            for other in ["done", "running", "expired", "failed", "ready", "scheduled"] {
                let id = match other {
                    "failed" => failed(&session, &queue, &client).await,
                    "scheduled" => scheduled(&session, &queue).await,
                    _ => fill(&session, &queue, 1).await.remove(0),
                };
                match other {
                    "done" => {
                        let job = claim_one(&session, &queue, "w", LONG).await;
                        queue.done(&session, &[key(&job)]).await.unwrap();
                    }
                    "running" => drop(claim_one(&session, &queue, "w", LONG).await),
                    "expired" => drop(claim_one(&session, &queue, "w", OVER).await),
                    _ => {}
                }
                let is = state(&session, &queue, &id).await;
                let seen = shown(&session, &queue, &id).await;
                let before = row(&client, &queue, &id).await;
                let acted = act(&session, &queue, action, &seen).await;
                let is_named_job = action == JobAction::GiveUp && is == JobState::Running;
                assert_eq!(
                    acted,
                    action.applies_to(Some(is)) || is_named_job,
                    "{action:?} of a job that is {other}"
                );
                assert_eq!(row(&client, &queue, &id).await != before, acted);
                empty(&client, &queue).await;
            }
        }
    }
}

#[tokio::test]
async fn a_job_that_is_never_due_can_be_made_due() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    let id = fill(&session, &queue, 1).await.remove(0);
    run(&client, "update pgwake.jobs set run_at = 'infinity'").await;
    assert_eq!(state(&session, &queue, &id).await, JobState::Scheduled);
    let seen = shown(&session, &queue, &id).await;
    assert!(act(&session, &queue, JobAction::RunNow, &seen).await);
}

#[tokio::test]
async fn an_action_skips_a_locked_row_without_waiting() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    for action in ACTIONS {
        let id = a_job_for(action, &session, &queue, &client).await;
        let seen = shown(&session, &queue, &id).await;
        run(&client, "begin; select from pgwake.jobs for update").await;
        let before = number(&client, AUDITED).await;
        assert!(!act(&session, &queue, action, &seen).await);
        run(&client, "rollback").await;
        assert_eq!(number(&client, AUDITED).await, before);
        assert!(act(&session, &queue, action, &seen).await, "a lock is no change");
        empty(&client, &queue).await;
    }
}

/// The table has only an id, a state and a due time, and its profile has no channel.
#[tokio::test]
async fn actions_work_on_a_table_with_only_the_required_columns() {
    let db = migrated().await;
    let client = db.connect().await;
    run(
        &client,
        "create table public.bare (id uuid primary key default gen_random_uuid(), state varchar(8) not null, at timestamp)",
    )
    .await;
    let text = "table = 'bare'\nfencing = 'none'\ncolumns = { id = 'id', status = 'state', run_at = 'at' }\n\
                states = { ready = 'ready', running = 'running', done = 'done', failed = 'failed' }";
    let profile = pgwake::queue::profile::Profile::parse(text, "bare").unwrap();
    let session = session(&db).await;
    let queue = open_profile(&session, profile).await;
    for (action, state, at) in [
        (JobAction::Retry, "failed", "null"),
        (JobAction::GiveUp, "ready", "now() - interval '1 day'"),
        (JobAction::RunNow, "ready", "'infinity'"),
        (JobAction::RunNow, "ready", "now() + interval '1 day'"),
    ] {
        run(&client, &format!("insert into public.bare (state, at) values ('{state}', {at})")).await;
        let id = ask(&client, "select id from public.bare").await.unwrap();
        let seen = shown(&session, &queue, &id).await;
        assert!(act(&session, &queue, action, &seen).await, "{action:?}");
        let now = "select concat_ws('|', state, at <= now()) from public.bare";
        let expected = if action == JobAction::GiveUp { "failed|t" } else { "ready|t" };
        assert_eq!(ask(&client, now).await.unwrap(), expected);
        empty(&client, &queue).await;
    }
    assert_eq!(number(&client, AUDITED).await, 4);
    let effect = queue.effect(JobAction::GiveUp);
    assert!(effect.contains("no column for errors"), "{effect}");
}

#[tokio::test]
async fn actions_the_profile_or_role_cannot_support_are_refused_with_a_reason() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, PLAIN).await;
    let session = session(&db).await;
    let profile = changed_profile("jobs-plain", &[("failed = \"failed\"", "failed = 'done'")]);
    let queue = open_profile(&session, profile).await;
    for action in ACTIONS {
        let why = queue.action_refusal(action).expect("not offered");
        assert!(why.contains("the same state for failed and done jobs"), "{why}");
    }
    let queue = open(&session, "jobs").await;
    assert!(JobAction::ALL.into_iter().all(|action| queue.action_refusal(action).is_none()));
    let role = format!("reader_{}", db.name);
    run(
        &client,
        &format!("create role {role} login; grant usage on schema pgwake to {role}; grant select on pgwake.jobs to {role}"),
    )
    .await;
    let text = db.conninfo().replace("user=postgres", &format!("user={role}"));
    let reader = Session::connect(&support::queue::conninfo(&text), pgwake::postgres::Purpose::Operator)
        .await
        .unwrap();
    let queue = open(&reader, "jobs").await;
    for action in JobAction::ALL {
        assert!(queue.action_refusal(action).expect("not offered").contains("may not update"));
    }
}

#[tokio::test]
async fn without_the_audit_table_an_action_still_works() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    run(&client, "drop table pgwake.actions").await;
    drop(queue);
    let queue = open(&session, "jobs").await;
    let odd = Audit { operator: "o".into(), reason: "it's \"odd\"; $9".into() };
    for action in ACTIONS {
        let id = a_job_for(action, &session, &queue, &client).await;
        let seen = shown(&session, &queue, &id).await;
        let change = Change { action, many: false, live: false, wake: true, audit: &odd };
        assert_eq!(queue.change(&session, change, &[seen]).await.unwrap().jobs, 1);
        empty(&client, &queue).await;
    }
}

#[tokio::test]
async fn the_actions_table_is_append_only() {
    let db = migrated().await;
    let client = db.connect().await;
    run(
        &client,
        "insert into pgwake.actions (operator, action, how, reason, ledger, job_id, job_type, state_was)
         values ('o', 'retry', 'one', 'r', 'jobs', '1', 't', 'failed')",
    )
    .await;
    for change in
        ["update pgwake.actions set reason = 'x'", "delete from pgwake.actions", "truncate pgwake.actions"]
    {
        assert_eq!(support::queue::refusal(&client, change).await, "42501", "{change}");
    }
    let at: DateTime<Utc> =
        client.query_one("select acted_at from pgwake.actions", &[]).await.unwrap().get(0);
    assert!(at <= Utc::now() + chrono::Duration::minutes(1));
}

/// Inserts `n` failed jobs of type `kind`.
async fn many_failed(client: &Client, queue: &Queue, kind: &str, n: usize) {
    let p = queue.profile();
    let (column, failed) = (p.column("job_type").unwrap(), p.word("failed").unwrap());
    let ended = if p.column("finished_at").is_some() { (", finished_at", ", now()") } else { ("", "") };
    run(
        client,
        &format!(
            "insert into {} ({column}, payload, status, attempts{}) select '{kind}', '{{}}', '{failed}', 5{} from generate_series(1, {n})",
            p.relation(),
            ended.0,
            ended.1
        ),
    )
    .await;
}

/// The key that `by_type` reports for a job type.
async fn key_of(session: &Session, queue: &Queue, kind: &str) -> String {
    let looked = queue.by_type(session, JobState::Failed, 10_000).await.unwrap();
    looked.types.into_iter().find(|t| t.job_type == kind).expect("the type").key
}

fn of_type(key: &str) -> JobMatch {
    JobMatch { job_type: Some(key.to_owned()), ..JobMatch::default() }
}

#[tokio::test]
async fn failed_jobs_of_one_type_are_retried_in_batches_of_100_with_one_wake_up_each() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        // Interleave the two types.
        for (kind, n) in [("mail", 130), ("pdf", 40), ("mail", 120)] {
            many_failed(&client, &queue, kind, n).await;
        }
        let key = key_of(&session, &queue, "mail").await;
        let count = async |only: &JobMatch, limit| {
            let (jobs, more) = queue.matching(&session, JobAction::Retry, only, limit).await.unwrap();
            (jobs.len(), more)
        };
        assert_eq!(count(&of_type(&key), 1000).await, (250, false));
        assert_eq!(count(&of_type("mail"), 1000).await, (250, false), "by its name, too");
        assert_eq!(count(&JobMatch::default(), 1000).await, (290, false));
        assert_eq!(count(&of_type(&key), 100).await, (100, true), "it looks no further than its limit");
        assert_eq!(
            count(&of_type("pdf"), 50).await,
            (40, false),
            "other types in front of them don't count"
        );
        let ears = ears(&db, &queue).await;
        let batches = act_on_all(&session, &queue, JobAction::Retry, &of_type(&key)).await;
        assert_eq!(batches, [100, 100, 50], "{}", queue.name());
        assert_eq!(ears.take().await.len(), 3, "one wake-up per batch");
        assert_eq!(
            queue.counts(&session, 1000).await.unwrap().failed,
            Some((40, false)),
            "the others stay"
        );
        let noted = "select concat_ws('|', count(*), count(distinct job_id), min(action), min(how), max(how), min(job_type),
                            max(job_type), min(attempts_was), min(operator), min(ledger)) from pgwake.actions";
        let expected = format!("250|250|retry|many|many|mail|mail|5|ann@desk|{}", queue.name());
        assert_eq!(ask(&client, noted).await.unwrap(), expected);
        let claim = queue.claim_with(&session, &ClaimRequest::new("w", 300, LONG)).await.unwrap();
        assert_eq!((claim.jobs.len(), claim.gave_up), (250, 0));
        assert!(claim.jobs.iter().all(|j| j.max_attempts == Some(6)));
        assert_eq!(count(&of_type(&key), 1000).await, (0, false));
    }
}

#[tokio::test]
async fn a_bulk_retry_skips_locked_rows() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    many_failed(&client, &queue, "mail", 250).await;
    run(&client, "begin; select from pgwake.jobs where id <= 100 for update").await;
    let retry = async || act_on_all(&session, &queue, JobAction::Retry, &JobMatch::default()).await;
    assert_eq!(retry().await, [0, 100, 50]);
    run(&client, "rollback").await;
    assert_eq!(retry().await, [100]);
}

#[tokio::test]
async fn a_rare_type_is_found_behind_many_others() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    many_failed(&client, &queue, "mail", 10_050).await;
    many_failed(&client, &queue, "rare", 3).await;
    assert_eq!(act_on_all(&session, &queue, JobAction::Retry, &of_type("rare")).await, [3]);
}

#[tokio::test]
async fn jobs_are_chosen_by_error_worker_and_age() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    run(
        &client,
        "insert into pgwake.jobs (job_type, status, attempts, finished_at, run_at, last_error) values
         ('mail', 'failed', 5, now(), now() - interval '2 hours', 'SMTP 421: try later'),
         ('mail', 'failed', 5, now(), now(), 'smtp 421'), ('mail', 'failed', 5, now(), now(), null)",
    )
    .await;
    let found = async |only: JobMatch| {
        queue.matching(&session, JobAction::Retry, &only, 100).await.unwrap().0.len()
    };
    assert_eq!(found(JobMatch { error: Some("smtp 421".into()), ..JobMatch::default() }).await, 2);
    assert_eq!(found(JobMatch { older_than_s: Some(3600.0), ..JobMatch::default() }).await, 1);
    assert_eq!(found(JobMatch { workers: Some(vec!["w".into()]), ..JobMatch::default() }).await, 0);
}
