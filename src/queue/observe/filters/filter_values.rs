//! The values for the parameters of a statement that filters jobs.

use chrono::{DateTime, Utc};

use crate::postgres::Param;
use crate::queue::statement::Named;
use crate::queue::statement::parameters::{
    ADDED_BEFORE, ADDED_SINCE, CAUSE, ENDED_BEFORE, ENDED_SINCE, ERROR, HAS_FAILED, IS_UNCLAIMABLE,
    JOB_TYPE, LIMIT, LIVE, OLDER_THAN_S, OTHERS, SLICE_HIGH, SLICE_LOW, STATE, TEXT, WORKERS,
};

/// Each field is the value of the parameter with its name.
#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct FilterValues {
    pub limit: i64,
    pub job_type: Option<String>,
    pub workers: Option<Vec<String>>,
    pub error: Option<String>,
    pub older_than_s: Option<f64>,
    pub cause: Option<String>,
    pub live: bool,
    pub added_since: Option<DateTime<Utc>>,
    pub added_before: Option<DateTime<Utc>>,
    pub text: Option<String>,
    pub ended_since: Option<DateTime<Utc>>,
    pub ended_before: Option<DateTime<Utc>>,
    pub state: Option<String>,
    pub has_failed: bool,
    pub is_unclaimable: bool,
    pub others: Vec<String>,
    pub slice_low: Option<String>,
    pub slice_high: Option<String>,
}

impl FilterValues {
    pub(in crate::queue) fn named(&self) -> Vec<Named<Param<'_>>> {
        vec![
            LIMIT.is(&self.limit),
            JOB_TYPE.is(&self.job_type),
            WORKERS.is(&self.workers),
            ERROR.is(&self.error),
            OLDER_THAN_S.is(&self.older_than_s),
            CAUSE.is(&self.cause),
            LIVE.is(&self.live),
            ADDED_SINCE.is(&self.added_since),
            ADDED_BEFORE.is(&self.added_before),
            TEXT.is(&self.text),
            ENDED_SINCE.is(&self.ended_since),
            ENDED_BEFORE.is(&self.ended_before),
            STATE.is(&self.state),
            HAS_FAILED.is(&self.has_failed),
            IS_UNCLAIMABLE.is(&self.is_unclaimable),
            OTHERS.is(&self.others),
            SLICE_LOW.is(&self.slice_low),
            SLICE_HIGH.is(&self.slice_high),
        ]
    }

    /// Adds a text, and returns the SQL that stands for it.
    pub(in crate::queue) fn bind(&mut self, text: String) -> String {
        self.others.push(text);
        format!("({OTHERS})[{}]", self.others.len())
    }
}
