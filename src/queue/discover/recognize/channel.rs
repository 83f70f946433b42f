//! Reads the channels that are named in triggers, and in the last statements of the sessions.

use std::collections::BTreeSet;

use tokio_postgres::types::Json;

use super::names::fits;
use crate::postgres::{Error, Fields, Session, fill, raw_text};
use crate::queue::profile::{Code, Shape, literals, squash};
use crate::text::{channel_after, channel_problem, without_line_comments};

const TRIGGERS: &str = include_str!("channel_triggers.sql");

/// The last statements of the application's sessions that listen, notify or claim rows.
#[derive(Clone, Debug, Default)]
pub(super) struct Statements(Vec<String>);

impl Statements {
    /// They're only a hint, so a role that may not see them gets none.
    pub(super) async fn read(session: &Session) -> Result<Self, Error> {
        let sql = fill!("channel_statements.sql", query = raw_text("query", 2048));
        let rows = match session.query_catalog(&sql, &[]).await {
            Err(e) if e.is_session_lost() => return Err(e),
            rows => rows.unwrap_or_default(),
        };
        let texts = rows.iter().filter_map(|row| row.text(0).ok().flatten());
        Ok(Self(texts.map(|sql| without_line_comments(&sql)).collect()))
    }

    fn about<'a>(&'a self, table: &str) -> impl Iterator<Item = &'a String> + use<'a> {
        let table = table.to_lowercase();
        self.0.iter().filter(move |sql| {
            sql.to_lowercase().split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == table)
        })
    }

    /// Whether a session takes rows of this table with SKIP LOCKED.
    pub(super) fn claim_from(&self, table: &str) -> bool {
        self.about(table).any(|sql| fits(sql, "skiplocked"))
    }

    /// The channels that are notified by statements about this table.
    pub(super) fn notified_with(&self, table: &str) -> Vec<String> {
        self.about(table).flat_map(|sql| notified_in(sql)).collect()
    }

    /// The channels that are notified by statements about no table.
    pub(super) fn notified_alone(&self) -> Vec<String> {
        let alone = self.0.iter().filter(|sql| fits(sql, "^notify ^selectpgnotify+!from"));
        alone.flat_map(|sql| notified_in(sql)).collect()
    }

    /// The channels on which sessions listen.
    pub(super) fn listened_to(&self) -> BTreeSet<String> {
        let each = self.0.iter().flat_map(|sql| sql.split(';'));
        let channels = each.filter_map(|sql| channel_after("listen", sql));
        channels.filter(|name| channel_problem(name).is_none()).collect()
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

/// The channels that triggers and sessions have shown so far.
#[derive(Default)]
pub(crate) struct ChannelSigns {
    of_triggers: BTreeSet<TableChannel>,
    of_sessions: BTreeSet<String>,
}

impl ChannelSigns {
    /// Returns whether any is new.
    pub(crate) async fn add_current(&mut self, session: &Session) -> Result<bool, Error> {
        let (triggers, statements) =
            tokio::try_join!(TableChannel::read_triggers(session), Statements::read(session))?;
        let before = self.of_triggers.len() + self.of_sessions.len();
        self.of_triggers.extend(triggers.unwrap_or_default());
        self.of_sessions.extend(statements.listened_to());
        self.of_sessions.extend(statements.0.iter().flat_map(|sql| notified_in(sql)));
        Ok(self.of_triggers.len() + self.of_sessions.len() > before)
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
