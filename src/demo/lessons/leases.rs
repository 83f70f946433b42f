//! The lessons about leases, on the outbox. Two workers in plain SQL send one message. Each step is worded after the server's answer.

use std::time::Duration;

use tokio::time::sleep;

use super::plain_worker::{PAUSE, count_rows};
use super::stage::{Actor, Stage, did};
use crate::demo::DemoError;
use crate::model::{Lesson, SessionStage, Step, Who};
use crate::postgres::{DEADLINE, column};
use crate::queue::lesson_sql as sql;
use crate::text::counted;

/// A's lease is short, so that the class needn't wait.
const SHORT_LEASE_S: u64 = 4;
const LONG_LEASE_S: u64 = 120;

/// The message's row.
struct Message {
    status: String,
    holder: Option<String>,
    has_expired: bool,
}

/// What a worker remembers of its claim.
struct Claim<'a> {
    worker: &'a Actor,
    id: String,
    token: String,
    key: String,
}

pub(super) async fn late_worker(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    let (producer, [a, b]) = begin(stage).await?;
    let of_a = claim(stage, &a, SHORT_LEASE_S).await?;
    stage.record(
        &a.who,
        did("stalls, in a long pause"),
        &["select pg_sleep(5)"],
        Some(SessionStage::Stalled),
    );
    wait_for_expiry(&producer).await?;
    let of_b = claim(stage, &b, LONG_LEASE_S).await?;
    stage.tick(of_b.id == of_a.id && of_b.token != of_a.token);
    send(stage, &of_b).await?;

    let deliveries = send(stage, &of_a).await?;
    let has_a_written = record_sent(stage, &of_a).await?;
    stage.tick(!has_a_written);
    let has_b_written = record_sent(stage, &of_b).await?;
    let message = look(stage, &producer).await?;
    stage.tick(has_b_written && message.status == "SENT");
    stage.tick(deliveries == 2);
    Ok(stage.session.batch(sql::FORGET_RELAYS, DEADLINE).await?)
}

pub(super) async fn crash_after_send(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    let (producer, [a, b]) = begin(stage).await?;
    let of_a = claim(stage, &a, SHORT_LEASE_S).await?;
    send(stage, &of_a).await?;
    stage.record(&a.who, did("dies before it records that"), &[sql::DIE], Some(SessionStage::Dead));
    // The session ends before it can answer.
    let has_died = a.session.batch(sql::DIE, DEADLINE).await.is_err();
    let message = look(stage, &producer).await?;
    stage.tick(
        has_died && message.status == "PROCESSING" && message.holder.as_deref() == Some(Lesson::RELAYS[0]),
    );

    wait_for_expiry(&producer).await?;
    let of_b = claim(stage, &b, LONG_LEASE_S).await?;
    let deliveries = send(stage, &of_b).await?;
    stage.tick(of_b.id == of_a.id && deliveries == 2);
    record_sent(stage, &of_b).await?;
    let applied = count_rows(&producer, sql::SHOW_RECEIVER).await?;
    let text = format!("the receiver has applied {}", counted(applied, "message"));
    stage.record(&producer.who, did(text), &[sql::SHOW_RECEIVER], None);
    stage.tick(applied == 1);
    Ok(stage.session.batch(sql::FORGET_RELAYS, DEADLINE).await?)
}

/// Commits the message. Returns the producer and the two workers.
async fn begin(stage: &mut Stage<'_>) -> Result<(Actor, [Actor; 2]), DemoError> {
    let producer = stage.producer().await?;
    let workers = [stage.actor(Lesson::RELAYS[0]).await?, stage.actor(Lesson::RELAYS[1]).await?];
    let statements = [sql::NEW_RECEIVER[0], sql::NEW_RECEIVER[1], sql::ADD_MESSAGE];
    stage.run(&producer, Step::Committed { jobs: 1, wakeups: 1 }, &statements, None).await?;
    sleep(PAUSE / 2).await;
    Ok((producer, workers))
}

async fn claim<'a>(stage: &mut Stage<'_>, worker: &'a Actor, lease_s: u64) -> Result<Claim<'a>, DemoError> {
    let name = if let Who::Worker(name) = &worker.who { name.as_str() } else { "" };
    let statement = sql::claim_message(name, lease_s);
    let row = worker.session.query_one(&statement, &[]).await?;
    let text = format!("claims the message, with a new token, for {lease_s} s");
    stage.record(&worker.who, did(text), &[&statement], Some(SessionStage::Working));
    sleep(PAUSE / 2).await;
    let (id, token) = (column(&row, "id")?, column(&row, "lease_token")?);
    Ok(Claim { worker, id, token, key: column(&row, "idempotency_key")? })
}

/// Returns how often the receiver has got the message.
async fn send(stage: &mut Stage<'_>, claim: &Claim<'_>) -> Result<i32, DemoError> {
    let statement = sql::send_message(&claim.key);
    let deliveries = column(&claim.worker.session.query_one(&statement, &[]).await?, "deliveries")?;
    let text = format!("sends it: delivery {deliveries} of this key");
    stage.record(&claim.worker.who, did(text), &[&statement], Some(SessionStage::Working));
    sleep(PAUSE / 2).await;
    Ok(deliveries)
}

/// Returns whether the write has counted.
async fn record_sent(stage: &mut Stage<'_>, claim: &Claim<'_>) -> Result<bool, DemoError> {
    let statement = sql::record_sent(&claim.id, &claim.token);
    let rows = count_rows(claim.worker, &statement).await?;
    let text = format!("writes \"sent\" with its token, and changes {}", counted(rows, "row"));
    stage.record(&claim.worker.who, did(text), &[&statement], Some(SessionStage::Idle));
    sleep(PAUSE / 2).await;
    Ok(rows == 1)
}

async fn read_message(reader: &Actor) -> Result<Message, DemoError> {
    let row = reader.session.query_one(sql::SHOW_MESSAGE, &[]).await?;
    Ok(Message {
        status: column(&row, "status")?,
        holder: column(&row, "locked_by")?,
        has_expired: column::<Option<bool>>(&row, "has_expired")? != Some(false),
    })
}

async fn look(stage: &mut Stage<'_>, reader: &Actor) -> Result<Message, DemoError> {
    let message = read_message(reader).await?;
    let holder = message.holder.as_ref().map(|name| format!(", held by {name}")).unwrap_or_default();
    stage.record(
        &reader.who,
        did(format!("the table says {}{holder}", message.status)),
        &[sql::SHOW_MESSAGE],
        None,
    );
    Ok(message)
}

async fn wait_for_expiry(reader: &Actor) -> Result<(), DemoError> {
    while !read_message(reader).await?.has_expired {
        sleep(Duration::from_millis(100)).await;
    }
    Ok(())
}
