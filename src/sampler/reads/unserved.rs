//! Looks for cancelled jobs when work has been missing for longer than the oldest job has waited.

use chrono::{DateTime, Utc};

use crate::model::constants::{STOPPED_AFTER_S, WAITS_S};
use crate::model::{Sample, Subject, Unserved};
use crate::postgres::Session;
use crate::queue::Queue;
use crate::sampler::pacer::{Pacer, Periodic, Read};

const LONGEST_SPAN_S: f64 = 86_400.0;

#[derive(Default)]
pub(in crate::sampler) struct UnservedReader(Periodic<Option<Unserved>>);

impl UnservedReader {
    pub(in crate::sampler) async fn add_to(
        &mut self,
        sample: &mut Sample,
        session: &Session,
        pacer: &Pacer,
        queue: &Queue,
    ) {
        let Some(pace) = &sample.activity.pace else { return };
        let last_resume = sample.activity.resumed.first().map(|resumed| resumed.at);
        let since = |at: Option<DateTime<Utc>>| {
            at.map_or(LONGEST_SPAN_S, |at| (sample.taken_at - at).as_seconds_f64().min(LONGEST_SPAN_S))
        };
        let span_s = since(pace.only_restarts_since.or(pace.last_progress).max(last_resume));
        // The cancelled jobs may have been paused.
        if span_s <= STOPPED_AFTER_S || sample.pauses.value().is_some_and(|all| !all.is_empty()) {
            return self.0.set_aside();
        }
        let oldest_s = sample.vitals.oldest_ready.current().copied().flatten().unwrap_or(0.0);
        let may_be_hidden = (WAITS_S..STOPPED_AFTER_S).contains(&oldest_s);
        if !may_be_hidden && self.found().is_none() {
            return self.0.set_aside();
        }
        if self.0.is_due() {
            let read = queue.unserved(session, span_s, since(pace.known_since), sample.survey.is_some());
            _ = self.0.run(pacer, Read::Unserved, Box::pin(read)).await;
        }
        sample.activity.unserved = self.found();
        sample.activity.missed.extend(self.0.missed(Subject::CancelledJobs));
    }

    fn found(&self) -> Option<Unserved> {
        self.0.value()?.filter(Unserved::goes_on)
    }
}
