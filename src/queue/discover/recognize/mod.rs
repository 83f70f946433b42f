//! Recognizes queues in tables that no profile describes.
//!
//! `names` gives roles to columns, and `sample` reads rows. From those, `guess` makes a layout, with `states` for the
//! words and `clocks` for the times. `score` says whether the table is a queue at all. These rules do no I/O.

mod answers;
mod assumptions;
mod channel;
mod channel_finder;
mod channel_signs;
mod clocks;
mod column_roles;
mod defaults;
mod draft;
mod fencing;
mod guess;
mod holding;
mod job_type;
mod life;
mod memory;
mod mistakes;
mod names;
mod order;
mod questions;
mod records;
mod retries;
mod revision;
mod sample;
mod score;
mod state_table;
mod states;
mod suggest;
mod text_times;
mod topic;
mod waiting;

use futures_util::future::join_all;
pub(super) use names::priority;
use tokio::try_join;

use crate::model::ErrorDetails;
use crate::postgres::{Error, Session, sqlstate};
use crate::queue::Queue;
use crate::queue::profile::{Layout, Shape};
use crate::text::{clean, sql_name};
pub(super) use assumptions::confirm_assumptions;
use channel::Statements;
pub(in crate::queue) use channel_finder::{Channel, ChannelFinder};
pub(crate) use channel_signs::ChannelSigns;
pub(super) use clocks::{clocks_of, clocks_to_write, is_zone_in_catalog};
pub(crate) use draft::Draft;
pub(in crate::queue) use draft::name_state_column;
pub(super) use fencing::choose_fencing;
pub(super) use guess::limit_in_index;
pub(super) use memory::Memory;
pub(crate) use mistakes::find_mistakes;
pub(super) use names::{failure_counts, last_run, out_marks};
pub(super) use names::{fits, is_cancel_mark, is_lease_end, is_step_of_work, may_name_worker};
pub(super) use order::{find_order, is_default_order};
pub(crate) use revision::{Revision, Seen};
pub(in crate::queue) use sample::ServerTime;
pub(super) use sample::sampled_rows;
pub(super) use states::read_words;
pub use suggest::suggest_profile;
pub(super) use text_times::find_forms;
pub(super) use waiting::Waiting;

/// Number of tables whose columns are read.
const MAX_LISTED: i64 = 300;
/// Number of tables whose rows are sampled.
const MAX_SAMPLED: usize = 20;

/// The tables of a database that look like queues, the most likely first.
#[derive(Debug, Default)]
pub(crate) struct Candidates {
    pub drafts: Vec<Draft>,
    /// Tables that look like queues by their columns, each with the reason why its rows weren't read.
    pub unread: Vec<(String, Error)>,
    /// Whether there are more likely tables than were looked at.
    pub is_cut: bool,
}

