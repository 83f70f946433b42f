//! The ways in which pgwake can know that work was done.

use serde::{Deserialize, Serialize};

use crate::model::text_enum;

text_enum! {
    describe:
    /// What shows that a queue got work done. The text completes "last sign of work 4s ago:".
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    pub enum Proof {
        RecordedSuccess = "the table records a success",
        /// The table keeps the job, but not the time of its end.
        UndatedSuccess = "a job that began then has succeeded",
        WorkerReport = "a worker reported a success",
        /// One of the first jobs in line, which pgwake follows by id.
        FollowedJobDone = "a waiting job is now done",
        RunEnded = "a job has finished",
        JobsKeepVanishing = "waiting jobs keep leaving the table",
        NewJobFailed = "a new job ran and failed",
        StartSeen = "a new job was seen to start",
        /// Nothing proves work. But pgwake wasn't looking, and the table wouldn't show it.
        NotRuledOut = "work until then can't be ruled out",
    }
}
