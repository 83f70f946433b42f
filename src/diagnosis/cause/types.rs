//! The rows that blame a type or a named queue. What workers say they serve is a fact. All else waits until a job is late.

use super::answer::{Blame, InSlots};
use super::line::Line;
use crate::diagnosis::records::evidence::Runs;
use crate::diagnosis::records::record::{Wait, WorkRecord};
use crate::model::constants::{FLOOD_JOBS, JUST_NOW_S, SKIPPED_TYPE, SLOWER, WAITS_S};

const FLOOD_SHARE: f64 = 0.8;
/// If this many times as many jobs arrive as get done, that's more than an overload.
const FLOOD_RATE: f64 = 4.0;

/// Over half of the living workers' leases are of one type, and older than a moment.
///
/// Example: reports have run for a minute in five of six slots, and mails are late. The reports are named, and the mails aren't.
pub(super) fn in_slots(line: Line<'_>) -> Option<Blame> {
    let wait =
        line.late().find(|wait| line.runs_of(wait).is_none_or(|runs| runs.why_unserved.is_none()))?;
    let live: u64 = line.runs().map(|runs| runs.live).sum();
    let of_all: u64 = line.runs().map(|runs| runs.leases).sum();
    let runs = line.runs().find(|runs| runs.old * 2 > live && !runs.job_type.is_empty())?;
    let is_cut = of_all > line.runs().map(|runs| runs.live + runs.abandoned).sum();
    let usual_s = runs.usual_s.filter(|usual_s| runs.longest_s >= usual_s * SLOWER);
    // A flood, or a backlog that's being worked off, keeps all workers busy with runs of their usual length.
    let is_holder_late = line.wait_of(&runs.job_type).is_some_and(Wait::is_late);
    let is_flooded =
        largest(line).is_some_and(|it| it.job_type.as_ref() == Some(&runs.job_type) || !is_holder_late);
    let are_runs_usual =
        runs.slowed.is_none() && (runs.usual_s.is_some() || runs.longest_s <= wait.limit_s);
    let is_only_busy = usual_s.is_none()
        && (line.drains() && are_runs_usual || is_flooded && (line.works() || runs.usual_s.is_some()));
    // If newer jobs overtake the late ones, a lack of free slots isn't why those wait.
    let is_overtaken = match runs.due_s {
        Some(_) => is_within(runs.due_s, wait.seconds),
        None => may_be_overtaken(line, wait, wait.seconds),
    };
    // Workers that keep dying leave the jobs of every type behind.
    let are_all_lost = line.records.obstacles.do_jobs_only_start
        && line.runs().any(|other| other.overrun > 0 && other.job_type != runs.job_type);
    if is_only_busy || is_overtaken || are_all_lost || is_cut && runs.leases * 2 <= of_all {
        return None;
    }
    let is_part_of_table = line.record.named_queue.is_some();
    Some(Blame::InSlots(InSlots {
        runs: Runs { usual_s, ..runs.clone() },
        of_all,
        is_part_of_table,
        ago_s: 0.0,
    }))
}

/// All its types stand, while other queues work.
pub(super) fn queue(line: Line<'_>) -> Option<Blame> {
    let record = line.record;
    let first = record.waits.first().filter(|_| record.named_queue.is_some())?;
    let why_unserved =
        line.runs().find_map(|runs| runs.why_unserved.clone()).filter(|_| record.running == 0);
    if why_unserved.is_some() {
        return Some(Blame::Queue { why_unserved, older_work: None });
    }
    let is_idle = record.running == 0 && record.without_success_s() > record.wait_limit_s;
    if !first.is_late() || !is_idle && !line.has_stopped() {
        return None;
    }
    let others = line.records.named_queues.iter().filter(|it| it.named_queue != record.named_queue);
    let mut runs_elsewhere = line.records.runs.iter().filter(|runs| runs.named_queue != record.named_queue);
    // Stuck jobs elsewhere may hold the workers that this queue shares.
    let is_none_stuck = line.records.runs.iter().all(|runs| runs.overrun == 0);
    let is_at_work = |runs: &Runs| record.running == 0 && runs.live > 0 && is_none_stuck;
    let do_others_work = line.records.table.since_success_s() < first.limit_s.min(first.seconds / 2.0)
        || others.clone().any(|other| other.has_usual_long_run)
        || runs_elsewhere.any(|runs| is_at_work(runs) || gets_its_turn(line, runs, first.seconds));
    let works = |other: &&WorkRecord| other.since_success_s() <= first.limit_s;
    let older =
        others.filter(works).flat_map(|other| &other.waits).filter(|it| it.seconds >= first.seconds);
    let older_work = older.max_by_key(|wait| wait.jobs).and_then(|wait| wait.job_type.clone());
    do_others_work.then_some(Blame::Queue { why_unserved: None, older_work })
}

