//! Decides which channel wakes a table's workers, and which belong to other tables or purposes.

use tokio::sync::OnceCell;

use super::channel::{Statements, TableChannel, notified_by};
use super::names::{self, fits};
use super::score;
use crate::postgres::{Error, Session};
use crate::queue::profile::{Profile, Shape, squash};

/// Channels that don't announce work, unless the table has the word in its name, too.
const OTHER_PURPOSES: &str = "pgrst postgrest postgraphile hasura realtime cache invalid cable schema config setting \
                              ^ddl reload featureflag socket presence audit";
/// Channels that only a trigger or a producer can tie to a table: those of libraries, and those for results.
const OF_OTHERS: &str = "^pgwake ^oban obaninsert obansignal obanleader obangossip riverinsert rivercontrol riverleader \
                         goodjob procrastinate pgqueuer ^pgmq ^pgboss ^apalis ^bullmq ^dbos ^quelistener ^workermigrate \
                         done$ finished complet progress result cancel chat";
/// Words that any queue may have in its name.
const GENERAL: [&str; 5] = ["job", "task", "queue", "outbox", "work"];
const MAX_LISTED: i64 = 100;
const MAX_POSSIBLE: usize = 8;

#[derive(Debug, PartialEq, Eq)]
pub(in crate::queue) enum Channel {
    Found {
        name: String,
        why: &'static str,
    },
    /// The channels in use that may be this table's. There may be none.
    Unknown(Vec<String>),
}

/// Reads each kind of evidence at most once for all the queues that are opened together.
#[derive(Default)]
pub(in crate::queue) struct ChannelFinder {
    /// The tables of the profiles.
    described: Vec<String>,
    /// The channels that those name.
    stated: Vec<TableChannel>,
    statements: OnceCell<Statements>,
    /// `None` if they couldn't be read.
    tables: OnceCell<Option<Tables>>,
}

/// What else in the database a channel could belong to.
struct Tables {
    queues: Vec<Shape>,
    owned: Vec<TableChannel>,
}

impl ChannelFinder {
    pub(in crate::queue) fn beside(profiles: &[Profile]) -> Self {
        let mut finder = Self::default();
        for profile in profiles {
            if profile.seeks_channel()
                && let Some(channel) = profile.earlier_channel.clone()
            {
                finder.stated.push(TableChannel { relation: profile.relation(), channel });
            }
            if profile.layout().is_some_and(|layout| layout.channel_is_default) {
                continue;
            }
            finder.described.push(profile.relation());
            if let Some(channel) = profile.channel.clone() {
                finder.stated.push(TableChannel { relation: profile.relation(), channel });
            }
        }
        finder
    }

    /// `earlier` is the channel that was found last time. Only better evidence replaces it.
    pub(in crate::queue) async fn find(
        &self,
        session: &Session,
        shape: &Shape,
        earlier: Option<String>,
    ) -> Result<Channel, Error> {
        let table = &shape.table;
        let mut of_code = shape.code.iter().flat_map(|code| notified_by(code, table));
        if let Some(name) = of_code.find(|name| !is_about(OTHER_PURPOSES, name, table)) {
            return Ok(Channel::Found { name, why: "new rows notify it" });
        }
        let statements = self.statements.get_or_try_init(|| Statements::read(session)).await?;
        if let Some(name) = statements.notified_with(table).into_iter().find(|name| may_wake(name, table)) {
            return Ok(Channel::Found { name, why: "a session notifies it" });
        }
        let mut in_use = statements.listened_to();
        in_use.extend(statements.notified_alone());
        in_use.retain(|name| may_wake(name, table));
        if let Some(earlier) = &earlier {
            in_use.retain(|name| fitness(name, table) > fitness(earlier, table));
        }
        let mut channel = Channel::Unknown(Vec::new());
        if !in_use.is_empty()
            && let Some(tables) = self.tables.get_or_try_init(|| self.read_tables(session)).await?
        {
            channel = tables.choose(shape, in_use.into_iter().collect(), statements);
        }
        Ok(match (channel, earlier) {
            (Channel::Unknown(_), Some(name)) => Channel::Found { name, why: "it was in use earlier" },
            (channel, _) => channel,
        })
    }

