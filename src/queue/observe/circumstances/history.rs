//! Notices when a database's history has changed: after a fail-over, a restore or `TRUNCATE … RESTART IDENTITY`. An id or
//! a position that was remembered from before may then belong to another job.
//!
//! This serves events, rates and hints. Results don't depend on it, because they're tied to their claims.

use std::collections::HashMap;

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::model::{Origin, Trouble};
use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;

/// Only a primary knows its timeline at once. The name of a WAL file begins with the timeline, in eight hex digits.
const SERVER: &str = "\
select (select system_identifier from pg_control_system()),
       case when not pg_is_in_recovery() then left(pg_walfile_name(pg_current_wal_flush_lsn()), 8) end,
       case when not pg_is_in_recovery() then (pg_current_wal_flush_lsn() - '0/0')::int8 end";

/// $1 tables, $2 their id sequences. Reads only the catalog, so it never waits for a table's lock.
const TABLES: &str = "\
select q.relation, t.oid::int8 as oid, t.relfilenode::int8 as file, s.relfilenode::int8 as sequence_file,
       (select oid::int8 from pg_database where datname = current_database()) as database
from unnest($1::text[], $2::text[]) q(relation, sequence)
join pg_class t on t.oid = to_regclass(q.relation)
left join pg_class s on s.oid = to_regclass(q.sequence)";

