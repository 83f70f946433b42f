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

pub(super) async fn late_worker(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    let (producer, [a, b]) = begin(stage).await?;
    claim(stage, &a, SHORT_LEASE_S).await?;
    stage.record(
        &a.who,
        did("stalls, in a long pause"),
        &["select pg_sleep(5)"],
        Some(SessionStage::Stalled),
    );
    wait_for_expiry(&producer).await?;
    let has_taken = claim(stage, &b, LONG_LEASE_S).await?;
    stage.tick(has_taken);
    send(stage, &b).await?;

    let deliveries = send(stage, &a).await?;
    let has_a_written = record_sent(stage, &a).await?;
    stage.tick(!has_a_written);
    let has_b_written = record_sent(stage, &b).await?;
    let message = look(stage, &producer).await?;
    stage.tick(has_b_written && message.status == "SENT");
    stage.tick(deliveries == 2);
    Ok(stage.session.batch(sql::FORGET_RELAYS, DEADLINE).await?)
}

pub(super) async fn crash_after_send(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    let (producer, [a, b]) = begin(stage).await?;
    claim(stage, &a, SHORT_LEASE_S).await?;
    send(stage, &a).await?;
    stage.record(&a.who, did("dies before it records that"), &[sql::DIE], Some(SessionStage::Dead));
    // The session ends before it can answer.
    let has_died = a.session.batch(sql::DIE, DEADLINE).await.is_err();
    let message = look(stage, &producer).await?;
    stage.tick(
        has_died && message.status == "PROCESSING" && message.holder.as_deref() == Some(Lesson::RELAYS[0]),
    );

    wait_for_expiry(&producer).await?;
    let has_taken = claim(stage, &b, LONG_LEASE_S).await?;
    let deliveries = send(stage, &b).await?;
    stage.tick(has_taken && deliveries == 2);
    record_sent(stage, &b).await?;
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

/// Returns whether it has got the message.
async fn claim(stage: &mut Stage<'_>, worker: &Actor, lease_s: u64) -> Result<bool, DemoError> {
    let name = if let Who::Worker(name) = &worker.who { name.as_str() } else { "" };
    let statements = [sql::FORGET_MESSAGE, &sql::claim_message(name, lease_s)];
    for statement in statements {
        worker.session.batch(statement, DEADLINE).await?;
    }
    let messages = count_rows(worker, sql::SHOW_MINE).await?;
    let text = format!("claims {}, with a new token, for {lease_s} s", counted(messages, "message"));
    stage.record(&worker.who, did(text), &statements, Some(SessionStage::Working));
    sleep(PAUSE / 2).await;
    Ok(messages == 1)
}

/// Returns how often the receiver has got the message.
async fn send(stage: &mut Stage<'_>, worker: &Actor) -> Result<i32, DemoError> {
    let rows = worker.session.query(sql::SEND_MESSAGE, &[]).await?;
    let deliveries = rows.first().map_or(Ok(0), |row| column(row, "deliveries"))?;
    let text = format!("sends it: delivery {deliveries} of this key");
    stage.record(&worker.who, did(text), &[sql::SEND_MESSAGE], Some(SessionStage::Working));
    sleep(PAUSE / 2).await;
    Ok(deliveries)
}

/// Returns whether the write has counted.
async fn record_sent(stage: &mut Stage<'_>, worker: &Actor) -> Result<bool, DemoError> {
    let rows = count_rows(worker, sql::RECORD_SENT).await?;
    let text = format!("writes \"sent\" with its token, and changes {}", counted(rows, "row"));
    stage.record(&worker.who, did(text), &[sql::RECORD_SENT], Some(SessionStage::Idle));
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