    async fn read_tables(&self, session: &Session) -> Result<Option<Tables>, Error> {
        let listed = Shape::list_likely(session, score::TELLING_TABLES, names::TELLING_COLUMNS, MAX_LISTED);
        let (mut queues, mut owned) = match tokio::try_join!(listed, TableChannel::read_triggers(session)) {
            Ok((queues, Some(owned))) => (queues, owned),
            Err(e) if e.is_session_lost() => return Err(e),
            _ => return Ok(None),
        };
        queues.retain(|shape| {
            self.described.contains(&shape.relation())
                || score::weigh(shape, &names::assign(shape, true), &[], false).points >= score::SURE
        });
        owned.extend(self.stated.clone());
        Ok(Some(Tables { queues, owned }))
    }
}

impl Tables {
    fn choose(&self, shape: &Shape, mut channels: Vec<String>, statements: &Statements) -> Channel {
        let (relation, table) = (shape.relation(), &shape.table);
        channels.retain(|name| self.owned.iter().all(|it| it.channel != *name || it.relation == relation));
        for other in self.queues.iter().filter(|other| other.table != *table) {
            channels.retain(|name| {
                let is_named_after_other = likeness(name, &other.table) > likeness(name, table);
                is_of_workers(statements, name, table)
                    || !is_named_after_other && !is_of_workers(statements, name, &other.table)
            });
        }
        if let Some(name) = self.by_name(shape, channels.clone()) {
            let is_listened_to = statements.listened_to().contains(&name);
            let why = if is_listened_to { "a session listens on it" } else { "a session notifies it" };
            return Channel::Found { name, why };
        }
        // A statement may not say in which schema its table is.
        let has_namesake = self.queues.iter().any(|it| it.table == *table && it.relation() != relation);
        if !has_namesake && let Some(name) = channel_of_workers(statements, table, &channels) {
            return Channel::Found { name, why: "its workers listen on it" };
        }
        channels.sort_by_key(|name| std::cmp::Reverse(fitness(name, table)));
        channels.truncate(MAX_POSSIBLE);
        Channel::Unknown(channels)
    }

    /// The one channel that fits this table better than any other channel does, and no other queue as well.
    fn by_name(&self, shape: &Shape, mut channels: Vec<String>) -> Option<String> {
        let relation = shape.relation();
        channels.retain(|name| is_named_for(name, &shape.table));
        for other in self.queues.iter().filter(|other| other.relation() != relation) {
            let has_channel = self.owned.iter().any(|it| it.relation == other.relation());
            channels.retain(|name| {
                let theirs = likeness(name, &other.table);
                if other.table == shape.table {
                    return theirs > 0 && !squash(name).contains(&squash(&other.schema));
                }
                likeness(name, &shape.table) > theirs || theirs == 0 && has_channel
            });
        }
        only_best(channels, &shape.table)
    }
}

fn only_best(mut channels: Vec<String>, table: &str) -> Option<String> {
    let best = channels.iter().map(|name| fitness(name, table)).max()?;
    channels.retain(|name| fitness(name, table) == best);
    if channels.len() == 1 { channels.pop() } else { None }
}

/// The one of these channels on which the table's workers listen.
pub(super) fn channel_of_workers(
    statements: &Statements,
    table: &str,
    channels: &[String],
) -> Option<String> {
    let theirs = channels.iter().filter(|name| is_of_workers(statements, name, table));
    only_best(theirs.cloned().collect(), table)
}

/// A client may do other things, too. The less is known about it, the better the channel's name has to fit.
fn is_of_workers(statements: &Statements, channel: &str, table: &str) -> bool {
    statements.listening_workers(channel, table).is_some_and(|workers| {
        let is_plausible = workers.have_application_names || fitness(channel, table) > 0;
        is_named_for(channel, table) || is_plausible && !workers.may_claim_elsewhere
    })
}

fn is_about(patterns: &str, channel: &str, table: &str) -> bool {
    patterns.split(' ').any(|pattern| fits(channel, pattern) && !fits(table, pattern))
}

fn may_wake(channel: &str, table: &str) -> bool {
    // Graphile Worker's channel differs from a usual name only by its colon.
    channel != "jobs:insert"
        && !is_about(OTHER_PURPOSES, channel, table)
        && !is_about(OF_OTHERS, channel, table)
}

