//! Counts the rows that are in none of the profile's states.

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::{JobState, OtherState, OtherStates, Subject};
use crate::postgres::{Error, Session, clean_column};
use crate::queue::Queue;
use crate::queue::observe::columns::whole;
use crate::queue::observe::progress::activity_plan::{ActivityPlan, ROWS, chosen};
use crate::queue::profile::usual_state;
use crate::queue::statement::parameters::LIMIT;

pub(super) const READ: PeriodicRead<OtherStates> = PeriodicRead {
    pace: ReadPace::ScanOfTable,
    subject: Some(Subject::OtherStates),
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.activity.other_states,
};

async fn read(asking: Asking<'_>) -> Result<Option<OtherStates>, Error> {
    let Some(plan) = asking.plan else { return Ok(None) };
    asking.queue.other_states(asking.session, plan).await
}

impl Queue {
    /// `None` if the profile doesn't ask for them.
    pub(crate) async fn other_states(
        &self,
        session: &Session,
        plan: &ActivityPlan,
    ) -> Result<Option<OtherStates>, Error> {
        let Some(source) = chosen(&plan.other_states)? else { return Ok(None) };
        let mut words = Vec::new();
        for row in source.statement.rows(session, &[LIMIT.is(&ROWS)]).await? {
            let word = clean_column(&row, "word")?.unwrap_or_else(|| "null".to_owned());
            words.push(OtherState { may_be: usual_state(&word), word, jobs: whole(&row, "jobs")? });
        }
        let counted: u64 = words.iter().map(|other| other.jobs).sum();
        Ok(Some(OtherStates { words, more: !source.is_whole || counted >= ROWS.unsigned_abs() }))
    }

    /// The states that rows in an unknown state may belong to, such as those for which the profile has no word.
    pub(crate) fn doubtful_states(&self) -> &[JobState] {
        &self.inner.library.doubtful
    }
}
