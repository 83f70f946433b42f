//! Starts `status` or `check` from a fresh history.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use super::state::State;
use crate::cli::history::{Follower, Past, SPAN};
use crate::cli::{Options, print_err, print_warnings};
use crate::diagnosis::{Phase, Watch};
use crate::model::{Message, Now};
use crate::sampler::{Depth, Sampler};

/// The windows of a verdict reach back this far.
const FOR_VERDICT: Duration = Duration::from_mins(12);
/// A watch needs this long to see that a problem was there all along.
const WARM_UP: Duration = Duration::from_mins(1);

/// Notes the queues that had no alert at some time.
struct Judged {
    watch: Watch,
    began: Option<Duration>,
    were_well: HashSet<String>,
}

impl Follower for Judged {
    fn add(&mut self, event: Message, now: Now) {
        let name = if let Message::Sample(sample) = &event { Some(sample.queue.clone()) } else { None };
        self.watch.add(event, now.mono);
        let is_warm = now.mono >= *self.began.get_or_insert(now.mono) + WARM_UP;
        self.were_well.extend(name.filter(|name| is_warm && is_well(&self.watch, name)));
    }

    fn end_history(&mut self, fresh: &HashSet<String>) {
        self.watch.end_history(fresh);
    }
}

fn is_well(watch: &Watch, queue: &str) -> bool {
    watch.alerts(queue).all(|(_, state)| state.phase == Phase::Ok)
}

/// Returns whether every queue has a past. A stale history is of no use, because these commands have no graphs.
pub(super) async fn resume(
    options: &Options,
    sampler: &mut Sampler,
    state: &State,
    depth: Depth,
    deadline: Option<Instant>,
) -> bool {
    let mut warnings = Vec::new();
    let past = Past::find(options, sampler, &mut warnings).await;
    let mut replayed = None;
    if let Some(mut past) = past.filter(Past::may_be_fresh) {
        let empty = state.watch().clone();
        let new = || Judged { watch: empty.clone(), began: None, were_well: HashSet::new() };
        let span = if depth == Depth::Findings { FOR_VERDICT } else { SPAN };
        replayed = past.replay(span, state.start, deadline, new);
        // Only the whole hour has the start and the culprit of an older incident.
        let needs_more = replayed.as_ref().is_some_and(|it| {
            let Judged { watch, were_well, .. } = &it.follower;
            it.estimators.keys().any(|name| !were_well.contains(name) && !is_well(watch, name))
        });
        if span < SPAN && needs_more && !past.is_shortened {
            replayed = past.replay(SPAN, state.start, deadline, new).or(replayed);
        }
        warnings.extend(past.damage());
    }
    warnings.truncate(1);
    print_warnings(&warnings);
    let Some(replayed) = replayed.filter(|replayed| !replayed.estimators.is_empty()) else { return false };
    print_err(format_args!("pgwake: {}", replayed.describe()));
    let has_all = replayed.estimators.len() == sampler.queues().len();
    *state.watch() = replayed.follower.watch;
    sampler.resume(replayed.estimators);
    has_all
}
