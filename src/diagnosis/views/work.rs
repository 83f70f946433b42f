//! The records that decide a page, in words.

use serde_json::{Value, json};

use crate::diagnosis::assessment::Assessment;
use crate::diagnosis::harm::{Excuse, Ruling};
use crate::diagnosis::records::record::{Owed, WorkRecord};
use crate::model::constants::SMALLEST_BACKLOG;
use crate::text::{age, ago, counted};

const MOST_QUEUES: usize = 3;
const MOST_TYPES: usize = 5;

/// The records, each with the excuse that applies.
pub(crate) fn work_as_json(assessment: &Assessment) -> Value {
    let Assessment { records, harms, .. } = assessment;
    let with_excuse = |record: &WorkRecord, ruling: &Ruling| {
        let mut value = json!(record);
        value["excuse"] = json!(ruling.excuse);
        value
    };
    let named_queues = records.named_queues.iter().zip(&harms.named_queues);
    json!({
        "queue": with_excuse(&records.table, &harms.table),
        "named_queues": named_queues.map(|(record, ruling)| with_excuse(record, ruling)).collect::<Vec<_>>(),
        "types": records.types,
    })
}

/// One line for the table, one for each named queue with late jobs, and one for each of the types that wait longest or fail most.
pub(crate) fn describe_work(assessment: &Assessment) -> Vec<String> {
    let Assessment { records, harms, .. } = assessment;
    let mut queues = Vec::from_iter(records.named_queues.iter().zip(&harms.named_queues));
    // With one named queue, the table's line says it all.
    queues.retain(|(record, ruling)| {
        let is_late = record.owed_for_s > Some(record.wait_limit_s);
        records.named_queues.len() > 1 && (is_late || ruling.excuse.is_some())
            || is_late && record.last_success_s != records.table.last_success_s
    });
    queues.sort_by_key(|(_, ruling)| {
        (ruling.stopped_s.is_none(), !ruling.is_very_late(), ruling.excuse.is_some())
    });
    let mut lines =
        vec![describe("all jobs", &records.table, harms.table.excuse.filter(|_| queues.is_empty()))];
    for (record, ruling) in queues.iter().take(MOST_QUEUES) {
        let name = format!("the queue {}", record.named_queue.as_deref().unwrap_or_default());
        lines.push(describe(&name, record, ruling.excuse));
    }
    if queues.len() > MOST_QUEUES {
        lines.push(format!("and {}", counted((queues.len() - MOST_QUEUES) as u64, "other queue")));
    }
    let mut types = Vec::from_iter(&records.types);
    types.retain(|work| work.job_type.as_ref().is_some_and(|name| !name.is_empty()));
    let urgency = |work: &WorkRecord| {
        work.failed_share.unwrap_or(0.0) + work.oldest_due_s.unwrap_or(0.0) / work.wait_limit_s
    };
    types.sort_by(|a, b| urgency(b).total_cmp(&urgency(a)));
    for work in types.iter().take(MOST_TYPES) {
        lines.push(describe(work.job_type.as_deref().unwrap_or_default(), work, None));
    }
    if types.len() > MOST_TYPES {
        lines.push(format!("and {}", counted((types.len() - MOST_TYPES) as u64, "other type")));
    }
    lines
}

fn describe(name: &str, work: &WorkRecord, excuse: Option<Excuse>) -> String {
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
    // The forecast of a first look may rest on the running jobs alone.
    let is_backlog = work.pile.jobs >= SMALLEST_BACKLOG || excuse == Some(Excuse::WorkedOff);
    if let Some(seconds) = work.worked_off_in_s.filter(|_| is_backlog && work.has_seen_work()) {
        parts.push(format!("worked off in about {}", age(seconds)));
    }
    if work.job_type.is_some() && work.has_usual_long_run {
        parts.push(format!("a job runs that may take {}", age(work.long_run_s)));
    }
    if excuse == Some(Excuse::WorkedOff) && !work.has_seen_work() {
        parts.push("excused for now: the first jobs run, but none has been seen to end".to_owned());
    } else if let Some(excuse) = excuse {
        parts.push(format!("excused: {}", excuse.describe()));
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
