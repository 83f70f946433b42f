//! Reads the channels that are named in triggers, and in the last statements of the sessions.

use std::collections::BTreeSet;

use tokio_postgres::types::Json;

use super::names::fits;
use crate::postgres::{Error, Fields, Session, column, fill, raw_text};
use crate::queue::profile::{Code, Shape, literals, squash};
use crate::text::{channel_after, channel_problem, without_line_comments};

const TRIGGERS: &str = include_str!("channel_triggers.sql");

/// A watch remembers this many claims of clients that listen.
const MAX_REMEMBERED: usize = 200;

/// The last statement of a session.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Statement {
    sql: String,
    /// Its address, role and application name.
    client: String,
    has_application_name: bool,
}

impl Statement {
    fn has_word(&self, word: &str) -> bool {
        let sql = self.sql.to_lowercase();
        sql.split(|c: char| !c.is_alphanumeric() && c != '_').any(|own| own == word.to_lowercase())
    }

    fn is_claim(&self) -> bool {
        fits(&self.sql, "skiplocked")
    }

    /// Between two claims, a worker's last statement ends a job.
    fn may_be_of_worker(&self) -> bool {
        self.is_claim() || self.has_word("update") && !self.has_word("insert")
    }

    fn may_hide_claim(&self) -> bool {
        !self.may_be_of_worker() && fits(&self.sql, "^begin ^start ^commit ^end ^rollback")
    }

    fn channels(&self) -> impl Iterator<Item = String> {
        let channels = self.sql.split(';').filter_map(|sql| channel_after("listen", sql));
        channels.filter(|name| channel_problem(name).is_none())
    }
}

/// The clients that listen on a channel work on one table, and aren't seen to claim from another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ListeningWorkers {
    /// Whether one of their sessions shows only its transactions.
    pub may_claim_elsewhere: bool,
    /// Without one, a client may be several programs.
    pub have_application_names: bool,
}

/// The last statements of the application's sessions that listen, notify or claim rows.
#[derive(Clone, Debug, Default)]
pub(super) struct Statements(Vec<Statement>);

impl Statements {
    /// They're only a hint, so a role that may not see them gets none.
    pub(super) async fn read(session: &Session) -> Result<Self, Error> {
        let sql = fill!("channel_statements.sql", query = raw_text("query", 2048));
        let rows = match session.query_catalog(&sql, &[]).await {
            Err(e) if e.is_session_lost() => return Err(e),
            rows => rows.unwrap_or_default(),
        };
        let mut all = Vec::new();
        for row in &rows {
            all.push(Statement {
                sql: without_line_comments(&row.text(0)?.unwrap_or_default()),
                client: column(row, "client")?,
                has_application_name: column(row, "has_name")?,
            });
        }
        Ok(Self(all))
    }

    /// Each is a client's name and its statement.
    #[cfg(test)]
    pub(super) fn of(sessions: &[(&str, &str)]) -> Self {
        let statement = |(client, sql): &(&str, &str)| Statement {
            sql: (*sql).to_owned(),
            client: (*client).to_owned(),
            has_application_name: !client.is_empty(),
        };
        Self(sessions.iter().map(statement).collect())
    }

    fn about<'a>(&'a self, table: &'a str) -> impl Iterator<Item = &'a Statement> {
        self.0.iter().filter(move |statement| statement.has_word(table))
    }

    pub(super) fn listening_workers(&self, channel: &str, table: &str) -> Option<ListeningWorkers> {
        let listeners = self.0.iter().filter(|statement| statement.channels().any(|own| own == channel));
        let clients = BTreeSet::from_iter(listeners.map(|statement| &statement.client));
        let theirs = || self.0.iter().filter(|statement| clients.contains(&statement.client));
        let work_here = theirs().any(|statement| statement.may_be_of_worker() && statement.has_word(table));
        let claim_elsewhere = theirs().any(|statement| statement.is_claim() && !statement.has_word(table));
        (work_here && !claim_elsewhere).then(|| ListeningWorkers {
            may_claim_elsewhere: theirs().any(Statement::may_hide_claim),
            have_application_names: theirs().all(|statement| statement.has_application_name),
        })
    }

    /// Whether a session takes rows of this table with SKIP LOCKED.
    pub(super) fn claim_from(&self, table: &str) -> bool {
        self.about(table).any(Statement::is_claim)
    }