const IDS_AGAIN: &str = "ids may be handed out again";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ServerPoint {
    /// The system identifier. Standbys and physical backups share it with their primary.
    cluster: i64,
    /// `None` on a standby.
    wal: Option<WalPoint>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct WalPoint {
    timeline: u32,
    /// Bytes flushed so far. A crash doesn't take this back.
    flushed: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TablePoint {
    /// A copy of a database has the same oids for its tables.
    database: i64,
    oid: i64,
    /// TRUNCATE gives a table a new file. A partitioned table has none, and shows 0.
    file: i64,
    /// A restart gives a sequence a new file.
    sequence_file: Option<i64>,
}

/// The place of a server and its queue tables in their history. Parts that couldn't be read are missing.
#[derive(Debug, Default)]
pub(crate) struct HistoryPoint {
    server: Option<Result<ServerPoint, Error>>,
    tables: HashMap<String, TablePoint>,
}

impl HistoryPoint {
    /// Reads the tables' part, and the server's part if `asks_server` is set.
    pub(crate) async fn read(session: &Session, queues: &[Queue], asks_server: bool) -> Self {
        if !asks_server {
            return Self { server: None, tables: read_tables(session, queues).await.unwrap_or_default() };
        }
        let error = match read_both(session, queues).await {
            Ok(point) => return point,
            Err(error) if error.is_session_lost() => return Self::default(),
            Err(error) => error,
        };
        // The part that fails must not hide the other.
        match read_tables(session, queues).await {
            Ok(tables) => Self { server: Some(Err(error)), tables },
            Err(_) => {
                let server = session.query_catalog_one(SERVER, &[]).await.and_then(|row| server_of(&row));
                Self { server: Some(server), ..Self::default() }
            }
        }
    }
}

async fn read_both(session: &Session, queues: &[Queue]) -> Result<HistoryPoint, Error> {
    let sql = format!("select * from ({SERVER}) s left join ({TABLES}) t on true");
    let rows = ask_about(session, &sql, queues).await?;
    Ok(HistoryPoint { server: rows.first().map(server_of), tables: tables_of(&rows)? })
}

fn server_of(row: &Row) -> Result<ServerPoint, Error> {
    let timeline = row.field::<Option<&str>>(1)?.and_then(|hex| u32::from_str_radix(hex, 16).ok());
    let wal = timeline.zip(row.field(2)?).map(|(timeline, flushed)| WalPoint { timeline, flushed });
    Ok(ServerPoint { cluster: row.field(0)?, wal })
}

async fn read_tables(session: &Session, queues: &[Queue]) -> Result<HashMap<String, TablePoint>, Error> {
    tables_of(&ask_about(session, TABLES, queues).await?)
}

async fn ask_about(session: &Session, sql: &str, queues: &[Queue]) -> Result<Vec<Row>, Error> {
    let relations: Vec<String> = queues.iter().map(|queue| queue.profile().relation()).collect();
    let sequences: Vec<Option<&str>> = queues.iter().map(Queue::id_sequence).collect();
    session.query(sql, &[(&relations, Type::TEXT_ARRAY), (&sequences, Type::TEXT_ARRAY)]).await
}

fn tables_of(rows: &[Row]) -> Result<HashMap<String, TablePoint>, Error> {
    let mut tables = HashMap::new();
    for row in rows {
        let Some(relation) = row.try_get("relation")? else { continue };
        let table = TablePoint {
            database: row.try_get("database")?,
            oid: row.try_get("oid")?,
            file: row.try_get("file")?,
            sequence_file: row.try_get("sequence_file")?,
        };
        tables.insert(relation, table);
    }
    Ok(tables)
}

/// The differences between two [`HistoryPoint`]s.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct HistoryChange {
    /// Indexes of the queues whose rows may have been replaced.
    pub queues: Vec<usize>,
    /// Texts for events. A table that was only emptied or rewritten gets none, because its ids stay unique.
    pub notes: Vec<String>,
}

/// Compares each [`HistoryPoint`] with the one before.
#[derive(Debug, Default)]
pub(crate) struct HistoryWatch {
    server: Option<ServerPoint>,
    tables: HashMap<String, TablePoint>,
    server_changes: u64,
    /// For each table, `server_changes` when it was last read. Many queues are read in batches, and all must hear of it.
    known_changes: HashMap<String, u64>,
    /// Some managed services refuse the functions for the WAL. Asking again would only fill their log.
    is_server_refused: bool,
}

impl HistoryWatch {
    pub(crate) fn asks_server(&self) -> bool {
        !self.is_server_refused
    }

    /// As of the last update.
    pub(crate) fn origin_of(&self, queue: &Queue) -> Origin {
        let wal = self.server.and_then(|server| server.wal);
        Origin {
            cluster: self.server.map(|server| server.cluster),
            timeline: wal.map(|wal| wal.timeline),
            flushed: wal.map(|wal| wal.flushed),
            table: self.tables.get(&queue.profile().relation()).map(|table| (table.database, table.oid)),
            profile: queue.hash_of_profile(),
            sql: queue.hash_of_sql(),
        }
    }

    /// Remembers `now`, which was read for `queues`, and returns what has changed.
    pub(crate) fn update(&mut self, now: HistoryPoint, queues: &[Queue]) -> HistoryChange {
        let server_note = now.server.and_then(|server| self.update_server(server));
        let mut change = HistoryChange::default();
        self.server_changes += u64::from(server_note.is_some());
        for (at, queue) in queues.iter().enumerate() {
            let relation = queue.profile().relation();
            let (was, is) = (self.tables.remove(&relation), now.tables.get(&relation).copied());
            let known_changes = self.known_changes.insert(relation.clone(), self.server_changes);
            if known_changes.is_some_and(|known| known != self.server_changes) {
                change.queues.push(at);
            } else if let Some((was, is)) = was.zip(is).filter(|(was, is)| was != is) {
                change.queues.push(at);
                change.notes.extend(table_change(was, is).map(|how| {
                    format!("{}: the table's history has changed: {how}; {IDS_AGAIN}", queue.name())
                }));
            }
            self.tables.extend(is.or(was).map(|table| (relation, table)));
        }
        match server_note {
            Some(note) => HistoryChange { queues: (0..queues.len()).collect(), notes: vec![note] },
            None => change,
        }
    }

    fn update_server(&mut self, now: Result<ServerPoint, Error>) -> Option<String> {
        let mut is = match now {
            Ok(is) => is,
            Err(error) => {
                self.is_server_refused = !error.is_session_lost() && error.trouble() != Trouble::TimedOut;
                return None;
            }
        };
        let was = self.server.unwrap_or(is);
        if was.cluster == is.cluster {
            // A standby may be promoted later. It's then compared with the last primary.
            is.wal = is.wal.or(was.wal);
        }
        self.server = Some(is);
        let how = server_change(was, is)?;
        Some(format!(
            "the server's history has changed: {how}; recent changes may be lost, and {IDS_AGAIN}"
        ))
    }
}

fn server_change(was: ServerPoint, is: ServerPoint) -> Option<String> {
    if was.cluster != is.cluster {
        return Some("another cluster answers".to_owned());
    }
    let (was, is) = was.wal.zip(is.wal)?;
    if was.timeline != is.timeline {
        let (was, is) = (was.timeline, is.timeline);
        return Some(format!("timeline {is} instead of {was}, as after a fail-over or a restore"));
    }
    (is.flushed < was.flushed).then(|| "its write-ahead log went back, as after a restore".to_owned())
}

fn table_change(was: TablePoint, is: TablePoint) -> Option<&'static str> {
    if was.oid != is.oid {
        return Some("it was created again, as by a restore");
    }
    let has_new_rows = was.file != is.file || is.file == 0;
    (has_new_rows && was.sequence_file != is.sequence_file)
        .then_some("it was truncated or rewritten together with its id sequence")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn primary(cluster: i64, timeline: u32, flushed: i64) -> ServerPoint {
        ServerPoint { cluster, wal: Some(WalPoint { timeline, flushed }) }
    }

    fn notes(points: &[ServerPoint]) -> Vec<String> {
        let mut watch = HistoryWatch::default();
        points.iter().filter_map(|point| watch.update_server(Ok(*point))).collect()
    }

    #[test]
    fn a_restart_or_a_visit_to_a_standby_changes_no_history() {
        let standby = ServerPoint { cluster: 1, wal: None };
        assert_eq!(notes(&[primary(1, 1, 100), primary(1, 1, 100), standby, primary(1, 1, 900)]), [""; 0]);
    }

    #[test]
    fn each_change_of_the_servers_history_is_reported_once() {
        let standby = ServerPoint { cluster: 1, wal: None };
        for (next, words) in [
            (primary(1, 2, 900), "timeline 2 instead of 1"),
            (primary(1, 1, 50), "went back"),
            (primary(2, 1, 900), "another cluster"),
        ] {
            let notes = notes(&[primary(1, 1, 100), standby, next, next]);
            assert!(matches!(&notes[..], [note] if note.contains(words)), "{notes:?}");
        }
    }
}
