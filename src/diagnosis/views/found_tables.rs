//! What `check` and the metrics say about the tables that pgwake has found by itself. They have a watch of their own, and of
//! its findings only one counts.

use super::check::{Line, describe_healthy, figures_without_limits};
use crate::config::limits_table;
use crate::diagnosis::findings::no_profile;
use crate::diagnosis::rule::finding::{Finding, Level, Verdict};
use crate::diagnosis::watch::Watch;
use crate::model::Sample;

/// The only alert of such a table.
pub(crate) const ALERT: &Finding = &no_profile::FINDING;

fn warns(watch: &Watch, sample: &Sample) -> bool {
    watch.assessment(sample).verdicts.of(ALERT).verdict == Verdict::Bad
}

/// Whether a few more seconds may raise a warning, or take one back.
pub(crate) fn needs_longer_look(watch: &Watch) -> bool {
    watch.newest().any(|sample| {
        let assessment = watch.assessment(sample);
        let is_in_use = sample.activity.gets_jobs == Some(true);
        is_in_use && assessment.needs_longer_look && assessment.headline_of_queue.level > Level::Ok
    })
}

/// The setting that keeps a table from warning, and where it goes.
pub(crate) fn how_to_leave_out(queue: &str) -> String {
    format!("ignore = [\"{}\"] in {}", ALERT.name, limits_table(queue, None))
}

/// Adds these tables after the known queues. They turn only an OK into a warning. `advice` takes a queue's name.
pub(crate) fn add_to_line(line: &mut Line, watch: &Watch, advice: impl Fn(&str) -> String) {
    let (warned, others): (Vec<&Sample>, Vec<&Sample>) =
        watch.newest().partition(|sample| warns(watch, sample));
    if !warned.is_empty() && line.level == Level::Ok {
        line.level = Level::Warn;
    }
    for (place, sample) in warned.into_iter().enumerate() {
        let said = &watch.assessment(sample).headline_of_queue;
        let mut text = format!("{} (guessed): {}", sample.queue, said.headline);
        if place == 0 {
            text += &format!(", {} · {}", watch.facts(sample).waiting(), advice(&sample.queue));
        }
        line.parts.push(text);
    }
    if line.level == Level::Ok {
        line.parts.extend(
            others.into_iter().map(|sample| format!("{} (guessed)", describe_healthy(sample, watch))),
        );
    }
    line.data.extend(watch.newest().flat_map(figures_without_limits));
}
