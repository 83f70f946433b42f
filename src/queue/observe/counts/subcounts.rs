//! The counts of those jobs of a state that meet a condition, such as the running jobs whose lease has expired.
//!
//! A row of [`SUBCOUNTS`] is all that the statement for groups and the sampler need to know of one.

use crate::model::{Counts, JobState, Reading};
use crate::queue::plans::Part;
use crate::queue::profile::Library;

pub(crate) struct Subcount {
    /// Its column in the statement for groups.
    pub(in crate::queue::observe) key: &'static str,
    /// It's a part of this state's count, and as exact and as old as that.
    pub state: JobState,
    /// The figure that says whether the table records it.
    pub figure: Part,
    /// Its place in a sample.
    pub reading: fn(&mut Counts) -> &mut Reading<u64>,
    /// A name for what is read of the job `t`, and the SQL for that. `None` if the table doesn't have it.
    pub(in crate::queue::observe) value_name: &'static str,
    pub(in crate::queue::observe) value: fn(&Library) -> Option<&String>,
    /// The condition for a job that counts. It gets SQL for the value, and for the present.
    pub(in crate::queue::observe) counts: fn(value: &str, now: &str) -> String,
}

pub(in crate::queue::observe) const EXPIRED: Subcount = Subcount {
    key: "expired",
    state: JobState::Running,
    figure: Part::Expired,
    reading: |counts| &mut counts.expired,
    value_name: "until",
    value: Library::lease_end,
    counts: |until, now| format!("{until} <= {now}"),
};

pub(crate) const SUBCOUNTS: &[Subcount] = &[EXPIRED];

/// The numbers of one group of jobs, in the order of [`SUBCOUNTS`]. Those of several groups add up.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Subcounts([u64; SUBCOUNTS.len()]);

impl Subcounts {
    pub(in crate::queue::observe) fn read<E>(number: impl Fn(&str) -> Result<u64, E>) -> Result<Self, E> {
        let mut all = Self::default();
        for (jobs, subcount) in all.0.iter_mut().zip(SUBCOUNTS) {
            *jobs = number(subcount.key)?;
        }
        Ok(all)
    }

    pub(crate) fn of(&self, subcount: &Subcount) -> u64 {
        SUBCOUNTS.iter().position(|known| known.key == subcount.key).map_or(0, |at| self.0[at])
    }

    pub(in crate::queue::observe) fn add(&mut self, other: Self) {
        for (jobs, more) in self.0.iter_mut().zip(other.0) {
            *jobs += more;
        }
    }

    pub(super) fn subtract(&mut self, other: Self) {
        for (jobs, less) in self.0.iter_mut().zip(other.0) {
            *jobs = jobs.saturating_sub(less);
        }
    }
}
