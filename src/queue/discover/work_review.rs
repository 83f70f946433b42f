//! Says what a worker or an action would write into a hand-written table, and whether the rows speak against it.

use tokio::try_join;

use super::recognize::{ServerTime, clocks_to_write};
use super::work_terms::describe_work;
use super::writes::{Comparison, Harm};
use super::zone::zone_setting;
use crate::model::{JobAction, WorkReview};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::profile::{Clocks, Layout, LayoutSql, Shape, Transition};

const OF_WORKER: [Transition; 4] =
    [Transition::Claim, Transition::Done, Transition::Failed, Transition::Release];

/// What the rows say against some writes, in sentences.
#[derive(Debug, Default)]
pub(crate) struct WriteReview {
    pub warnings: Vec<String>,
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
}

impl Queue {
    /// `None` unless the table is hand-written, and its profile names columns.
    async fn written_table(&self, session: &Session, is_for_worker: bool) -> Result<Option<Table>, Error> {
        let profile = self.profile();
        let completed = &self.inner.completed;
        let layout = match completed.work.sql() {
            Some(work) if is_for_worker => work.profile.layout.as_ref(),
            _ => completed.layout.as_ref().or(profile.layout.as_ref()),
        };
        let Some(layout) = layout else { return Ok(None) };
        if !profile.is_hand_written() || profile.is_guessed() || self.is_view() {
            return Ok(None);
        }
        let (shape, time) = try_join!(
            Shape::of_table(session, &profile.schema, &profile.table),
            ServerTime::read(session)
        )?;
        let Some(shape) = shape else { return Ok(None) };
        let clocks = clocks_to_write(layout, &shape, &time);
        // Opening the queue may have assumed a zone. Only the person's own settles a doubt.
        let zone = profile.layout.as_ref().and_then(|stated| stated.zone.clone());
        Ok(Some(Table { layout: Layout { zone, ..(**layout).clone() }, shape, clocks }))
    }

    /// Warnings for the preview of a release or a retry. `None` if this action isn't compared with the rows.
    pub(crate) async fn review_action(
        &self,
        session: &Session,
        action: JobAction,
    ) -> Result<Option<WriteReview>, Error> {
        let at = match action {
            JobAction::Release => Transition::Release,
            JobAction::Retry => Transition::Retry,
            JobAction::GiveUp | JobAction::RunNow => return Ok(None),
        };
        let Some(table) = self.written_table(session, false).await? else { return Ok(None) };
        let comparison = Box::pin(Comparison::read(session, table.sql(), &[at])).await?;
        let warnings = comparison.differences.iter().map(|d| sentence(&d.describe())).collect();
        Ok(Some(WriteReview {
            warnings,
            unchecked: comparison.unchecked.map(|why| format!("Unchecked: {why}.")),
        }))
    }

    /// What a worker would do here. `None` unless the table is hand-written. Its profile must allow a worker.
    pub(crate) async fn review_work(&self, session: &Session) -> Result<Option<WorkReview>, Error> {
        let Some(table) = self.written_table(session, true).await? else { return Ok(None) };
        let is_like_own = self.inner.completed.work.sql().is_none();
        let mut review =
            WorkReview { queue: self.name().to_owned(), ..describe_work(table.sql(), is_like_own) };
        let comparison = Box::pin(Comparison::read(session, table.sql(), &OF_WORKER)).await?;
        let mut refusals = Vec::new();
        for difference in &comparison.differences {
            let text = difference.describe();
            match difference.harm {
                Harm::LeaseIsOver => refusals.push(text),
                Harm::WrongZone => {
                    refusals.push(format!("{text}; set zone {}", zone_setting(self.profile())))
                }
                Harm::Rejected if table.layout.strict && difference.at != Transition::Release => {
                    refusals.push(text)
                }
                Harm::Rejected | Harm::Likely => review.warnings.push(sentence(&text)),
                Harm::Slight => review.notes.push(sentence(&text)),
            }
        }
        // The worker would take over the jobs whose leases read as over.
        if let Some(over_s) = comparison.last_expiry_s {
            let doubt = self.lease_doubt(session).await?;
            if let Some(why) = doubt.why {
                let text = format!("leases may end later than they seem to: {why}");
                if over_s < doubt.seconds {
                    refusals.push(text);
                } else {
                    review.warnings.push(sentence(&text));
                }
            }
        }
        review.refusal = refusals.into_iter().next();
        review.unchecked = comparison.unchecked.map(|why| format!("Unchecked: {why}."));
        Ok(Some(review))
    }
}

fn sentence(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().unwrap_or_default();
    format!("{}{}.", first.to_uppercase(), letters.as_str())
}
