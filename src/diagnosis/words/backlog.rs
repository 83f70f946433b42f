//! The words for a backlog: how large it is, and which way it goes. Those of a named queue never borrow another queue's rates.

use chrono::{DateTime, FixedOffset, Utc};

use super::{describe_queue, jobs_of, with_cause};
use crate::diagnosis::cause::answer::{Blame, Cause};
use crate::diagnosis::rule::finding::Judged;
use crate::model::constants::SENTENCE_CELLS;
use crate::model::{Flood, InAndOut, Quality};
use crate::text::{age, rate, width};

const HALF_A_DAY_S: f64 = 43_200.0;

/// Makes a bad finding's evidence of its backlog. `late` is a type that's beyond its own limit, in words.
pub(in crate::diagnosis) fn with_backlog(cause: &Cause, judged: Judged, late: Option<String>) -> Judged {
    let mut evidence = Vec::from_iter(late);
    let way = describe_way(cause);
    let burst = describe_burst(cause);
    let does_burst_lead = burst.is_some() && matches!(cause.blame, Blame::Flood { .. } | Blame::Nobody);
    evidence.extend(burst.clone().filter(|_| does_burst_lead));
    evidence.extend(size(cause, way.as_deref()));
    evidence.extend(burst.filter(|_| !does_burst_lead));
    if let Some(way) = way {
        // The verdict's sentence has room for two facts. The first says most about the cause, and the second is the direction.
        let is_too_long = !fit_in_sentence(&evidence[0], &way);
        let is_first = match cause.blame {
            Blame::InSlots(_) | Blame::PassedOver { .. } | Blame::Slower(_) => true,
            Blame::Flood { .. } => false,
            _ if does_burst_lead => false,
            _ => cause.record.named_queue.is_none() && (is_too_long || has_rates(cause)),
        };
        evidence.insert(usize::from(!is_first), way);
    }
    let judged = Judged { is_shrinking: cause.record.pile.is_worked_off, ..judged };
    let mut judged = with_cause(cause, judged.about(jobs_of(cause)).because(evidence.join(" · ")));
    if cause.grows && !matches!(cause.blame, Blame::Session(_) | Blame::Job | Blame::Workers { .. }) {
        judged.title_of_cause.get_or_insert("falling behind");
    }
    judged
}

/// `16,321 sync jobs were added at 13:18`. It counts those that still wait.
fn describe_burst(cause: &Cause) -> Option<String> {
    let pile = &cause.record.pile;
    let Flood { job_type, burst, is_cut, utc_offset_s } = pile.flood.as_ref()?;
    let waiting = match cause.wait_of(Some(job_type)) {
        Some(wait) => wait.jobs,
        None if cause.record.named_queue.is_none() => pile.jobs,
        None => return None,
    };
    let zone = FixedOffset::east_opt(*utc_offset_s)?;
    let clock = |at: DateTime<Utc>| at.with_timezone(&zone).format("%H:%M");
    let mut when = match (burst.before - burst.since).num_minutes() {
        0 => format!("at {}", clock(burst.since)),
        _ => format!("{}–{}", clock(burst.since), clock(burst.before)),
    };
    if cause.waited_s() >= HALF_A_DAY_S {
        when = format!("on {} {when}", burst.since.with_timezone(&zone).format("%b %-d"));
    }
    let kind = if job_type.is_empty() { String::new() } else { format!("{job_type} ") };
    Some(format!(
        "{} {kind}jobs were added {when}",
        Quality::of_list(*is_cut).count(burst.jobs.min(waiting))
    ))
}

fn fit_in_sentence(first: &str, second: &str) -> bool {
    width(first) + width(" · ") + width(second) <= SENTENCE_CELLS
}

/// At least one fact. The first has the queue's name, and leaves the age for later if `way` needs the room.
fn size(cause: &Cause, way: Option<&str>) -> Vec<String> {
    let pile = &cause.record.pile;
    let mut ready = format!("{} ready", pile.quality.count(pile.jobs));
    if let Some(name) = &cause.record.named_queue {
        ready += &format!(" in {}", describe_queue(name));
    }
    let oldest = format!("the oldest for {}{}", pile.age_quality.mark(), age(cause.waited_s()));
    let both = format!("{ready}, {oldest}");
    let lacks_room = way.is_some_and(|way| !fit_in_sentence(&both, way));
    match &cause.blame {
        Blame::Flood { job_type } if !job_type.is_empty() => {
            vec![format!("{ready}, mostly {job_type}"), oldest]
        }
        _ if lacks_room && cause.record.named_queue.is_some() => vec![ready, oldest],
        _ => vec![both],
    }
}

/// Whether the sentence has both rates. In a moment in which they don't show the growth, it says nothing of the direction.
fn has_rates(cause: &Cause) -> bool {
    cause.grows && cause.record.pile.rates.is_some_and(|rates| rates.arrived > rates.done)
}

/// `3.0/s in, 1.5/s done`, or `catching up, empty in ~4m`.
fn describe_way(cause: &Cause) -> Option<String> {
    let pile = &cause.record.pile;
    match pile.rates.filter(|_| has_rates(cause)) {
        Some(InAndOut { arrived, done }) => Some(match pile.added.filter(|added| *added > done) {
            _ if cause.record.named_queue.is_some() => {
                format!("{} in, {} done there", rate(arrived), rate(done))
            }
            Some(added) => format!("{} in, {} done", rate(added), rate(done)),
            None => format!("{} become due, {} done", rate(arrived), rate(done)),
        }),
        None if cause.grows || matches!(cause.blame, Blame::Queue { .. }) => None,
        None => pile.direction.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::cause;
    use crate::diagnosis::harm::Harms;
    use crate::diagnosis::records::evidence::Pile;
    use crate::diagnosis::records::record::{Records, Wait, WorkRecord};
    use crate::diagnosis::views::shown_facts::first_facts;

    #[test]
    fn the_sentence_of_a_named_queue_has_room_for_its_direction() {
        let direction = Some("catching up, empty in ~6m".to_owned());
        let table = WorkRecord {
            named_queue: Some("mail".to_owned()),
            waits: vec![Wait { jobs: 1087, seconds: 685.0, limit_s: 60.0, ..Wait::default() }],
            pile: Pile { jobs: 1087, direction, is_worked_off: true, ..Pile::default() },
            owed_for_s: Some(685.0),
            wait_limit_s: 60.0,
            last_success_s: Some(1.0),
            ..WorkRecord::default()
        };
        let records = Records { table, ..Records::default() };
        let causes = cause::find(&records, &Harms::of(&records), &[], DateTime::UNIX_EPOCH);
        let detail = with_backlog(&causes[0], Judged::bad(""), None).detail;
        assert_eq!(first_facts(&detail), "1,087 ready in the queue mail · catching up, empty in ~6m");
        assert!(detail.ends_with("the oldest for 11m25s"), "{detail}");
    }
}
