//! Outbox messages are claimed longest-waiting first. A message whose lease expired keeps its place in that order.

use crate::support::Db;
use crate::support::queue::{
    DESCRIBED, LONG, ask, migrated, open_profile, refusal, run, session, session_for,
};
use pgwake::postgres::{Purpose, Session};
use pgwake::queue::profile::Profile;
use pgwake::queue::{ClaimRequest, JobFilter, Mark, Queue, create_queue, migrate, suggest_profile};
use tokio_postgres::Client;

/// Test messages. The numbers are seconds since creation, since the next attempt was due, and since the lease expired.
const MESSAGES: &str = "
    truncate {table};
    insert into {table} (topic, created_at, next_attempt_at)
    select m.topic, now() - m.created * interval '1 s', now() - m.next * interval '1 s'
    from (values ('waiting', 30, null), ('waiting, too', 30, null), ('retry', 900, 50), ('expired', 60, null),
                 ('expired retry', 900, 40), ('running', 800, null), ('later', 700, -600), ('expired, but later', 700, -600)
         ) m(topic, created, next);
    update {table} set status = 'PROCESSING', lease_token = gen_random_uuid(),
           locked_until = now() - interval '1 s' * case topic when 'running' then -600 when 'expired' then 1 else 5 end
    where topic ~ 'running|expired'";

const ORDER: [&str; 5] = ["expired", "retry", "expired retry", "waiting", "waiting, too"];

async fn refill(client: &Client, table: &str) {
    run(client, &MESSAGES.replace("{table}", table)).await;
}

/// The topics in the order in which a worker gets them, two at a time.
async fn claim_in_pairs(
    session: &Session,
    queue: &Queue,
    types: Option<Vec<String>>,
    from: Mark,
) -> Vec<String> {
    let which = JobFilter { types, ..JobFilter::default() };
    let mut topics = Vec::new();
    loop {
        let request = ClaimRequest { which: which.clone(), from, ..ClaimRequest::new("w", 2, LONG) };
        let jobs = queue.claim_with(session, &request).await.unwrap().jobs;
        if jobs.is_empty() {
            return topics;
        }
        topics.extend(jobs.into_iter().map(|job| job.job_type));
    }
}

async fn every_outbox() -> (Db, Session, Vec<Queue>) {
    let db = migrated().await;
    let session = session(&db).await;
    create_queue(&session_for(&db, Purpose::Command).await, "events", true).await.unwrap();
    run(&db.connect().await, DESCRIBED).await;
    let suggested = suggest_profile(&session, "public.messages").await.unwrap().unwrap().toml;
    let outbox = Profile::find("outbox").unwrap();
    let events = Profile { name: "events".into(), table: "events".into(), ..outbox.clone() };
    let mut queues = Vec::new();
    for profile in [outbox, events, Profile::parse(&suggested, "suggested").unwrap()] {
        queues.push(open_profile(&session, profile).await);
    }
    (db, session, queues)
}

#[tokio::test]
async fn workers_claim_the_message_that_has_waited_longest() {
    let (db, session, queues) = every_outbox().await;
    let client = db.connect().await;
    let all = ORDER.iter().chain(&["running", "later", "expired, but later"]).map(|t| (*t).to_owned());
    let all: Vec<String> = all.collect();
    for queue in &queues {
        for types in [None, Some(all.clone())] {
            refill(&client, &queue.profile().relation()).await;
            let topics = claim_in_pairs(&session, queue, types, Mark::HEAD).await;
            assert_eq!(topics, ORDER, "{}", queue.name());
        }
    }
}

#[tokio::test]
async fn the_sql_functions_claim_the_message_that_has_waited_longest() {
    let (db, _, _) = every_outbox().await;
    let client = db.connect().await;
    for (table, function) in [("outbox", "claim_messages"), ("events", "claim_messages_events")] {
        for types in ["null", "(select array_agg(topic) from pgwake.outbox)"] {
            refill(&client, "pgwake.outbox").await;
            refill(&client, &format!("pgwake.{table}")).await;
            let mut topics = String::new();
            let claim =
                format!("select string_agg(topic || '.', '') from pgwake.{function}('w', {types}, 2)");
            while let Some(two) = ask(&client, &claim).await {
                topics += &two;
            }
            assert_eq!(
                topics,
                ORDER.map(|topic| format!("{topic}.")).concat(),
                "{function}, types: {types}"
            );
        }
    }
}

#[tokio::test]
async fn a_message_that_runs_without_a_lease_can_be_claimed() {
    let (db, session, queues) = every_outbox().await;
    run(&db.connect().await, "insert into messages (topic, status) values ('left behind', 'PROCESSING')")
        .await;
    assert_eq!(claim_in_pairs(&session, &queues[2], None, Mark::HEAD).await, ["left behind"]);
    let rows = queues[2].inconsistent(&session, 10).await.unwrap();
    assert_eq!(rows.without_due, 0);
}

/// Most claims start where the last one ended.
#[tokio::test]
async fn an_expired_message_is_found_even_if_it_sorts_before_the_mark() {
    let (db, session, queues) = every_outbox().await;
    let client = db.connect().await;
    for queue in &queues {
        let relation = queue.profile().relation();
        refill(&client, &relation).await;
        let after_waiting = format!("select max(created_at) + interval '10 s' from {relation}");
        let mark = Mark::at(client.query_one(&after_waiting, &[]).await.unwrap().get(0));
        assert_eq!(claim_in_pairs(&session, queue, None, mark).await, ["expired", "expired retry"]);
    }
}

#[tokio::test]
async fn custom_queues_get_new_indexes_and_triggers_even_after_an_interruption() {
    let (db, _, _) = every_outbox().await;
    let client = db.connect().await;
    let parts = "select replace(string_agg(c.relname, ' ' order by c.relname) || min(pg_get_triggerdef(t.oid)), 'events', 'outbox')
        from pg_class c join pg_index i on i.indexrelid = c.oid and i.indisvalid join pg_trigger t on t.tgrelid = i.indrelid
        where i.indrelid = 'pgwake.{}'::regclass and t.tgname = 'pgwake_plain_sql'";
    let of = async |table: &str| ask(&client, &parts.replace("{}", table)).await;
    let (outbox, events) = (of("outbox").await, of("events").await);
    assert_eq!(outbox, events);
    run(
        &client,
        "drop index pgwake.outbox_place, pgwake.events_place;
         create index outbox_ready on pgwake.outbox (created_at); create index events_ready on pgwake.events (created_at);
         create or replace trigger pgwake_plain_sql before update on pgwake.events for each row
         when (new.locked_until is not null) execute function pgwake.complete_message();
         delete from pgwake.schema_history where version > 9",
    )
    .await;
    // Leave an invalid index behind, as an interrupted build does.
    run(&client, "select pgwake.publish_events('same', 'k') from generate_series(1, 2)").await;
    let build = "create unique index concurrently events_place on pgwake.events (topic)";
    assert_eq!(refusal(&client, build).await, "23505");
    migrate(&session_for(&db, Purpose::Command).await).await.unwrap();
    assert_eq!((of("outbox").await, of("events").await), (outbox, events));
}
