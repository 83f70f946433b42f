//! Says what a worker or an action would write into a hand-written table, and whether the rows speak against it.

use tokio::try_join;

use super::recognize::{ServerTime, clocks_to_write, confirm_assumptions};
use super::work_terms::describe_work;
use super::writes::{Comparison, Harm};
use super::zone::zone_setting;
use crate::model::{JobAction, LikelyHarm, WorkReview, WriteNeed};
use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;
use crate::queue::profile::{Clocks, Layout, LayoutSql, Role, Shape, Transition};
use crate::text::{clean, sentence};

/// What the rows say against some writes, in sentences.
#[derive(Debug, Default)]
pub(crate) struct WriteReview {
    /// Why pgwake doesn't write, and what to set. Not a sentence.
    pub refusal: Option<String>,
    pub warnings: Vec<String>,
    /// They're among the warnings, too.
    pub harms: Vec<LikelyHarm>,
    pub unchecked: Option<String>,
}

/// A table as it is now, and how pgwake writes it.
struct Table {
    layout: Layout,
    shape: Shape,
    clocks: Clocks,
}

impl Table {
    fn sql(&self) -> LayoutSql<'_> {
        LayoutSql { layout: &self.layout, shape: &self.shape, clocks: &self.clocks }
    }

    /// The first thing that a write needs, and that neither the profile nor the table says.
    async fn unknown(&mut self, session: &Session, need: WriteNeed) -> Result<Option<String>, Error> {
        if !self.layout.unknowns(need).is_empty() {
            Box::pin(confirm_assumptions(session, &self.shape, &mut self.layout)).await?;
        }
        Ok(self.layout.unknowns(need).first().map(|unknown| self.layout.describe(*unknown)))
    }
}

impl Queue {
    /// `None` unless the table is hand-written, and its profile names columns.
    async fn written_table(&self, session: &Session, is_for_worker: bool) -> Result<Option<Table>, Error> {
        let profile = self.profile();
        let completed = &self.inner.completed;
        let layout = match completed.work.sql() {
            Some(work) if is_for_worker => Some(&work.layout),
            _ => completed.layout.as_deref(),
        };
        let Some(layout) = layout else { return Ok(None) };
        if !profile.is_hand_written() || profile.is_guessed() || self.is_view() {
            return Ok(None);
        }
        let (shape, time) = try_join!(
            Shape::of_table(session, &profile.schema, &profile.table),
            ServerTime::read(session)
        )?;
        let Some(mut shape) = shape else { return Ok(None) };
        shape.read_as(layout);
        let clocks = clocks_to_write(layout, &shape, &time);
        // Opening the queue may have assumed a zone. Only the person's own settles a doubt.
        let zone = profile.layout().and_then(|stated| stated.zone.clone());
        Ok(Some(Table { layout: Layout { zone, ..layout.clone() }, shape, clocks }))
    }

    /// What speaks against an action. `None` unless the table is hand-written.
    pub(crate) async fn review_action(
        &self,
        session: &Session,
        action: JobAction,
    ) -> Result<Option<WriteReview>, Error> {
        let Some(mut table) = self.written_table(session, false).await? else { return Ok(None) };
        let refusal = table.unknown(session, WriteNeed::Action(action)).await?.or(self.zone_warning());
        let mut review = WriteReview { refusal, ..WriteReview::default() };
        let at = match action {
            JobAction::Release => Transition::Release,
            JobAction::Retry => Transition::Retry,
            JobAction::GiveUp => Transition::GiveUp,
            JobAction::RunNow | JobAction::Postpone => return Ok(Some(review)),
        };
        let comparison = Box::pin(Comparison::read(session, table.sql(), &[at])).await?;
        for difference in &comparison.differences {
            review.harms.extend(difference.likely_harm(&table.layout));
            match difference.harm {
                Harm::StillWaits if !difference.has_fix() => {
                    let way_out = "if it doesn't go by that column, set the column to \"keep\" under [writes.give_up]";
                    review.refusal.get_or_insert(format!("{}; {way_out}", difference.describe()));
                }
                Harm::StillWaits => drop(review.refusal.get_or_insert(difference.describe())),
                _ => review.warnings.push(sentence(&difference.describe())),
            }
        }
        // A word stops a job, whatever the other columns say.
        if at != Transition::GiveUp || !table.layout.has(Role::Status) {
            review.unchecked = comparison
                .unchecked
                .map(|why| format!("pgwake couldn't compare this with a row of yours: {why}."));
        }
        Ok(Some(review))
    }

    /// What a worker would do here. `None` unless the table is hand-written. Its profile must allow a worker.
    /// `prunes`: the worker's settings make it delete done jobs.
    pub(crate) async fn review_work(
        &self,
        session: &Session,
        prunes: bool,
    ) -> Result<Option<WorkReview>, Error> {
        let Some(mut table) = self.written_table(session, true).await? else { return Ok(None) };
        let unknown = table.unknown(session, WriteNeed::Work).await?;
        let is_like_own = self.inner.completed.work.sql().is_none();
        let mut review =
            WorkReview { queue: self.name().to_owned(), ..describe_work(table.sql(), is_like_own) };
        let comparison =
            Box::pin(Comparison::read(session, table.sql(), &table.sql().worker_transitions())).await?;
        let general = std::mem::take(&mut review.warnings);
        if prunes || table.layout.deletes_done() {
            for key in &table.shape.cascades {
                review.warnings.push(clean(&format!(
                    "Deleting a job also deletes its rows in {}, by the foreign key {}.",
                    key.table, key.name
                )));
            }
        }
        let mut refusals = Vec::from_iter(self.zone_warning());
        for difference in &comparison.differences {
            review.harms.extend(difference.likely_harm(&table.layout));
            let text = difference.describe();
            match difference.harm {
                Harm::LeaseIsOver => refusals.push(text),
                Harm::WrongZone => {
                    refusals.push(format!("{text}; set zone {}", zone_setting(self.profile())))
                }
                Harm::Rejected if difference.at != Transition::Release => refusals.push(text),
                Harm::Rejected | Harm::StillWaits | Harm::Likely => review.warnings.push(sentence(&text)),
                Harm::Slight => review.notes.push(sentence(&text)),
            }
        }
        // The worker would take the jobs whose leases or delays read as over.
        if let Some(over_s) = comparison.last_end_s {
            let doubt = self.lease_doubt(session).await?;
            if let Some(why) = doubt.why {
                let text = format!("leases and delays may end later than they seem to: {why}");
                if over_s < doubt.seconds {
                    refusals.push(text);
                } else {
                    review.warnings.push(sentence(&text));
                }
            }
        }
        review.grave_warnings = review.warnings.len();
        review.warnings.extend(general);
        review.refusal = refusals.into_iter().next().or(unknown);
        if let Some(payload) =
            table.sql().column(Role::Payload).filter(|column| column.base_type == "bytea")
        {
            review.gives += &format!(
                " ({} is binary, and comes as {})",
                clean(&payload.name),
                binary_format(session).await?
            );
        }
        review.unchecked = comparison
            .unchecked
            .map(|why| format!("pgwake couldn't compare this with a row of yours: {why}."));
        Ok(Some(review))
    }
}

async fn binary_format(session: &Session) -> Result<&'static str, Error> {
    let is_hex =
        session.query_catalog_one("select current_setting('bytea_output') = 'hex'", &[]).await?.field(0)?;
    Ok(if is_hex { "\\x and hexadecimal digits" } else { "text in PostgreSQL's escape format" })
}
