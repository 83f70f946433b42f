//! Stage 2: are the jobs worth a page? It's a function of one record and the excuses, and knows no causes and no sources.
//!
//! * Work has *stopped*: it has been owed for 5 minutes, and for longer than a job may wait, and no job has succeeded meanwhile.
//! * A job is *very late*: it has waited ten times as long as it may.
//! * The jobs are *broken*: nearly all have failed for minutes, and that goes on.
//!
//! The table and each named queue are judged by the same function, and the worst of them counts. A wait that has one of the
//! three excuses in `excuse` does no harm.
//!
//! Example: mails have waited for 6 minutes without a success, and a report runs within its usual hour. The report excuses other
//! reports in its own queue, and no mail. So work has stopped.

pub(in crate::diagnosis) mod by_queue;
mod excuse;
#[cfg(test)]
mod tests;
mod weight;

pub(crate) use excuse::Excuse;
pub(crate) use weight::Weight;

use crate::diagnosis::records::record::{Records, Wait, WorkRecord};
use crate::model::constants::{BROKEN_SHARE, STOPPED_AFTER_S, VERY_LATE};

/// Each of these is worth a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Harm {
    Stopped,
    VeryLate,
    Broken,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Harms {
    pub table: Ruling,
    /// In the order of [`Records::named_queues`].
    pub named_queues: Vec<Ruling>,
    is_broken: bool,
}

/// What the waiting and stuck jobs of one record amount to.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Ruling {
    /// For how long work has stopped, if it has.
    pub stopped_s: Option<f64>,
    /// Of the waits without an excuse, the one that's furthest beyond its limit.
    pub latest: Option<Wait>,
    /// The excuse of its latest jobs that have one.
    pub excuse: Option<Excuse>,
    /// Why work may have stopped, although that isn't proven.
    pub doubt: Option<&'static str>,
}

impl Harms {
    pub(crate) fn of(records: &Records) -> Self {
        Self {
            table: Ruling::on(&records.table, records),
            named_queues: records.named_queues.iter().map(|record| Ruling::on(record, records)).collect(),
            is_broken: records.all().any(|record| record.keeps_failing(BROKEN_SHARE)),
        }
    }

    pub(crate) fn has(&self, harm: Harm) -> bool {
        match harm {
            Harm::Stopped => self.rulings().any(|ruling| ruling.stopped_s.is_some()),
            Harm::VeryLate => self.rulings().any(Ruling::is_very_late),
            Harm::Broken => self.is_broken,
        }
    }

    /// The table's comes first, as in [`Records::all`].
    pub(crate) fn rulings(&self) -> impl Iterator<Item = &Ruling> {
        std::iter::once(&self.table).chain(&self.named_queues)
    }
}

impl Ruling {
    fn on(record: &WorkRecord, records: &Records) -> Self {
        let mut ruling = Self::default();
        let mut is_any_left_out = false;
        for wait in &record.waits {
            let queue = records.queue_of(wait);
            if let Some(excuse) = excuse::find(wait, queue) {
                is_any_left_out = true;
                ruling.excuse = ruling.excuse.or(wait.is_late().then_some(excuse));
            } else if excuse::is_in_doubt(wait, queue) {
                is_any_left_out = true;
                if is_beyond_grace(wait.seconds, wait.limit_s) {
                    ruling.doubt = Some("a long job runs, and the types of the waiting jobs weren't read");
                }
            } else {
                ruling.latest.get_or_insert_with(|| wait.clone());
                ruling.note_debt(record, wait.seconds, wait.limit_s);
            }
        }
        // Jobs that have been late without a break may be the excused ones.
        let owed_s =
            if is_any_left_out { record.owed_beside_waits_s } else { record.owed_for_s.unwrap_or(0.0) };
        let limit_s = ruling.latest.as_ref().map_or(record.wait_limit_s, |wait| wait.limit_s);
        ruling.note_debt(record, owed_s, limit_s);
        for debt in &record.unnamed_debts {
            ruling.note_debt(record, debt.seconds, debt.limit_s);
        }
        if record.has_leftovers {
            ruling.excuse.get_or_insert(Excuse::Leftovers);
        }
        ruling
    }

    /// Work has been owed for these seconds.
    fn note_debt(&mut self, record: &WorkRecord, owed_s: f64, limit_s: f64) {
        if !is_beyond_grace(owed_s, limit_s) {
            return;
        }
        let seconds = owed_s.min(record.since_success_s());
        if let Some(why) = record.why_work_may_go_on {
            // Work that a named queue may have done is in its last success already.
            if record.named_queue.is_some() || is_beyond_grace(seconds, limit_s) {
                self.doubt = Some(why);
            }
        } else if is_beyond_grace(seconds, limit_s) {
            self.stopped_s = Some(seconds.max(self.stopped_s.unwrap_or(0.0)));
        }
    }

    pub(crate) fn is_very_late(&self) -> bool {
        self.latest.as_ref().is_some_and(|wait| wait.lateness() > VERY_LATE)
    }

    /// Whether a job without an excuse has waited for longer than a deploy takes, and than it may.
    pub(crate) fn stays_late(&self) -> bool {
        self.latest.as_ref().is_some_and(|wait| is_beyond_grace(wait.seconds, wait.limit_s))
    }
}

fn is_beyond_grace(seconds: f64, limit_s: f64) -> bool {
    seconds > STOPPED_AFTER_S.max(limit_s)
}
