//! Since when have jobs failed with one error? The lists of errors and the verdict give one answer.

use chrono::{DateTime, TimeDelta, Utc};

use crate::diagnosis::assessment::problem::{Problem, Stage};
use crate::diagnosis::rule::failed_jobs::is_cause_of;
use crate::diagnosis::rule::kind::Kind;
use crate::diagnosis::rule::since::Since;
use crate::model::Cause;
use crate::model::constants::DEATHS_IN_A_ROW;

/// A start is worked out from ages, which are measured a moment apart.
const SLACK: TimeDelta = TimeDelta::seconds(2);

/// The start of its problem, unless older jobs have had this error, too. A row keeps only its last failure, so that's a bound.
pub(crate) fn start_of_cause(cause: &Cause, problems: &[Problem]) -> Option<Since> {
    let is_own = |row: &&Problem| {
        row.finding.kind == Kind::Failures
            && matches!(row.stage, Stage::Open | Stage::Pending)
            && is_cause_of(cause, &row.summary)
    };
    let own = problems.iter().flat_map(Problem::with_consequences).filter(is_own);
    match (own.filter_map(|row| row.since).min_by_key(|since| since.at), cause.first) {
        (Some(since), first) if first.is_none_or(|at| at >= since.at - SLACK) => Some(since),
        (_, first) => Some(Since { at: first?, or_earlier: true }),
    }
}

/// Whether these failures may be an open problem that began well before the first of them.
pub(crate) fn may_have_earlier_start(cause: &Cause, now: DateTime<Utc>) -> bool {
    let (Some(first), Some(last)) = (cause.first, cause.newest()) else { return false };
    let has_lasted = last - first >= TimeDelta::minutes(1) || cause.jobs > 0 && cause.retrying > 0;
    has_lasted
        && cause.all_jobs() >= DEATHS_IN_A_ROW
        && now - last <= TimeDelta::minutes(5)
        && !cause.given_up
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::findings::failing;
    use crate::diagnosis::rule::summary::{Spell, Summary};

    #[test]
    fn an_error_has_the_start_of_its_problem_unless_it_is_older() {
        let at = |second| DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
        let summary = Summary { error: Some("no connection".to_owned()), ..Summary::default() };
        let spell = Spell { summary, since: Some(Since::at(at(100))), until: None };
        let problems = [Problem::new(&failing::FINDING, Stage::Open, spell)];
        for (error, first, second, or_earlier) in [
            ("no connection", 180, 100, false),
            ("no connection", 20, 20, true),
            ("bad address", 180, 180, true),
        ] {
            let cause = Cause { cause: error.to_owned(), first: Some(at(first)), ..Cause::default() };
            assert_eq!(start_of_cause(&cause, &problems), Some(Since { at: at(second), or_earlier }));
        }
    }
}
