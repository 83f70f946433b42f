//! One steady fault raises the level once, and its cause doesn't go back and forth.

use crate::diagnosis::{Diagnosis, Level};

/// The verdicts since a fault began.
#[derive(Default)]
pub(super) struct Steadiness {
    /// The causes that have led, in their order.
    causes: Vec<&'static str>,
    began_with_late_job: bool,
    has_fallen: bool,
}

impl Steadiness {
    /// `is_job_late` is the truth. Returns what's wrong with this verdict.
    pub(super) fn add(&mut self, verdict: &Diagnosis, is_job_late: bool) -> Result<(), String> {
        if verdict.level < Level::Warn {
            // While workers are left, a late job may really start.
            if self.began_with_late_job && !is_job_late {
                *self = Self::default();
            }
            self.has_fallen = !self.causes.is_empty();
            return Ok(());
        }
        if self.has_fallen {
            return Err("the level rises a second time".to_owned());
        }
        let cause = cause_of(verdict.name);
        if cause == "recovering" || self.causes.last() == Some(&cause) {
            return Ok(());
        }
        if self.causes.contains(&cause) {
            return Err(format!("the cause comes back after {}", self.causes.join(", ")));
        }
        if self.causes.is_empty() {
            self.began_with_late_job = is_job_late;
        }
        self.causes.push(cause);
        Ok(())
    }
}

/// Findings that differ only in the number of jobs, or in the time, name the same cause.
fn cause_of(finding: &'static str) -> &'static str {
    match finding {
        "oldest-ready" | "nothing-starts" | "stopped" => "none known",
        "leftovers" | "type-waits" => "passed over",
        "job-runs-long" | "nothing-finishes" => "stuck",
        other => other,
    }
}
