//! One steady fault raises the level once, and its cause doesn't go back and forth.

use crate::diagnosis::{Diagnosis, Level};

/// The verdicts since a fault began.
#[derive(Default)]
pub(super) struct Steadiness {
    /// The findings that have led, in their order.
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
        if verdict.name == "recovering" || self.causes.last() == Some(&verdict.name) {
            return Ok(());
        }
        if self.causes.is_empty() {
            self.began_with_late_job = is_job_late;
        }
        // Up to ten jobs that are passed over are leftovers, and more are a type that waits.
        let has_grown = verdict.name == "type-waits" && self.causes.last() == Some(&"leftovers");
        if self.causes.contains(&verdict.name) && !has_grown {
            return Err(format!("the cause comes back after {}", self.causes.join(", ")));
        }
        self.causes.push(verdict.name);
        Ok(())
    }
}
