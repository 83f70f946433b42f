//! The sampling interval, and copying.

use super::listing::lists::List;
use super::{App, notice};
use crate::model::{Intent, Now};

/// Sampling intervals that the keys step through, milliseconds.
const INTERVALS: [u64; 7] = [200, 500, 1_000, 2_000, 5_000, 10_000, 30_000];

pub(super) fn change_interval(app: &mut App, faster: bool, now: Now) -> Option<Intent> {
    let sampled = app.world.queues.iter().find_map(|q| q.sample.as_ref());
    let Some(is) = app.pace.or_else(|| sampled.map(|(s, _)| s.cost.interval_ms)) else {
        notice(app, "no sample has arrived yet", now);
        return None;
    };
    let seconds = |ms: u64| format!("{}s", ms as f64 / 1e3);
    let next = match faster {
        true => INTERVALS.into_iter().rev().find(|p| *p < is),
        false => INTERVALS.into_iter().find(|p| *p > is),
    };
    let Some(interval_ms) = next else {
        let end = if faster { "shortest" } else { "longest" };
        notice(app, format!("already sampling every {}, the {end} interval", seconds(is)), now);
        return None;
    };
    app.pace = Some(interval_ms);
    notice(app, format!("sampling every {} (0.2s to 30s)", seconds(interval_ms)), now);
    Some(Intent::Pace { interval_ms })
}

/// Copies the id, name or text of the selected row.
pub(super) fn copy_selected(app: &mut App, now: Now) -> Option<Intent> {
    let list = app.list();
    let key = app.table(list).selection.key();
    let what = match list {
        List::Types => "the type",
        List::Causes => "the cause",
        List::Jobs | List::Leases => "the job's id",
        List::Workers => "the worker's name",
        List::Sessions if key.is_some_and(|key| key.token.is_empty()) => "the pid",
        List::Sessions | List::Queues | List::Tiles | List::Recurring => "the name",
        List::Events => "the event",
        List::Problems => "the problem",
    };
    let text = match list {
        List::Problems => {
            app.selected_problem().map(|row| format!("{}: {}", row.summary.title, row.summary.evidence))
        }
        List::Events => app.selected_event().map(|line| line.text.clone()),
        _ => key.map(|key| key.id.clone()).filter(|id| list != List::Queues || !id.is_empty()),
    };
    let Some(text) = text else {
        notice(app, "nothing to copy is selected", now);
        return None;
    };
    notice(app, format!("copied {what}"), now);
    Some(Intent::Copy(text))
}
