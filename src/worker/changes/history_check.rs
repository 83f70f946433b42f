//! When the worker checks the database's history: with each new session, each fallback scan and each lost lease.

use crate::queue::HistoryWatch;

#[derive(Default)]
pub(crate) struct HistoryCheck {
    pub watch: HistoryWatch,
    pub is_due: bool,
    pub is_in_flight: bool,
}

impl HistoryCheck {
    pub(crate) fn check_soon(&mut self) {
        self.is_due = true;
    }
}
