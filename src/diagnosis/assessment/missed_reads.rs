//! What a verdict says about reads that gave no answer.
//!
//! A read that's put off, cut at a limit or not permitted is only named. One that fails makes a queue unknown, once its last
//! value is stale.

use crate::model::{MissedRead, Trouble};

const STALE_AFTER_S: f64 = 60.0;

pub(super) fn makes_unknown(read: &MissedRead) -> bool {
    matches!(read.why, Trouble::Failed { .. }) && read.age_s.is_none_or(|age_s| age_s > STALE_AFTER_S)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Subject;

    #[test]
    fn only_a_failure_without_a_fresh_value_makes_a_queue_unknown() {
        let failure =
            Trouble::Failed { sqlstate: Some("XX001".to_owned()), text: "invalid page".to_owned() };
        let is_unknown = |why: &Trouble, age_s| {
            makes_unknown(&MissedRead::new(Subject::CancelledJobs, why, age_s).unwrap())
        };
        assert_eq!(
            [Some(20.0), Some(90.0), None].map(|age_s| is_unknown(&failure, age_s)),
            [false, true, true]
        );
        for why in
            [Trouble::TimedOut, Trouble::Locked, Trouble::NoPrivilege, Trouble::Skipped("later".to_owned())]
        {
            assert!(!is_unknown(&why, None), "{why}");
        }
    }
}
