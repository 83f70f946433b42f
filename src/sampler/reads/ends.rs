//! Decides how much of the ends is read: usually only the new ones, and further back while that leaves a question open.

use std::cmp::Ordering;
use std::time::{Duration, Instant};

use crate::estimate::{History, Observation};
use crate::model::constants::{FAILURES_ARE_OLD_S, FEW_FAILED, LAST_JOBS, STOPPED_AFTER_S};
use crate::model::{Causes, JobState, Limits, MissedRead, Subject};
use crate::postgres::{Error, Session};
use crate::queue::{ActivityPlan, End, Ends, LISTED_JOBS, Queue, Span};
use crate::sampler::pacer::{Periodic, SmallRead};

/// Rows of the record of attempts. Each further read happens only if the one before leaves a question open.
const DEPTHS: [i64; 3] = [1_000, 6_000, 30_000];
/// While a queue is calm, the new ends are first looked for in so many rows.
const SHALLOW: i64 = 200;
/// An end may be committed this long after the time that it records. A later one waits for the next whole read.
const COMMIT_S: f64 = 10.0;
const WHOLE_EVERY: Duration = Duration::from_secs(60);
/// The same while jobs fail, because only a whole read lists the failed jobs.
const WHOLE_WHILE_FAILING_EVERY: Duration = Duration::from_secs(10);
/// A record with fewer rows is always read whole.
const FEW_ROWS: i64 = 100;
/// Retries are looked for among this many waiting jobs, if the counts say that there are several.
const MANY_WAITING: i64 = 20_000;

#[derive(Default)]
pub(super) struct EndsReader {
    newest: Option<Newest>,
    /// The failed jobs at the last whole read.
    whole: Periodic<Option<u64>>,
    older: Periodic<()>,
    /// Whether a shallow read may miss new ends. Each whole read settles that anew.
    needs_depth: bool,
    /// By the last whole read.
    failed_lately: usize,
}

#[derive(Clone, Copy)]
struct Newest {
    /// The next read goes on from here.
    began: Instant,
    has_few_rows: bool,
}

impl EndsReader {
    /// The history starts anew, so the next read must be whole.
    pub(super) fn restart(&mut self) {
        self.newest = None;
    }

    pub(super) fn missed(&self) -> Option<MissedRead> {
        self.older.missed(Subject::OlderEnds)
    }

    /// `None` if the older ends are due, too. If failed jobs are fewer, some were retried or purged.
    fn newer_than_s(&self, last: Newest, failed: Option<u64>) -> Option<f64> {
        let failed_before = *self.whole.value()?;
        let every = if failed == failed_before { WHOLE_EVERY } else { WHOLE_WHILE_FAILING_EVERY };
        let is_due = last.has_few_rows || failed < failed_before || !self.whole.is_newer_than(every);
        (!is_due).then(|| last.began.elapsed().as_secs_f64() + COMMIT_S)
    }

    /// `None` if the table says nothing about how attempts end.
    pub(super) async fn read(
        &mut self,
        session: &Session,
        queue: &Queue,
        plan: &ActivityPlan,
        counted: &Observation,
        limits: &[Limits],
        is_calm: bool,
    ) -> Result<Option<Ends>, Error> {
        let Some(mut read) = self.read_ends(session, queue, plan, counted, limits, is_calm).await? else {
            return Ok(None);
        };
        if read.span.newer_than_s.is_none() {
            self.failed_lately = failed_lately(&read);
        }
        let retried: usize = read.types.iter().map(|of| of.retried.len()).sum();
        let do_many_fail = (retried + self.failed_lately) as u64 >= LAST_JOBS;
        if do_many_fail && read.record.may_delete {
            read.ids = match queue.id_gaps(session).await {
                Err(e) if e.is_session_lost() => return Err(e),
                // Then the share of the failures stays unknown.
                ids => ids.unwrap_or_default(),
            };
        }
        Ok(Some(read))
    }

