//! Settles the wake-up channels of a queue: those of its profile, or what the database shows.

use super::recognize::{Channel, ChannelFinder};
use crate::postgres::{Error, Fields, Session};
use crate::queue::profile::{Profile, Shape};
use crate::text::{channel_problem, quote_literal};

/// Maximum number of channels per queue.
const MOST: usize = 1_000;

#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct Channels {
    /// Without one, workers find jobs only by the fallback scan.
    pub main: Option<String>,
    pub others: Vec<String>,
    /// The evidence, if the main one was found in the database.
    pub why: Option<&'static str>,
    /// Nothing shows that producers use the profile's default channel.
    pub is_assumed: bool,
    /// The channels in use that may be the table's, if nothing shows which is.
    pub possible: Vec<String>,
    pub cut_at: Option<usize>,
}

impl Channels {
    /// Looks for the channel of an application's table, if its profile leaves that open.
    pub(super) async fn find(
        session: &Session,
        profile: &Profile,
        shape: Option<&Shape>,
        finder: &ChannelFinder,
    ) -> Result<Self, Error> {
        let stated = Self { main: profile.channel.clone(), ..Self::default() };
        if !profile.seeks_channel() {
            return Ok(stated);
        }
        let Some(shape) = shape else { return Ok(stated) };
        Ok(match Box::pin(finder.find(session, shape, profile.earlier_channel.clone())).await? {
            Channel::Found { name, why } => Self {
                others: Vec::from_iter(stated.main.filter(|default| *default != name)),
                main: Some(name),
                why: Some(why),
                ..Self::default()
            },
            Channel::Unknown(possible) => Self { is_assumed: stated.main.is_some(), possible, ..stated },
        })
    }

    /// Runs a profile's query for its channels.
    pub(super) async fn read(session: &Session, query: &str) -> Result<Self, Error> {
        let sql = format!("select c.name::text from ({query}) c(name) limit {MOST} + 1");
        session.doubt(&sql);
        let rows = match session.query(&sql, &[]).await {
            Err(e) if e.is_session_lost() => return Err(e),
            // Another version of the library may store its channels elsewhere. The queue can be shown without them.
            Err(_) => return Ok(Self::default()),
            Ok(rows) => rows,
        };
        let names = rows.iter().map(|row| row.text(0)).collect::<Result<Vec<_>, _>>().unwrap_or_default();
        // A name that is invalid for LISTEN is also invalid for NOTIFY, so dropping it loses no wake-ups.
        let mut names = names.into_iter().flatten().filter(|name| channel_problem(name).is_none());
        let main = names.next();
        let others = names.by_ref().take(MOST - 1).collect();
        Ok(Self { main, others, cut_at: names.next().map(|_| MOST), ..Self::default() })
    }

    /// The argument for `pg_notify`. Beside a channel that was found, workers may still listen on the default one.
    pub(super) fn wake_sql(&self) -> Option<String> {
        let main = quote_literal(self.main.as_deref()?);
        match self.others.first() {
            Some(default) if self.why.is_some() => {
                Some(format!("unnest(array[{main}, {}])", quote_literal(default)))
            }
            _ => Some(main),
        }
    }
}
