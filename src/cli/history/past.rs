//! Starts a watch from the exporter's history: replays the last hour, and gives the sampler estimators that have seen it.
//!
//! A wrong past is worse than none. So a sample counts only if it's of the table that the sampler has open, and a verdict goes on
//! only from a fresh sample.

use std::collections::{HashMap, HashSet};
use std::io::ErrorKind;
use std::rc::Rc;
use std::time::{Duration, Instant};

use chrono::{DateTime, Local, Utc};

use super::folder::Source;
use super::pace::{shorter_past, work_clock};
use crate::cli::Options;
use crate::config::Thresholds;
use crate::diagnosis::Watch;
use crate::estimate::Estimator;
use crate::model::{Limits, Link, Message, Now, Origin, Sample, Server};
use crate::recording::history::{Part, Replay};
use crate::sampler::Sampler;
use crate::text::clean;
use crate::tui::state::App;

/// So much is replayed. The clock of a watch with a past is ahead by this time.
pub(in crate::cli) const SPAN: Duration = Duration::from_hours(1);
/// No level comes from a history that has been silent for longer.
const FRESH: Duration = Duration::from_secs(30);
/// Of a history of hundreds of queues, only the newest files are replayed.
const MOST_BYTES: usize = 96 << 20;

/// What a past is replayed into.
pub(in crate::cli) trait Follower {
    fn add(&mut self, event: Message, now: Now);
    /// The samples end here. Only the verdicts of these queues go on.
    fn end_history(&mut self, fresh: &HashSet<String>);
}

impl Follower for App {
    fn add(&mut self, event: Message, now: Now) {
        self.catch_up(event, now);
    }

    fn end_history(&mut self, fresh: &HashSet<String>) {
        App::end_history(self, fresh);
    }
}

impl Follower for Watch {
    fn add(&mut self, event: Message, now: Now) {
        Watch::add(self, event, now.mono);
    }

    fn end_history(&mut self, fresh: &HashSet<String>) {
        Watch::end_history(self, fresh);
    }
}

pub(in crate::cli) struct Past {
    parts: Vec<Rc<Part>>,
    /// The server's clock, and this machine's two at that moment.
    server_ms: u64,
    read_at: Instant,
    wall: DateTime<Utc>,
    server: Server,
    thresholds: Thresholds,
    queues: HashMap<String, OpenQueue>,
    /// Whether a replay would have taken too long, and has left out the older samples.
    pub is_shortened: bool,
}

struct OpenQueue {
    origin: Origin,
    limits: Vec<Limits>,
    /// Earlier samples are of another table.
    begins_at: DateTime<Utc>,
}

/// What has come of a replay.
pub(in crate::cli) struct Replayed<F> {
    pub follower: F,
    /// When its first sample was taken.
    pub since: Now,
    /// Of the queues whose verdicts go on.
    pub estimators: HashMap<String, Estimator>,
}

impl<F> Replayed<F> {
    pub(in crate::cli) fn describe(&self) -> String {
        format!(
            "using the exporter's history since {}",
            self.since.wall.with_timezone(&Local).format("%H:%M")
        )
    }
}

/// Why a replay has to begin again.
enum Restart {
    /// This queue's samples until then are of another table.
    Replaced { queue: String, at: DateTime<Utc> },
    /// There's only time for this span.
    Shorter(Duration),
}

/// One queue during a replay.
struct Followed {
    estimator: Estimator,
    origin: Origin,
    /// That of its last sample, by the follower's clock.
    last_at: Duration,
}

impl Past {
    /// Asks the server only if there are files. `warnings` gets what's wrong with them.
    pub(in crate::cli) async fn find(
        options: &Options,
        sampler: &Sampler,
        warnings: &mut Vec<String>,
    ) -> Option<Self> {
        if !options.uses_history {
            return None;
        }
        let source = Source::of(options, &sampler.setup().conninfo);
        let files = match source.files() {
            Err(error) if error.kind() == ErrorKind::PermissionDenied && !source.is_configured => {
                return None;
            }
            Err(error) => {
                warnings.push(clean(&format!(
                    "can't use the history in {}: {error}",
                    source.shelf.folder.display()
                )));
                return None;
            }
            Ok(files) => files,
        };
        // The exporter's clock may differ from this one.
        let newest = files.last()?.began;
        let (mut parts, mut bytes) = (Vec::new(), 0);
        for file in files.iter().rev().take_while(|file| file.may_overlap(newest - SPAN, newest)) {
            match Part::read(file) {
                Ok(part) => parts.extend(part.inspect(|part| bytes += part.bytes).map(Rc::new)),
                Err(why) => warnings.push(describe_gap(&why)),
            }
            if bytes > MOST_BYTES {
                break;
            }
        }
        parts.reverse();
        let (now, origins) = Box::pin(sampler.read_origins()).await?;
        let open = |(name, origin): (String, Origin)| {
            let queue =
                OpenQueue { origin, limits: sampler.limits_of(&name), begins_at: DateTime::UNIX_EPOCH };
            (name, queue)
        };
        Some(Self {
            parts,
            server_ms: u64::try_from(now.timestamp_millis()).ok()?,
            read_at: Instant::now(),
            wall: Utc::now(),
            server: sampler.server().clone(),
            thresholds: sampler.setup().thresholds,
            queues: origins.into_iter().map(open).collect(),
            is_shortened: false,
        })
    }

    /// Whether a replay may give more than graphs and events.
    pub(in crate::cli) fn may_be_fresh(&self) -> bool {
        self.parts.last().is_some_and(|part| self.age_of(part.last.mono_ms) <= FRESH)
    }

    fn age_of(&self, server_ms: u64) -> Duration {
        Duration::from_millis(self.server_ms.saturating_sub(server_ms))
    }