    async fn read_ends(
        &mut self,
        session: &Session,
        queue: &Queue,
        plan: &ActivityPlan,
        counted: &Observation,
        limits: &[Limits],
        is_calm: bool,
    ) -> Result<Option<Ends>, Error> {
        let began = Instant::now();
        let counts = &counted.jobs.counts;
        let given_up = counts.given_up.as_ref().and_then(|jobs| jobs.exact_value()).unwrap_or(&0);
        let left_behind = counted.jobs.groups.causes.value().map_or(0, Causes::left_behind);
        let failed = counts.failed.exact_value().map(|jobs| jobs.saturating_sub(*given_up));
        let failed = failed.or((left_behind > 0).then_some(left_behind));
        let newer_than_s = self.newest.take().and_then(|last| self.newer_than_s(last, failed));
        let named_types = Limits::named_types(limits, queue.name());
        let span = Span { rows: DEPTHS[0], newer_than_s, waiting: waiting_jobs_to_read(counted) };
        if is_calm
            && !self.needs_depth
            && let Some(span_s) = newer_than_s
            && let Some(read) =
                queue.ends(session, plan, Span { rows: SHALLOW, ..span }, &named_types).await?
        {
            self.needs_depth = may_miss_ends(&read, span_s);
            if !self.needs_depth {
                self.newest = Some(Newest { began, has_few_rows: read.rows < FEW_ROWS });
                return Ok(Some(read));
            }
        }
        let Some(mut read) = queue.ends(session, plan, span, &named_types).await? else {
            return Ok(None);
        };
        self.newest = Some(Newest { began, has_few_rows: read.rows < FEW_ROWS });
        if newer_than_s.is_some() {
            return Ok(Some(read));
        }
        self.whole.keep_value(failed);
        self.needs_depth = !read.record.is_whole && !end_in_turn(&read);
        if read.record.has_successes && self.older.is_due() {
            self.older.set_aside();
            let mut was_cut = false;
            for rows in further_depths(read.oldest_at.map(|at| read.now - at)) {
                if !History::new(read.clone()).may_show_more() {
                    break;
                }
                let span = Span { rows, newer_than_s: None, ..span };
                was_cut |= read.is_cut;
                let answer = queue.ends(session, plan, span, &named_types).await.map(|further| {
                    if let Some(further) = further {
                        read = further;
                    }
                });
                match self.older.keep_small(SmallRead::OlderEnds, answer) {
                    Err(e) if e.is_session_lost() => {
                        self.newest = None;
                        self.older = Periodic::default();
                        return Err(e);
                    }
                    Err(_) => break,
                    // Reading further back costs little if there's nothing more, and may then be repeated.
                    Ok(()) if !was_cut => self.older.make_due(),
                    Ok(()) => {}
                }
            }
        }
        Ok(Some(read))
    }
}

/// Whether a shallow read may lack ends of the last `span_s` seconds.
fn may_miss_ends(read: &Ends, span_s: f64) -> bool {
    const MARGIN: f64 = 1.5;
    if !read.is_cut {
        return false;
    }
    let is_short = read.oldest_at.is_none_or(|at| read.now - at < span_s * MARGIN);
    // A record may also have the rows before the oldest open job. Their age says nothing about the rows between.
    let has_gap = read.rows > SHALLOW && read.is_dense == Some(false);
    let new_ends: usize = read.types.iter().map(|of| of.logged.len()).sum();
    is_short || has_gap || new_ends as f64 * MARGIN > SHALLOW as f64
}

/// The first read has gone back `reach_s`. The second should cover the minutes that make failures a page, because on a busy
/// server the deepest one may time out.
fn further_depths(reach_s: Option<f64>) -> Vec<i64> {
    const MARGIN: f64 = 1.25;
    let [first, second, deepest] = DEPTHS;
    let needed = reach_s.map_or(0.0, |seconds| first as f64 * STOPPED_AFTER_S * MARGIN / seconds.max(1.0));
    let mut depths = vec![(needed as i64).clamp(second, deepest), deepest];
    depths.dedup();
    depths
}

/// Whether the jobs of the last minute have ended in about the order of their ids. Then the newest rows have the newest ends.
fn end_in_turn(read: &Ends) -> bool {
    let ends = read.types.iter().flat_map(|of| &of.logged);
    let mut recent: Vec<&End> =
        ends.filter(|end| end.at.is_some_and(|at| read.now - at < WHOLE_EVERY.as_secs_f64())).collect();
    recent.sort_by(|a, b| a.at.partial_cmp(&b.at).unwrap_or(Ordering::Equal));
    let mut highest = i64::MIN;
    for end in recent {
        highest = highest.max(end.job);
        if highest.saturating_sub(end.job) > SHALLOW / 4 {
            return false;
        }
    }
    true
}

/// The jobs that have failed for good within a day.
fn failed_lately(read: &Ends) -> usize {
    let times = read.types.iter().flat_map(|of| &of.failed).filter_map(|end| end.at.or(end.due));
    times.filter(|at| read.now - at < FAILURES_ARE_OLD_S).count()
}

/// Jobs that back off may wait behind many others.
fn waiting_jobs_to_read(counted: &Observation) -> i64 {
    let mut retrying = 0;
    for state in [JobState::Ready, JobState::Scheduled] {
        if let Some(by_type) = counted.jobs.groups.by_type.get(&state).and_then(|reading| reading.current())
        {
            retrying += by_type.types.iter().map(|of| of.retrying).sum::<u64>();
        }
    }
    if retrying >= FEW_FAILED { MANY_WAITING } else { LISTED_JOBS as i64 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_second_read_covers_five_minutes() {
        // 25 ends a second are 7,500 in five minutes.
        assert_eq!(further_depths(Some(40.0)), [9_375, 30_000]);
        assert_eq!(further_depths(Some(3_600.0)), [6_000, 30_000]);
        assert_eq!(further_depths(Some(2.0)), [30_000]);
    }
}
