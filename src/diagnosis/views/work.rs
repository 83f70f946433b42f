//! The records that decide a page, in words.

use crate::diagnosis::harm::{Owed, Work, WorkState};
use crate::text::{age, ago, counted};

const MOST_TYPES: usize = 5;

/// One line for the queue, and one for each of the types that wait longest or fail most.
pub(crate) fn describe_work(work: &Work) -> Vec<String> {
    let mut lines = vec![describe("all jobs", &work.queue)];
    let mut types = Vec::from_iter(&work.types);
    types.retain(|work| work.job_type.as_ref().is_some_and(|name| !name.is_empty()));
    let urgency = |work: &WorkState| {
        work.failed_share.unwrap_or(0.0) + work.oldest_due_s.unwrap_or(0.0) / work.wait_limit_s
    };
    types.sort_by(|a, b| urgency(b).total_cmp(&urgency(a)));
    for work in types.iter().take(MOST_TYPES) {
        lines.push(describe(work.job_type.as_deref().unwrap_or_default(), work));
    }
    if types.len() > MOST_TYPES {
        lines.push(format!("and {}", counted((types.len() - MOST_TYPES) as u64, "other type")));
    }
    lines
}

fn describe(name: &str, work: &WorkState) -> String {
    let mut parts = Vec::new();
    match work.owed_for_s {
        Some(seconds) if seconds > 0.0 => {
            let source = work.owed_because.unwrap_or(Owed::DueJob).describe();
            parts.push(format!("{source} for {}, limit {}", age(seconds), age(work.wait_limit_s)));
        }
        Some(_) => parts.push("no job is waiting for a worker".to_owned()),
        None => {}
    }
    match (&work.job_type, work.last_success_s) {
        (None, None) => parts.push("no sign of work so far".to_owned()),
        (None, Some(seconds)) => {
            let proof = work.proof.map_or_else(String::new, |proof| format!(": {}", proof.describe()));
            parts.push(format!("last sign of work {}{proof}", ago(seconds)));
        }
        (Some(_), Some(seconds)) => parts.push(format!("last success {}", ago(seconds))),
        (Some(_), None) => {}
    }
    if let Some(seconds) = work.worked_off_in_s {
        parts.push(format!("worked off in about {}", age(seconds)));
    }
    if work.has_usual_long_run {
        parts.push("a usual long run excuses the wait".to_owned());
    }
    if let Some(share) = work.failed_share {
        parts.push(format!("{:.0} % of the last jobs failed", share * 100.0));
    }
    if let Some(share) = work.probable_failed_share {
        parts.push(format!("probably {:.0} % fail, but successes aren't recorded", share * 100.0));
    }
    if let Some(seconds) = work.last_failure_s {
        parts.push(format!("last failure {}", ago(seconds)));
    }
    if let Some(jobs) = work.deaths_in_a_row {
        parts.push(format!("{} failed for good since the last success", counted(jobs, "job")));
    }
    if let Some(share) = work.death_share_of_hour {
        parts.push(format!("{:.0} % failed for good in the last hour", share * 100.0));
    }
    if work.is_paused {
        parts.push("paused".to_owned());
    }
    format!("{name}: {}", parts.join(" · "))
}
