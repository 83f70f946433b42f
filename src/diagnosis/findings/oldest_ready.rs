//! A job has been due for longer than the limit.

use super::{Facts, Judged, Lasts, finding};
use crate::text::{age, rate};

finding!("oldest-ready", "oldest ready job is late", Warn, Lasts::Value, figure: "oldest_ready_job_age", needs_waiting: true);

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    if facts.has_type_limits() && facts.backlog.is_none() && facts.oldest() > 0.0 {
        return Judged::not_applicable("types have their own limits, and weren't counted yet");
    }
    let judged = Judged::above(&s.vitals.oldest_ready, facts.thresholds().oldest_ready_s, age);
    let known = |mean: Option<f64>, last: &crate::model::Reading<f64>| {
        mean.or(last.current().copied()).map_or_else(|| "—".to_owned(), rate)
    };
    let late = facts.lateness();
    let of_type = late.job_type.map_or_else(String::new, |job_type| {
        format!("{job_type} has waited {}, limit {} · ", age(late.seconds), age(late.limit_s))
    });
    let end = facts.forecast().map_or_else(String::new, |end| format!(" · catching up, {end}"));
    judged.blaming(facts.latest_type()).because(format!(
        "{of_type}{} · {} in, {} done{end}",
        facts.waiting(),
        known(facts.trend.now.arrived, &s.flow.arrived),
        facts.done_text(facts.trend.now.done.or(s.flow.done.current().copied()))
    ))
}
