//! The problems that the top line counts, and that the list of alerts marks. A cause with its consequences is one.

use std::collections::BTreeSet;

use crate::diagnosis::{Finding, Level, Phase, Verdict};
use crate::model::Now;
use crate::tui::state::{App, QueueState};

pub(crate) struct Alarm {
    pub cause: &'static Finding,
    pub level: Level,
    /// The cause comes first, if it's among them.
    pub alerts: Vec<&'static Finding>,
}

impl App {
    /// Each has an alert that fires, or that warns and waits for a harm.
    pub(crate) fn alarms_of(&self, queue: &QueueState, now: Now) -> Vec<Alarm> {
        let mut alarms: Vec<Alarm> = Vec::new();
        for (alert, state) in queue.alerts.all().filter(|(_, state)| state.phase != Phase::Ok) {
            let level = match state.phase {
                Phase::Firing { .. } => alert.level,
                _ if self.only_warns(queue, alert, now) => Level::Warn,
                _ => continue,
            };
            let rows = self.problems_of(queue, now);
            let row = rows.iter().find(|row| row.with_consequences().any(|it| it.finding == alert));
            // An alert without a row of its own is about to end, and belongs to the worst problem.
            let cause = row.or(rows.first()).map_or(alert, |row| row.finding);
            match alarms.iter_mut().find(|alarm| alarm.cause == cause) {
                Some(alarm) => {
                    alarm.level = alarm.level.max(level);
                    alarm.alerts.insert(if alert == cause { 0 } else { alarm.alerts.len() }, alert);
                }
                None => alarms.push(Alarm { cause, level, alerts: vec![alert] }),
            }
        }
        alarms
    }

    fn only_warns(&self, queue: &QueueState, alert: &Finding, now: Now) -> bool {
        let Some(assessment) = queue.assessment(&self.setup, self.shown_now(now).mono) else {
            return false;
        };
        let judged = assessment.verdicts.of(alert);
        judged.verdict == Verdict::Bad && !judged.is_pending() && alert.level_for(judged) < alert.level
    }

    /// The number of problems in all queues, and their worst level. The same cause in several queues counts once.
    pub(crate) fn count_alarms(&self, now: Now) -> Option<(usize, Level)> {
        let all = Vec::from_iter(self.world().queues.iter().flat_map(|queue| self.alarms_of(queue, now)));
        let causes = BTreeSet::from_iter(all.iter().map(|alarm| alarm.cause.name));
        Some((causes.len(), all.iter().map(|alarm| alarm.level).max()?))
    }
}