impl Candidates {
    /// Looks at all tables except those that `is_known` accepts, by schema and name.
    pub(crate) async fn find(
        session: &Session,
        is_known: &(dyn Fn(&str, &str) -> bool + Sync),
    ) -> Result<Self, Error> {
        let listed = Shape::list_likely(session, score::TELLING_TABLES, names::TELLING_COLUMNS, MAX_LISTED);
        let (listed, statements) = try_join!(listed, Statements::read(session))?;
        let by_names = |shape: Shape| {
            let is_claimed = statements.claim_from(&shape.table);
            (score::weigh(&shape, &names::assign(&shape, true), &[], is_claimed).points, shape)
        };
        let unknown = listed.iter().filter(|shape| !is_known(&shape.schema, &shape.table)).cloned();
        let mut likely: Vec<_> =
            unknown.map(by_names).filter(|(points, _)| *points >= score::CLOSE).collect();
        likely.sort_by_key(|(points, _)| std::cmp::Reverse(*points));
        let is_cut = likely.get(MAX_SAMPLED).is_some_and(|(points, _)| *points >= score::SURE);
        likely.truncate(MAX_SAMPLED);
        let look = async |(points, mut shape): (i32, Shape)| {
            let table = clean(&format!("{}.{}", sql_name(&shape.schema), sql_name(&shape.table)));
            let draft = async {
                shape.add_details(session).await?;
                if !shape.may_read {
                    // The server would log an error at each search.
                    let why = format!("permission denied for table {}", clean(&shape.table));
                    return Err(Error::Statement(ErrorDetails::new(
                        Some(sqlstate::INSUFFICIENT_PRIVILEGE),
                        why,
                    )));
                }
                Draft::guess(session, shape, &statements, Memory::default()).await
            };
            draft.await.map_err(|error| (points, table, error))
        };
        let mut found = Self { is_cut, ..Self::default() };
        for draft in join_all(likely.into_iter().map(|one| Box::pin(look(one)))).await {
            match draft {
                Ok(draft) => found.drafts.extend(Some(draft).filter(Draft::comes_close)),
                Err((.., error)) if error.is_session_lost() => return Err(error),
                // Its state words might have given it the last point.
                Err((points, table, error)) => {
                    found.unread.extend((points >= score::SURE - 1).then_some((table, error)))
                }
            }
        }
        for draft in &mut found.drafts {
            if !statements.claim_from(&draft.shape.table) {
                draft.rule_out_archive(&listed);
            }
        }
        found.drafts.sort_by_key(|draft| (draft.doubt().is_some(), std::cmp::Reverse(draft.points())));
        let best = found.sure().map(Draft::points).max().unwrap_or(0);
        for draft in &mut found.drafts {
            draft.weigh_doubt(best);
        }
        found.drafts.sort_by_key(|draft| (draft.doubt().is_some(), draft.is_doubtful().is_some()));
        Ok(found)
    }

    /// A table that only just counts as a queue raises no alerts beside one that has a profile.
    pub(crate) fn weigh_beside_known_queue(&mut self) {
        for draft in &mut self.drafts {
            draft.weigh_doubt(i32::MAX);
        }
    }

    /// The tables that pgwake would open by itself.
    pub(crate) fn sure(&self) -> impl Iterator<Item = &Draft> {
        self.drafts.iter().filter(|draft| draft.doubt().is_none())
    }
}

impl Draft {
    /// Guesses how to read a table that somebody has named, as in SQL. `None`: there's no such table.
    pub(in crate::queue) async fn of_table(
        session: &Session,
        name: &str,
        memory: Memory,
    ) -> Result<Option<Self>, Error> {
        let (shape, statements) = try_join!(Shape::find(session, name), Statements::read(session))?;
        let Some(shape) = shape else { return Ok(None) };
        let mut draft = Self::guess(session, shape, &statements, memory).await?;
        draft.choose_name(&|name| crate::queue::profile::BUILTIN.iter().any(|(known, _)| *known == name));
        Ok(Some(draft))
    }

    /// The draft of an open queue. `None` for a profile in SQL, and if the table is gone.
    pub(crate) async fn of_queue(session: &Session, queue: &Queue) -> Result<Option<Self>, Error> {
        let (profile, channels) = (queue.profile(), &queue.inner.channels);
        let Some(layout) = profile.layout() else { return Ok(None) };
        let Some(shape) = Shape::find(session, &profile.relation()).await? else { return Ok(None) };
        let (name, schema) = (Some(profile.name.clone()), Some(profile.schema.clone()));
        let layout = Layout {
            name,
            schema,
            table: profile.table.clone(),
            channel: channels.main.clone(),
            ..layout.clone()
        };
        let mut draft = Self::of_layout(session, shape, &layout).await?;
        draft.reading.why_channel = channels.why.map(topic::Why::Evidence).unwrap_or_default();
        draft.possible_channels.clone_from(&channels.possible);
        Ok(Some(draft))
    }
}

/// Adds to `[times]` what the rows show about the columns that it doesn't name.
pub(super) async fn settle_clocks(
    session: &Session,
    shape: &Shape,
    layout: &mut Layout,
) -> Result<(), Error> {
    layout.times = Draft::of_layout(session, shape.clone(), layout).await?.layout().times.clone();
    Ok(())
}
