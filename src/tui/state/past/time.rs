//! Steps back and forward in time, and restores the data of a past moment.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use chrono::TimeDelta;
use serde::{Deserialize, Serialize};

use super::history::{History, Scratch, trim_lists};
use crate::config::keys::Action;
use crate::diagnosis::QueueAlerts;
use crate::model::{Backlog, Embedded, LinkState, ListenState, Message, Now, Sample, Stamped};
use crate::tui::state::{App, World, arrange_lists, notice};

const STRIDE: Duration = Duration::from_secs(60);

#[derive(Serialize, Deserialize)]
struct SavedSample {
    sample: Sample,
    alerts: QueueAlerts,
    link: LinkState,
    listen: ListenState,
    worker: Embedded,
}

#[derive(Clone, Debug, Default)]
pub struct Past {
    samples: HashMap<String, History>,
    backlogs: HashMap<String, History>,
    scratch: Scratch,
}

impl Past {
    pub(in crate::tui::state) fn keep_sample(&mut self, world: &World, sample: &Sample, now: Now) {
        let saved = SavedSample {
            sample: trim_lists(sample),
            alerts: world.queue(&sample.queue).map(|q| q.alerts.clone()).unwrap_or_default(),
            link: world.link.clone(),
            listen: world.listen.clone(),
            worker: world.worker.clone(),
        };
        let history = self.samples.entry(sample.queue.clone()).or_default();
        history.push(&saved, now.mono, now.wall, &mut self.scratch);
    }

    pub(in crate::tui::state) fn keep_backlog(&mut self, backlog: &Backlog, now: Now) {
        let history = self.backlogs.entry(backlog.queue.clone()).or_default();
        history.push(backlog, now.mono, now.wall, &mut self.scratch);
    }

    pub(in crate::tui::state) fn forget(&mut self, queues: &HashSet<String>) {
        self.samples.retain(|name, _| !queues.contains(name));
        self.backlogs.retain(|name, _| !queues.contains(name));
    }

    #[cfg(test)]
    pub fn bytes(&self) -> usize {
        self.samples.values().chain(self.backlogs.values()).map(History::bytes).sum()
    }

    pub fn history(&self, queue: &str) -> Option<&History> {
        self.samples.get(queue)
    }

    /// All samples and backlogs in order of time, as a recording has them.
    pub(in crate::tui::state) fn events(&self) -> impl Iterator<Item = Stamped> {
        let samples = self.samples.values().map(|history| (history, true));
        let all = samples.chain(self.backlogs.values().map(|history| (history, false)));
        let mut moments: Vec<(Duration, &History, bool)> = all
            .flat_map(|(history, is_sample)| history.times().map(move |at| (at, history, is_sample)))
            .collect();
        moments.sort_by_key(|(at, ..)| *at);
        let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        moments.into_iter().filter_map(move |(at, history, is_sample)| {
            if !is_sample {
                let (backlog, _, wall) = history.at::<Backlog>(at)?;
                return Some(Stamped {
                    mono_ms: millis(at),
                    wall,
                    event: Message::Backlog(Box::new(backlog)),
                });
            }
            let (SavedSample { mut sample, .. }, _, wall) = history.at(at)?;
            // Samples that were thinned out must not look like samples that never came.
            let gap = history.after(at).map_or(0, |next| millis(next - at));
            sample.cost.effective_ms = sample.cost.effective_ms.max(gap.min(sample.cost.effective_ms * 6));
            Some(Stamped { mono_ms: millis(at), wall, event: Message::Sample(Box::new(sample)) })
        })
    }

    /// Restores the data as of `at`, as far as the history allows. Log lines that were merged with later events keep
    /// their newest text.
    fn world(&self, live: &World, at: Duration) -> World {
        let mut world = live.clone();
        world.log.forget_after(at);
        for queue in &mut world.watch.queues {
            queue.series.forget_after(at);
            queue.reconnects.forget_after(at);
            let was = self.samples.get(&queue.name).and_then(|h| h.at::<SavedSample>(at));
            queue.sample = was.as_ref().map(|w| (Arc::new(w.0.sample.clone()), w.1));
            queue.alerts = QueueAlerts::default();
            if let Some((was, arrived, _)) = was {
                queue.alerts = was.alerts;
                queue.follow_workers(&was.sample);
                queue.steps.forget_after(was.sample.taken_at + at.saturating_sub(arrived));
                if arrived == at {
                    world.watch.link = was.link;
                    world.watch.listen = was.listen;
                    world.worker = was.worker;
                }
            }
            let backlog = self.backlogs.get(&queue.name).and_then(|h| h.at::<Backlog>(at));
            queue.backlog = backlog.map(|(backlog, ..)| Arc::new(backlog));
        }
        world
    }
}

/// Shows an earlier or later moment: one sample or, for the `Much…` actions, a minute away.
pub(in crate::tui::state) fn step_in_time(app: &mut App, action: Action, now: Now) {
    let shown = app.queue().and_then(|q| q.sample.as_ref()).map_or(now.mono, |s| s.1);
    let Some(history) = app.queue().and_then(|q| app.past.history(&q.name)) else {
        return notice(app, "no sample has arrived yet", now);
    };
    let target = match action {
        Action::Earlier => history.before(shown),
        Action::MuchEarlier => {
            let target = shown.saturating_sub(STRIDE);
            // if less than a minute is left, go to the first sample
            history.before(target + Duration::from_millis(1)).or_else(|| history.first().map(|f| f.0))
        }
        Action::Later => history.after(shown),
        _ => history.after(shown + STRIDE - Duration::from_millis(1)),
    };
    let forward = matches!(action, Action::Later | Action::MuchLater);
    if forward && app.frozen.is_none() {
        return notice(app, "this is the newest sample; press [ to go back in time", now);
    }
    match target.filter(|t| *t != shown) {
        Some(at) => {
            let past = TimeDelta::from_std(now.mono.saturating_sub(at)).unwrap_or_default();
            let world = app.past.world(&app.world, at);
            app.frozen = Some(Box::new((world, Now { mono: at, wall: now.wall - past })));
            arrange_lists(app);
        }
        None if forward => {
            app.frozen = None;
            arrange_lists(app);
            notice(app, "back to the newest sample", now);
        }
        None => {
            let first = history.first().map(|f| app.dated_clock(f.1, now.wall)).unwrap_or_default();
            notice(app, format!("this is the oldest sample, from {first}"), now);
        }
    }
}

/// Steps through the times that the charts can show.
pub(in crate::tui::state) fn next_chart_span(app: &mut App, now: Now) {
    let (span, text) = match app.chart_span {
        None => (Some(60), "the last minute"),
        Some(60) => (Some(600), "the last 10 minutes"),
        Some(600) => (Some(3600), "the last hour"),
        Some(_) => (None, "up to 15 minutes, or the time since the problem began"),
    };
    app.chart_span = span;
    notice(app, format!("the graphs show {text}"), now);
}
