//! Keeps the tally of a drain, and tells the dashboard about it.

use std::time::Instant;

use super::results::{JobResults, Kind};
use crate::model::{DrainEvent, DrainProgress, Message, TableEvent};
use crate::queue::Finished;
use crate::worker::run::Run;
use crate::worker::served_queue::ServedQueue;

fn news_of(served: &ServedQueue) -> Option<DrainProgress> {
    served.tally.as_ref()?.news(served.queue.name(), &served.skipped, &served.left_out)
}

impl Run {
    /// `at_limit` are the failed jobs that still wait, but have no attempt left.
    pub(super) fn add_to_tally(
        &mut self,
        at: usize,
        results: &JobResults,
        finished: &Finished,
        at_limit: &[String],
    ) {
        let has_trouble = self.has_trouble();
        let Some(tally) = &mut self.served[at].tally else { return };
        if matches!(results.kind, Kind::Done | Kind::Deleted) {
            return tally.add_done(&finished.recorded);
        }
        let failed = if results.kind == Kind::Failed { &finished.recorded } else { &finished.gave_up };
        for id in failed {
            tally.add_failed(id, finished.gave_up.contains(id) || at_limit.contains(id));
        }
        if has_trouble {
            tally.failed_while_stopping.extend_from_slice(failed);
        }
        if let Some(last) = results.all.iter().rfind(|job| failed.contains(&job.id)) {
            self.check_failed_for_good(at, &last.error);
        }
    }

    pub(in crate::worker) fn report_drain(&mut self, now: Instant) {
        for served in &mut self.served {
            if let Some(progress) = news_of(served)
                && let Some(tally) = served.tally.as_mut().filter(|tally| now >= tally.report_at())
            {
                tally.set_reported(progress.clone(), now);
                self.sink.emit(Message::Table(TableEvent::Drain(DrainEvent::Progress(progress))));
            }
        }
    }

    /// The last report doesn't wait for its turn.
    pub(in crate::worker) fn report_drain_totals(&self) {
        for progress in self.served.iter().filter_map(news_of) {
            self.sink.emit(Message::Table(TableEvent::Drain(DrainEvent::Progress(progress))));
        }
    }

    pub(in crate::worker) fn next_drain_report(&self) -> Option<Instant> {
        let with_news = self.served.iter().filter(|served| news_of(served).is_some());
        with_news.filter_map(|served| Some(served.tally.as_ref()?.report_at())).min()
    }

    /// Adds what was recorded until the worker's end to the event that explains its stop.
    pub(in crate::worker) fn complete_stop(&self, at: usize, event: &mut DrainEvent) {
        let served = &self.served[at];
        if let (DrainEvent::KeepsFailing(runs), Some(tally)) = (event, &served.tally) {
            tally.complete(runs, &served.skipped);
        }
    }
}
