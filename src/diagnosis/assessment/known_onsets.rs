//! Keeps the start of a lasting problem from moving forward.

use chrono::{DateTime, TimeDelta, Utc};

use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::finding::{Finding, Judged, Rows};
use crate::diagnosis::rule::kind::Kind;
use crate::diagnosis::rule::since::Since;

/// The earliest start that was found for each lasting problem. The evidence for a start slides out of what is read.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Onsets {
    of_findings: Vec<Onset>,
    /// For as long as any finding holds that [`tells_of_incident`].
    pub of_incident: Option<Since>,
}

/// These findings say in different ways that jobs wait. They take over from each other, and so they share one start.
pub(super) fn tells_of_incident(finding: &Finding, judged: &Judged) -> bool {
    match finding.kind {
        Kind::Backlog | Kind::Standstill | Kind::UnservedType => !judged.is_elsewhere,
        Kind::LongRun => finding.is_about_waiting_jobs() || judged.is_cause,
        _ => false,
    }
}

#[derive(Clone, Debug, PartialEq)]
struct Onset {
    of: Subject,
    since: Since,
    seen_at: DateTime<Utc>,
}

#[derive(Clone, Debug, PartialEq)]
struct Subject {
    finding: &'static str,
    job_type: Option<String>,
}

impl Subject {
    /// `None` for a finding with a row for each worker or session. Such a row has its own start in the database.
    fn of(finding: &Finding, culprits: &[Culprit]) -> Option<Self> {
        let job_type = match (culprits.last(), finding.rows) {
            (Some(Culprit::Failures { job_type, .. }), _) => job_type.clone(),
            (_, Rows::Plain | Rows::Amended(_)) => None,
            _ => return None,
        };
        Some(Self { finding: finding.name, job_type })
    }
}

impl Onsets {
    /// One type may stop failing while another goes on.
    const KEPT_FOR: TimeDelta = TimeDelta::minutes(2);

    pub(super) fn earliest(&self, finding: &Finding, culprits: &[Culprit], found: Since) -> Since {
        let Some(of) = Subject::of(finding, culprits) else { return found };
        let mut earliest = found;
        for known in self.of_findings.iter().filter(|known| known.of.finding == of.finding) {
            // The blame may move between the whole queue and one of its types.
            let is_same = known.of == of || known.of.job_type.is_none() || of.job_type.is_none();
            if is_same && known.since.at < earliest.at {
                earliest = known.since;
            }
        }
        earliest
    }

    pub(super) fn keep(
        &mut self,
        finding: &Finding,
        culprits: &[Culprit],
        since: Since,
        now: DateTime<Utc>,
    ) {
        let Some(of) = Subject::of(finding, culprits) else { return };
        self.of_findings.retain(|known| known.of != of && now - known.seen_at < Self::KEPT_FOR);
        self.of_findings.push(Onset { of, since, seen_at: now });
    }

    pub(super) fn forget(&mut self, finding: &Finding) {
        self.of_findings.retain(|known| known.of.finding != finding.name);
    }
}
