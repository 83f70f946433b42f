//! What pgwake tells a library's workers: wake-ups and pauses.

use pgwake::queue::open_all;
use pgwake::queue::profile::{BUILTIN, Profile};

use crate::support;
use crate::support::library::{database_of, the_one};
use crate::support::listening::{Listening, config};
use crate::support::one_sample::figures;
use crate::support::queue::{ask, release_expired, run, session};

/// The TOML text of River's built-in profile.
fn river() -> &'static str {
    BUILTIN.iter().find(|(name, _)| *name == "river").unwrap().1
}

/// River's profile, changed to use one channel per queue.
fn river_by_queue() -> Profile {
    let text = river();
    let channel = "channel = \"{schema}.river_insert\"";
    assert!(text.contains(channel));
    let of_queues = "channels_sql = \"select 'river:' || queue from {schema}.river_job group by queue order by 1 desc\"\n\
                     wake_on = \"'river:' || g.queue\"";
    Profile::parse(&text.replace(channel, of_queues), "mine.toml").unwrap()
}

#[tokio::test]
async fn a_bulk_release_wakes_each_affected_queue_once() {
    let db = database_of("river").await;
    let (client, session) = (db.connect().await, session(&db).await);
    run(
        &client,
        "update river_job set queue = 'bulk', attempted_at = now() - interval '2 hours' where id = 11",
    )
    .await;
    let queue = the_one(&session, "river").await;
    let channel = queue.channel().unwrap().to_owned();
    let (listening, _) =
        Listening::up(config(db.conninfo(), &[&channel, "river:default", "river:bulk"])).await;
    let heard = |channel: &'static str| {
        listening.told.wakes().iter().filter(|w| w.channel == channel).map(|w| w.count).sum::<u64>()
    };
    assert_eq!(release_expired(&session, &queue, None).await, 2);
    run(&client, "select pg_notify('river:bulk', 'the end')").await;
    listening.told.until("the end", |_| (heard("river:bulk") == 1).then_some(())).await;
    assert_eq!(heard("public.river_insert"), 2, "one for each queue");
    assert_eq!(heard("river:default"), 0);

    // Repeat with one channel per queue.
    run(&client, "update river_job set state = 'running', attempted_at = now() - interval '2 hours', finalized_at = null where id in (10, 11)").await;
    let found = open_all(&session, &[river_by_queue()]).await.unwrap();
    let [queue] = &found[..] else { panic!("{}", found.len()) };
    assert_eq!(queue.channels().collect::<Vec<_>>(), ["river:slow", "river:default", "river:bulk"]);
    assert_eq!(release_expired(&session, queue, None).await, 2);
    run(&client, "select pg_notify('public.river_insert', 'the end')").await;
    listening.told.until("the end", |_| (heard("public.river_insert") == 3).then_some(())).await;
    assert_eq!((heard("river:default"), heard("river:bulk")), (1, 2));
}

#[tokio::test]
async fn a_manual_wakeup_is_sent_only_if_its_payload_needs_no_job() {
    for (name, is_sent) in [("river", false), ("oban", false), ("solid-queue", false), ("pgmq", true)] {
        let db = database_of(name).await;
        let session = session(&db).await;
        let queue = the_one(&session, if name == "pgmq" { "pgmq:orders" } else { name }).await;
        assert_eq!(queue.wake_refusal().is_none(), is_sent, "{name}: {:?}", queue.wake_refusal());
        let channels: Vec<&str> = queue.channels().collect();
        let (listening, _) = match channels.is_empty() {
            true => Listening::up(config(db.conninfo(), &["other"])).await,
            false => Listening::up(config(db.conninfo(), &channels)).await,
        };
        assert_eq!(queue.wake(&session).await.unwrap(), is_sent, "{name}");
        let end = channels.first().unwrap_or(&"other");
        session.batch(&format!("notify \"{end}\", 'the end'"), support::DEADLINE).await.unwrap();
        let total = |t: &support::listening::Told| t.wakes().iter().map(|w| w.count).sum::<u64>();
        let expected = 1 + u64::from(is_sent);
        listening.told.until("both", |t| (total(t) >= expected).then_some(())).await;
        assert_eq!(total(&listening.told), expected, "{name}");
    }
}

#[tokio::test]
async fn pausing_uses_the_pause_tables_of_river_and_solid_queue() {
    for (library, table) in
        [("river", "river_queue where paused_at is not null"), ("solid-queue", "solid_queue_pauses")]
    {
        let db = database_of(library).await;
        let client = db.connect().await;
        let session = session(&db).await;
        let queue = the_one(&session, library).await;
        assert_eq!(figures(&db)["ready"]["value"], 5);
        assert!(queue.set_paused(&session, "default", Some("me")).await.unwrap());
        assert!(!queue.set_paused(&session, "default", Some("me")).await.unwrap(), "only once");
        assert_eq!(ask(&client, &format!("select count(*) from {table}")).await.as_deref(), Some("1"));
        let pauses = queue.pauses(&session).await.unwrap();
        assert!(pauses[0].covers("default/mail") && !pauses[0].covers("defaults"), "{pauses:?}");
        let left = figures(&db);
        assert_eq!(left["paused"]["value"], 5, "{left}");
        assert!(left["oldest_ready_job_age_seconds"]["value"].is_null(), "{left}");
        assert!(queue.set_paused(&session, "default", None).await.unwrap());
        assert_eq!(queue.pauses(&session).await.unwrap(), []);
    }
}