/// That a session listens on a channel says nothing about a table. Their names must tie them together: the channel has the
/// table's name or its word for work, or any such word if the table has no other.
fn is_named_for(channel: &str, table: &str) -> bool {
    let is_only_general = GENERAL.contains(&squash(table).trim_end_matches('s'));
    let mut words = GENERAL.into_iter().chain(["wake"]).filter(|word| fits(channel, word));
    likeness(channel, table) > 0 || words.any(|word| is_only_general || fits(table, word))
}

/// A channel that's named after the table comes first, and then one that's named like work.
fn fitness(channel: &str, table: &str) -> usize {
    let is_for_work = GENERAL.iter().any(|word| fits(channel, word)) || fits(channel, "wake");
    likeness(channel, table) * 2 + usize::from(is_for_work) + usize::from(channel == table)
}

/// The length of the table's name if the channel has it, with or without its general words. Otherwise 0.
fn likeness(channel: &str, table: &str) -> usize {
    let channel = squash(channel);
    let mut name = squash(table).trim_end_matches('s').to_owned();
    if channel.contains(&name) {
        return name.len();
    }
    for word in GENERAL {
        name = name.replace(word, "");
    }
    if name.len() >= 3 && channel.contains(&name) { name.len() } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(name: &str) -> Shape {
        Shape { schema: "public".to_owned(), table: name.to_owned(), ..Shape::default() }
    }

    #[test]
    fn a_channel_is_taken_only_if_nothing_else_can_own_it() {
        for (others, channels, expected) in [
            ("", "billing_ready pgrst", None),
            ("", "prices work_available", Some("work_available")),
            ("", "prices stock", None),
            ("", "jobs_cache_invalidation good_job job_done pgwake_work", None),
            ("", "from_reports", None),
            ("reports", "work_available", Some("work_available")),
            ("email_queue", "work_available", None),
            ("email_queue", "email_jobs", None),
            ("email_queue", "email_jobs new_job", Some("new_job")),
        ] {
            let owned = vec![TableChannel {
                relation: table("reports").relation(),
                channel: "from_reports".to_owned(),
            }];
            let tables = Tables { queues: others.split_whitespace().map(table).collect(), owned };
            let in_use =
                channels.split(' ').filter(|name| may_wake(name, "jobs")).map(str::to_owned).collect();
            let found = match tables.choose(&table("jobs"), in_use, &Statements::default()) {
                Channel::Found { name, .. } => Some(name),
                Channel::Unknown(_) => None,
            };
            assert_eq!(found.as_deref(), expected, "{channels} beside {others}");
        }
    }

    #[test]
    fn a_channel_that_fits_two_tables_goes_to_the_one_that_its_listener_claims_from() {
        const CHANNEL: &str = "billing_work_available";
        const JOBS: &str =
            "update jobs set status = 'running' where id in (select id from jobs for update skip locked)";
        const OUTBOX: &str = "select id from match_outbox for update skip locked";
        let tables = Tables { queues: vec![table("jobs"), table("match_outbox")], owned: Vec::new() };
        for (sessions, expected) in [
            (&[][..], ["maybe", "maybe"]),
            (&[("worker", JOBS), ("relay", OUTBOX)], ["yes", "no"]),
            (&[("worker", JOBS), ("worker", "COMMIT")], ["yes", "no"]),
            (&[("worker", OUTBOX), ("relay", JOBS)], ["no", "yes"]),
            (&[("worker", JOBS), ("worker", OUTBOX)], ["maybe", "maybe"]),
            (&[("worker", "COMMIT"), ("worker", OUTBOX)], ["maybe", "maybe"]),
            (&[("other", JOBS)], ["maybe", "maybe"]),
        ] {
            let listen = format!("LISTEN {CHANNEL}");
            let statements = Statements::of(&[sessions, &[("worker", listen.as_str())]].concat());
            let answers = ["jobs", "match_outbox"].map(|name| {
                match tables.choose(&table(name), vec![CHANNEL.to_owned()], &statements) {
                    Channel::Found { .. } => "yes",
                    Channel::Unknown(possible) if possible.is_empty() => "no",
                    Channel::Unknown(_) => "maybe",
                }
            });
            assert_eq!(answers, expected, "{sessions:?}");
        }
    }
}