    /// The channels that are notified by statements about this table.
    pub(super) fn notified_with(&self, table: &str) -> Vec<String> {
        self.about(table).flat_map(|statement| notified_in(&statement.sql)).collect()
    }

    /// The channels that are notified by statements about no table.
    pub(super) fn notified_alone(&self) -> Vec<String> {
        let alone = self.0.iter().filter(|statement| fits(&statement.sql, "^notify ^selectpgnotify+!from"));
        alone.flat_map(|statement| notified_in(&statement.sql)).collect()
    }

    /// The channels on which sessions listen.
    pub(super) fn listened_to(&self) -> BTreeSet<String> {
        self.0.iter().flat_map(Statement::channels).collect()
    }

    /// Keeps the claims of an earlier read, because a session shows one only until its next statement.
    pub(super) fn add_claims_of(&mut self, earlier: Self) {
        for statement in earlier.0.into_iter().filter(Statement::may_be_of_worker).take(MAX_REMEMBERED) {
            let is_connected = self.0.iter().any(|other| other.client == statement.client);
            if is_connected && !self.0.contains(&statement) {
                self.0.push(statement);
            }
        }
    }

    pub(super) fn notified(&self) -> Vec<String> {
        self.0.iter().flat_map(|statement| notified_in(&statement.sql)).collect()
    }
}

/// A channel that belongs to a table.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TableChannel {
    pub relation: String,
    pub channel: String,
}

impl TableChannel {
    /// Reads the channels that the triggers of all tables notify. `None` if that fails.
    pub(super) async fn read_triggers(session: &Session) -> Result<Option<Vec<Self>>, Error> {
        let rows = match session.query_catalog(TRIGGERS, &[]).await {
            Ok(rows) => rows,
            Err(e) if e.is_session_lost() => return Err(e),
            Err(_) => return Ok(None),
        };
        let mut all = Vec::new();
        for row in rows {
            let Json::<Shape>(shape) = row.field(0)?;
            for channel in shape.code.iter().flat_map(|code| notified_by(code, &shape.table)) {
                all.push(Self { relation: shape.relation(), channel });
            }
        }
        Ok(Some(all))
    }
}

fn notified_in(statement: &str) -> Vec<String> {
    notified_by(&Code { text: statement.to_owned(), ..Code::default() }, "")
}

/// The channel of each `pg_notify` or NOTIFY, unless the code computes it.
pub(super) fn notified_by(code: &Code, table: &str) -> Vec<String> {
    let text = without_line_comments(&code.text);
    let channels = text.to_ascii_lowercase().match_indices("notify").map(|(at, _)| at).collect::<Vec<_>>();
    let at_place = |at: usize| {
        let (before, from) = text.split_at(at);
        if !before.to_ascii_lowercase().ends_with("pg_") {
            let is_statement = !before.ends_with(|c: char| c.is_alphanumeric() || c == '_');
            return channel_after("notify", from.split([',', ';']).next()?).filter(|_| is_statement);
        }
        let argument = from.split_once('(')?.1.split(',').next()?.trim();
        match squash(argument).trim_end_matches("text") {
            "tgtablename" => Some(table.to_owned()),
            "tgargv0" => literals(code.call.rsplit_once("EXECUTE")?.1).into_iter().next(),
            _ if argument.starts_with('\'') && !argument.contains("||") => {
                literals(argument).into_iter().next()
            }
            _ => None,
        }
    };
    channels.into_iter().filter_map(at_place).filter(|name| channel_problem(name).is_none()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_channel_is_taken_only_if_the_code_spells_it_out() {
        for (text, expected) in [
            ("begin perform pg_notify('new_job', new.id::text); end", Some("new_job")),
            ("BEGIN NOTIFY \"New Job\"; END", Some("New Job")),
            ("begin notify Work, 'x'; end", Some("work")),
            ("begin perform pg_notify(TG_TABLE_NAME, ''); end", Some("mails")),
            ("begin perform pg_notify(tg_argv[0], ''); end", Some("from_argument")),
            ("begin perform pg_notify('jobs_' || new.queue, ''); end", None),
            ("begin -- notify nobody\n new.should_notify := true; end", None),
        ] {
            let call =
                "CREATE TRIGGER t AFTER INSERT ON mails EXECUTE FUNCTION f('from_argument')".to_owned();
            let found = notified_by(&Code { text: text.to_owned(), call }, "mails");
            assert_eq!(found.first().map(String::as_str), expected, "{text}");
        }
    }
}