pub(super) fn passed_over(line: Line<'_>) -> Option<Blame> {
    for wait in &line.record.waits {
        let Some(runs) = line.runs_of(wait).filter(|runs| runs.leases == 0) else { continue };
        let why = match &runs.why_unserved {
            Some(why) => why,
            None if !wait.is_late() || !is_passed_over(line, wait, wait.seconds) => continue,
            None if !line.record.has_seen_work() => "newer jobs overtake them",
            None if line.runs().any(|other| gets_its_turn(line, other, wait.seconds)) => {
                "other types get done"
            }
            None => "newer jobs get done",
        };
        return Some(Blame::PassedOver { job_type: runs.job_type.clone(), why: why.to_owned() });
    }
    None
}

/// None of these jobs has started in the time for which the first has waited, and others have succeeded.
pub(super) fn is_passed_over(line: Line<'_>, wait: &Wait, waited_s: f64) -> bool {
    let success_s = line.record.since_success_s();
    // A long run of their own type may have ended meanwhile. That's no success of others.
    let own_end_s = line.runs_of(wait).and_then(|own| own.ended_s).unwrap_or(f64::INFINITY);
    let is_seen = line.record.has_seen_work() || line.records.obstacles.is_first_overtaken;
    is_seen
        && success_s * 2.0 < waited_s
        && success_s + JUST_NOW_S < own_end_s
        && may_be_overtaken(line, wait, waited_s)
}

/// None of these jobs is known to have started in that time, and others get their turn.
fn may_be_overtaken(line: Line<'_>, wait: &Wait, waited_s: f64) -> bool {
    if line.runs_of(wait).is_none_or(|own| own.leases > 0 || is_within(own.started_s, waited_s)) {
        return false;
    }
    // Quick jobs that are deleted show only as missing ids.
    let hardly_waits =
        |other: &Wait| other.job_type == wait.job_type || other.seconds * SKIPPED_TYPE < waited_s;
    line.runs().any(|other| gets_its_turn(line, other, waited_s))
        || line.records.obstacles.is_first_overtaken
            && line.works()
            && line.record.waits.iter().all(hardly_waits)
}

/// Whether this type has started within that time, and hardly waits. In a backlog, the types that get done wait, too.
fn gets_its_turn(line: Line<'_>, runs: &Runs, waited_s: f64) -> bool {
    let stands = |wait: &Wait| wait.is_late() && runs.ended_s.is_none_or(|ago_s| ago_s > wait.limit_s);
    is_within(runs.started_s, waited_s)
        && runs.overrun + runs.abandoned == 0
        && line.wait_of(&runs.job_type).is_none_or(|it| it.seconds * SKIPPED_TYPE < waited_s && !stands(it))
}

/// Whether this happened after a job had become due that has waited for so long.
fn is_within(ago_s: Option<f64>, waited_s: f64) -> bool {
    ago_s.is_some_and(|ago_s| ago_s < waited_s - WAITS_S)
}

/// Its runs take three times as long as usual. They may hold no lease for long enough to be stuck.
pub(super) fn slower(line: Line<'_>) -> Option<Blame> {
    let added_s = |runs: &Runs| runs.slowed.map_or(0.0, |slowed| slowed.run_s - slowed.usual_s);
    let runs = line.runs().max_by(|a, b| added_s(a).total_cmp(&added_s(b)))?;
    let slowed = runs.slowed.filter(|_| is_busy(line) && !line.drains())?;
    // Giving up a long line wouldn't help if it's there only because the runs are slow.
    // Slow runs end too rarely for `line.grows` to hold in each sample.
    let would_keep_up = line.record.pile.rates.is_some_and(|rates| {
        rates.arrived > rates.done && rates.arrived * slowed.usual_s < rates.done * slowed.run_s
    });
    let is_only_flood = matches!(flood(line), Some(Blame::Flood { job_type })
        if slowed.run_s < WAITS_S || job_type == runs.job_type && !would_keep_up);
    (!is_only_flood).then(|| Blame::Slower(runs.clone()))
}

/// A thousand jobs of one type are four fifths of the backlog, and they didn't come in a steady overload.
pub(super) fn flood(line: Line<'_>) -> Option<Blame> {
    let pile = &line.record.pile;
    let wait =
        largest(line).filter(|wait| wait.jobs as f64 >= pile.jobs as f64 * FLOOD_SHARE && is_busy(line))?;
    let is_overload = line.grows && pile.rates.is_some_and(|rates| rates.arrived < rates.done * FLOOD_RATE);
    // A flood that has only just come is no reason why a job is hours late.
    let is_old_enough = wait.lateness() * 2.0 >= line.late().next()?.lateness();
    (is_old_enough && !is_overload).then_some(Blame::Flood { job_type: wait.job_type.clone()? })
}

fn largest<'a>(line: Line<'a>) -> Option<&'a Wait> {
    line.record.waits.iter().find(|wait| wait.jobs >= FLOOD_JOBS && wait.jobs * 2 > line.record.pile.jobs)
}

/// Whether jobs are late, although work gets done.
fn is_busy(line: Line<'_>) -> bool {
    line.is_late() && !line.has_stopped() && line.records.obstacles.stall.is_none()
}