    pub(in crate::cli) fn damage(&self) -> Option<String> {
        self.parts.iter().find_map(|part| part.damage()).map(|why| describe_gap(&why))
    }

    /// Replays the last `span` into a follower, whose clock is [`SPAN`] ahead of the time since `start`. `None` if no sample
    /// counts, or if it isn't done by `deadline`.
    pub(in crate::cli) fn replay<F: Follower>(
        &mut self,
        mut span: Duration,
        start: Instant,
        deadline: Option<Instant>,
        new_follower: impl Fn() -> F,
    ) -> Option<Replayed<F>> {
        loop {
            match self.try_replay(span, start, deadline, new_follower()) {
                Ok(replayed) => return replayed,
                Err(Restart::Replaced { queue, at }) => self.queues.get_mut(&queue)?.begins_at = at,
                Err(Restart::Shorter(shorter)) => {
                    span = shorter;
                    self.is_shortened = true;
                }
            }
        }
    }

    fn try_replay<F: Follower>(
        &self,
        span: Duration,
        start: Instant,
        deadline: Option<Instant>,
        mut follower: F,
    ) -> Result<Option<Replayed<F>>, Restart> {
        let from_ms = self.server_ms.saturating_sub(span.as_millis() as u64);
        let present = self.read_at.saturating_duration_since(start) + SPAN;
        let mut followed: HashMap<String, Followed> = HashMap::new();
        let mut origins: HashMap<String, Origin> = HashMap::new();
        let (mut since, mut expected_by) = (None, Duration::MAX);
        let last_age = self.parts.last().map_or(Duration::ZERO, |part| self.age_of(part.last.mono_ms));
        let mut first = None;
        for stamped in Replay::new(&self.parts, from_ms..=self.server_ms) {
            if deadline.is_some_and(|deadline| Instant::now() > deadline) {
                return Ok(None);
            }
            let age = self.age_of(from_ms + stamped.mono_ms);
            // The events before the first sample don't show the pace.
            if since.is_some() && !self.is_shortened {
                let (began, first_age) = *first.get_or_insert((work_clock(), age));
                let all = first_age.saturating_sub(last_age);
                let took = work_clock().saturating_sub(began);
                if let Some(past) = shorter_past(all, first_age.saturating_sub(age), took) {
                    return Err(Restart::Shorter(last_age + past));
                }
            }
            let now = Now { mono: present - age, wall: self.wall - age };
            if now.mono > expected_by {
                follower.end_history(&HashSet::new());
                followed.clear();
                expected_by = Duration::MAX;
            }
            let mut event = stamped.event;
            let pause_ms = match &event {
                Message::Sample(sample) => sample.cost.effective_ms,
                Message::Link(Link::Retry { after_ms, .. }) => *after_ms,
                _ => 0,
            };
            let next_by = now.mono.saturating_add(FRESH).saturating_add(Duration::from_millis(pause_ms));
            expected_by = if expected_by == Duration::MAX { next_by } else { expected_by.max(next_by) };
            match &mut event {
                Message::Sample(sample) => {
                    if !self.admit(sample, &mut origins)? {
                        continue;
                    }
                    since.get_or_insert(now);
                    self.resume(sample, now.mono, &mut followed);
                }
                Message::Backlog(backlog) if followed.contains_key(&backlog.queue) => {}
                Message::Link(Link::Up(server)) => {
                    **server = Server { role: server.role, ..self.server.clone() }
                }
                Message::Link(_) | Message::Listen(_) | Message::Wake(_) => {}
                Message::Note(_) if since.is_some() => {}
                _ => continue,
            }
            follower.add(event, now);
        }
        let mut estimators = HashMap::new();
        for (name, queue) in followed {
            let is_fresh = present - queue.last_at <= FRESH;
            // The exporter hasn't seen this fail-over.
            let timelines = queue.origin.timeline.zip(self.queues[&name].origin.timeline);
            if is_fresh && timelines.is_none_or(|(was, is)| was == is) {
                estimators.insert(name, queue.estimator);
            }
        }
        follower.end_history(&estimators.keys().cloned().collect());
        Ok(since.map(|since| Replayed { follower, since, estimators }))
    }

    /// Whether a sample is of an open queue. `origins` has that of each queue's last sample that was.
    fn admit(&self, sample: &Sample, origins: &mut HashMap<String, Origin>) -> Result<bool, Restart> {
        let (Some(queue), Some(trail)) = (self.queues.get(&sample.queue), &sample.trail) else {
            return Ok(false);
        };
        if sample.taken_at <= queue.begins_at || trail.origin.table.is_none() {
            return Ok(false);
        }
        let fits = trail.origin.leads_to(&queue.origin);
        match origins.get(&sample.queue) {
            // The log of a restored copy may have grown beyond that of the earlier samples.
            Some(before) if !fits || !before.leads_to(&trail.origin) => {
                Err(Restart::Replaced { queue: sample.queue.clone(), at: sample.taken_at })
            }
            _ if fits => {
                origins.insert(sample.queue.clone(), trail.origin);
                Ok(true)
            }
            _ => Ok(false),
        }
    }

    fn resume(&self, sample: &mut Sample, last_at: Duration, followed: &mut HashMap<String, Followed>) {
        let Some(trail) = sample.trail.take() else { return };
        sample.ways.limits.clone_from(&self.queues[&sample.queue].limits);
        let origin = trail.origin;
        let queue = followed.entry(sample.queue.clone());
        let queue = queue.or_insert_with(|| Followed { estimator: Estimator::default(), origin, last_at });
        (queue.origin, queue.last_at) = (origin, last_at);
        queue.estimator.resume(sample, &trail, &self.thresholds);
    }
}

fn describe_gap(why: &str) -> String {
    clean(&format!("the history has a gap: {why}"))
}
