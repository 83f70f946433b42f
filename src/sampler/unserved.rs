//! Looks for cancelled jobs when work has been missing for longer than the oldest job has waited.

use std::time::Instant;

use chrono::{DateTime, Utc};

use super::pacer::{Pacer, Read};
use crate::model::constants::{STOPPED_AFTER_S, WAITS_S};
use crate::model::{Sample, Unserved};
use crate::postgres::Session;
use crate::queue::Queue;

const LONGEST_SPAN_S: f64 = 86_400.0;

#[derive(Default)]
pub(super) struct UnservedReader {
    found: Option<Unserved>,
    due: Option<Instant>,
}

impl UnservedReader {
    /// A read that fails changes nothing.
    pub(super) async fn read(
        &mut self,
        session: &Session,
        pacer: &Pacer,
        queue: &Queue,
        sample: &Sample,
    ) -> Option<Unserved> {
        let pace = sample.activity.pace.as_ref()?;
        let last_resume = sample.activity.resumed.first().map(|resumed| resumed.at);
        let since = |at: Option<DateTime<Utc>>| {
            at.map_or(LONGEST_SPAN_S, |at| (sample.taken_at - at).as_seconds_f64().min(LONGEST_SPAN_S))
        };
        let span_s = since(pace.only_restarts_since.or(pace.last_progress).max(last_resume));
        // The cancelled jobs may have been paused.
        if span_s <= STOPPED_AFTER_S || sample.pauses.value().is_some_and(|all| !all.is_empty()) {
            self.found = None;
            return None;
        }
        let oldest_s = sample.vitals.oldest_ready.current().copied().flatten().unwrap_or(0.0);
        let may_be_hidden = (WAITS_S..STOPPED_AFTER_S).contains(&oldest_s);
        let began = Instant::now();
        if (may_be_hidden || self.found.is_some()) && self.due.is_none_or(|due| due <= began) {
            if let Ok(found) =
                Box::pin(queue.unserved(session, span_s, since(pace.known_since), sample.survey.is_some()))
                    .await
            {
                self.found = found.filter(Unserved::goes_on);
            }
            self.due = Some(pacer.next_after(Read::Unserved, began.elapsed(), began));
        }
        self.found
    }
}
