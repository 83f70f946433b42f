//! Tests of what lies between pgwake and the server: does a wake-up arrive, does a pooler share backends, do two
//! connection strings lead to the same database?

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use tokio::time::{sleep, timeout};
use tokio_postgres::types::Type;

use super::conninfo::Conninfo;
use super::error::{Error, Fields};
use super::session::{Purpose, Session};
use crate::model::Wake;
use crate::text::{clean, quote_ident};

const WAKE_UP_LIMIT: Duration = Duration::from_secs(3);
/// How long a late wake-up may still take once the server has answered again.
const LAST_CHANCE: Duration = Duration::from_millis(250);
/// How long to listen on the channels of the queues.
const LISTEN_TIME: Duration = Duration::from_secs(1);
/// Time limit of each statement.
const DEADLINE: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Default, PartialEq)]
pub struct WakeUpTest {
    /// Time until the test wake-up arrived. `None` if it never did. If `shared` is set, no wake-up was sent.
    pub took: Option<Duration>,
    /// A pooler shares one backend between the two sessions, so LISTEN doesn't last.
    pub shared: bool,
    /// Wake-ups on the channels of the queues.
    pub others: Vec<Wake>,
}

/// Whether a pooler lets two sessions share a backend. It would give each session the backend that the other has just
/// released.
pub(super) async fn share_a_backend(one: &Session, other: &Session) -> Result<bool, Error> {
    let pid = async |session: &Session| {
        let row = session.query_catalog_one("select pg_backend_pid()", &[]).await?;
        Ok::<i32, Error>(row.get(0))
    };
    let (first, second) = (pid(one).await?, pid(other).await?);
    Ok(first == second || pid(one).await? != first)
}

/// Identity of a database. A standby has the same `system_identifier` as its primary.
const DATABASE_IDENTITY: &str =
    "select current_database()::text, pg_is_in_recovery(), pg_postmaster_start_time(),
                            (select system_identifier from pg_control_system())";

/// Describes what `listen` is connected to, if it differs from `work`: wake-ups don't cross databases or servers. If
/// `work` is on a standby, `listen` may be on its primary, because a standby sends no wake-ups.
pub(super) async fn describe_difference(listen: &Session, work: &Session) -> Result<Option<String>, Error> {
    struct Identity {
        database: String,
        is_standby: bool,
        started: DateTime<Utc>,
        system: i64,
    }
    let identify = async |session: &Session| {
        let row = session.query_catalog_one(DATABASE_IDENTITY, &[]).await?;
        Ok::<_, Error>(Identity {
            database: row.field(0)?,
            is_standby: row.field(1)?,
            started: row.field(2)?,
            system: row.field(3)?,
        })
    };
    let (listen, work) = (identify(listen).await?, identify(work).await?);
    if listen.database != work.database {
        let (listen, work) = (clean(&listen.database), clean(&work.database));
        return Ok(Some(format!("database {listen}, but the queue is in {work}")));
    }
    let same = listen.system == work.system && (listen.started == work.started || work.is_standby);
    Ok((!same).then(|| "a different server from the queue's".to_owned()))
}

/// Sends a wake-up through `sender` to a new session at `conninfo`, on a channel that nobody else uses. Then listens on
/// `channels` for a second. Fails with 25006 on a standby, which sends no wake-ups.
pub async fn test_wake_up(
    sender: &Session,
    conninfo: &Conninfo,
    channels: &[String],
) -> Result<WakeUpTest, Error> {
    let listener = Session::connect(conninfo, Purpose::Listen).await?;
    if share_a_backend(&listener, sender).await? {
        // LISTEN would stay on a backend that other clients use
        listener.close().await;
        return Ok(WakeUpTest { shared: true, ..WakeUpTest::default() });
    }
    // A random name would add an entry to `pg_stat_statements` each time.
    let own = "pgwake_doctor".to_owned();
    listener.batch(&format!("listen {}", quote_ident(&own)), DEADLINE).await?;
    let sent = Instant::now();
    sender.query("select pg_notify($1, '')", &[(&own, Type::TEXT)]).await?;
    let arrives_within = async |limit| timeout(limit, listener.inbox.arrived.notified()).await.is_ok();
    let mut has_arrived = arrives_within(WAKE_UP_LIMIT).await;
    if !has_arrived {
        // The server or pgwake may have stood still. The wake-up is then late, and not lost.
        sender.query("select 1", &[]).await?;
        has_arrived = arrives_within(LAST_CHANCE).await;
    }
    let took = has_arrived.then(|| sent.elapsed());
    let listen: String =
        channels.iter().map(|channel| format!("listen {};", quote_ident(channel))).collect();
    if took.is_some() && !channels.is_empty() {
        listener.batch(&listen, DEADLINE).await?;
        sleep(LISTEN_TIME).await;
    }
    let others = listener.inbox.take().filter(|wake| wake.channel != own).collect();
    listener.close().await;
    Ok(WakeUpTest { took, shared: false, others })
}
