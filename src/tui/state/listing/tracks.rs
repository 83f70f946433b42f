//! The last hour of many rows, such as workers or types. It's bounded however many there are, and however often their names change.
//!
//! A track is a list of steps, each with the time for which it held. Equal neighbours are one step, and old ones are merged.
//! A time without a step wasn't watched.

use std::collections::{HashMap, VecDeque};
use std::ops::Range;

pub(super) const KEPT_S: f64 = 3_660.0;
/// Old steps are merged into ones that last up to this share of their age.
const SAME_AGE: f64 = 0.025;
const MERGED_FROM: usize = 200;
const MOST_STEPS: usize = 500;
/// Only sick rows get a track beyond this many, and at most as many again.
const MOST_TRACKS: usize = 250;
/// While there's no room, a track that has been at zero for this many seconds makes way.
const IDLE_S: f64 = 15.0;

/// What a row had at one time, or on average.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Load {
    pub usual: f32,
    /// Failures for a type. For a worker, 1 while it's stuck.
    pub bad: f32,
}

/// Times are seconds by the monotonic clock.
#[derive(Clone, Copy, Debug)]
struct Step {
    from_s: f64,
    to_s: f64,
    load: Load,
}

/// The columns of a graph, in seconds by the monotonic clock. Nothing after `now_s` counts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Columns {
    pub from_s: f64,
    pub width_s: f64,
    pub count: usize,
    pub now_s: f64,
}

impl Columns {
    /// The columns that this time touches.
    pub(crate) fn between(self, from_s: f64, to_s: f64) -> Range<usize> {
        let place = |at_s: f64| ((at_s - self.from_s) / self.width_s).floor();
        let end = ((place(to_s) + 1.0) as usize).min(self.count);
        (place(from_s) as usize).min(end)..end
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Track {
    steps: VecDeque<Step>,
    /// When it last had anything but zero.
    busy_at_s: f64,
    pushed: usize,
}

impl Track {
    /// The load holds from `at_s` until the next one, but for at most `lasts_s`.
    fn push(&mut self, load: Load, at_s: f64, lasts_s: f64) {
        self.end(at_s);
        if load != Load::default() {
            self.busy_at_s = at_s;
        }
        match self.steps.back_mut() {
            Some(last) if last.load == load && last.to_s >= at_s => last.to_s = at_s + lasts_s,
            _ => self.steps.push_back(Step { from_s: at_s, to_s: at_s + lasts_s, load }),
        }
        self.pushed += 1;
        if self.steps.len() > MERGED_FROM && self.pushed.is_multiple_of(30) {
            self.merge_old(at_s);
        }
    }

    fn end(&mut self, at_s: f64) {
        if let Some(last) = self.steps.back_mut() {
            last.to_s = last.to_s.min(at_s);
        }
        while self.steps.len() >= MOST_STEPS || self.steps.front().is_some_and(|it| it.to_s < at_s - KEPT_S)
        {
            self.steps.pop_front();
        }
    }

    fn merge_old(&mut self, now_s: f64) {
        let mut merged: VecDeque<Step> = VecDeque::with_capacity(self.steps.len());
        for step in &self.steps {
            match merged.back_mut() {
                Some(last)
                    if last.to_s >= step.from_s
                        && step.to_s - last.from_s < (now_s - step.to_s) * SAME_AGE =>
                {
                    let share = ((step.to_s - step.from_s) / (step.to_s - last.from_s).max(1e-3)) as f32;
                    last.load.usual += (step.load.usual - last.load.usual) * share;
                    last.load.bad += (step.load.bad - last.load.bad) * share;
                    last.to_s = step.to_s;
                }
                _ => merged.push_back(*step),
            }
        }
        self.steps = merged;
    }

    /// The mean load in each column, the oldest first. `None` for one that wasn't watched.
    pub(crate) fn read(&self, columns: Columns) -> Vec<Option<Load>> {
        let Columns { from_s, width_s, count, now_s } = columns;
        let mut sums = vec![(Load::default(), 0.0_f32); count];
        let first = self.steps.partition_point(|step| step.to_s <= from_s);
        for step in self.steps.range(first..).take_while(|step| step.from_s <= now_s) {
            // A sample that has just arrived counts, too.
            let end_s = step.to_s.min(now_s + 1e-3);
            let first = ((step.from_s - from_s) / width_s).max(0.0) as usize;
            for (at, (sum, watched_s)) in sums.iter_mut().enumerate().skip(first) {
                let start_s = from_s + at as f64 * width_s;
                if start_s >= end_s {
                    break;
                }
                let seconds = (end_s.min(start_s + width_s) - step.from_s.max(start_s)).max(0.0) as f32;
                sum.usual += step.load.usual * seconds;
                sum.bad += step.load.bad * seconds;
                *watched_s += seconds;
            }
        }
        let mean = |(sum, seconds): (Load, f32)| {
            (seconds > 0.0).then(|| Load { usual: sum.usual / seconds, bad: sum.bad / seconds })
        };
        sums.into_iter().map(mean).collect()
    }
}

/// One row in one sample.
pub(super) struct RowLoad<'a> {
    pub name: &'a str,
    pub load: Load,
    pub is_sick: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Tracks {
    by_name: HashMap<String, Track>,
    /// The sum of all rows, including those without a track.
    pub total: Track,
}

impl Tracks {
    /// The tracks of other rows end here.
    pub(super) fn push(&mut self, rows: &[RowLoad<'_>], at_s: f64, lasts_s: f64) {
        let is_crowded = self.by_name.len() >= MOST_TRACKS;
        let is_crowded = is_crowded && rows.iter().any(|row| !self.by_name.contains_key(row.name));
        self.by_name.retain(|_, track| {
            track.end(at_s);
            !track.steps.is_empty() && (!is_crowded || at_s - track.busy_at_s < IDLE_S)
        });
        let mut total = Load::default();
        for RowLoad { name, load, is_sick } in rows {
            total.usual += load.usual;
            total.bad += load.bad;
            let room = MOST_TRACKS * if *is_sick { 2 } else { 1 };
            let is_worth_room = !is_crowded || *load != Load::default();
            if !self.by_name.contains_key(*name) && self.by_name.len() < room && is_worth_room {
                self.by_name.insert((*name).to_owned(), Track::default());
            }
            if let Some(track) = self.by_name.get_mut(*name) {
                track.push(*load, at_s, lasts_s);
            }
        }
        self.total.push(total, at_s, lasts_s);
    }

    pub(crate) fn of(&self, name: &str) -> Option<&Track> {
        self.by_name.get(name)
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.by_name.keys().map(String::as_str)
    }

    /// Whether the row has had anything within these seconds.
    pub(super) fn was_busy(&self, name: &str, within_s: f64) -> bool {
        self.of(name).is_some_and(|track| self.is_recent(track, within_s))
    }

    pub(crate) fn was_any_busy(&self, within_s: f64) -> bool {
        self.is_recent(&self.total, within_s)
    }

    fn is_recent(&self, track: &Track, within_s: f64) -> bool {
        let now_s = self.total.steps.back().map_or(0.0, |last| last.to_s);
        track.busy_at_s > 0.0 && now_s - track.busy_at_s < within_s
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(name: &str, usual: f32) -> RowLoad<'_> {
        RowLoad { name, load: Load { usual, bad: 0.0 }, is_sick: false }
    }

    fn usual(track: &Track, columns: Columns) -> Vec<Option<f32>> {
        track.read(columns).into_iter().map(|load| Some(load?.usual.round())).collect()
    }

    #[test]
    fn a_track_begins_and_ends_with_its_row_and_a_gap_is_no_zero() {
        let mut tracks = Tracks::default();
        for second in (0..20).chain(40..60) {
            let rows = [row("steady", 0.0), row("brief", 4.0)];
            tracks.push(&rows[..if (10..50).contains(&second) { 2 } else { 1 }], f64::from(second), 1.0);
        }
        let columns = Columns { from_s: 0.0, width_s: 10.0, count: 6, now_s: 60.0 };
        assert_eq!(
            usual(tracks.of("steady").unwrap(), columns),
            [Some(0.0), Some(0.0), None, None, Some(0.0), Some(0.0)]
        );
        assert_eq!(
            usual(tracks.of("brief").unwrap(), columns),
            [None, Some(4.0), None, None, Some(4.0), None]
        );
        let earlier = Columns { now_s: 5.0, ..columns };
        assert_eq!(usual(tracks.of("brief").unwrap(), earlier), [None; 6]);
    }

    #[test]
    fn three_hours_of_changing_names_stay_bounded_and_keep_the_last_hour() {
        let mut tracks = Tracks::default();
        let end = 3 * 3_600;
        for second in (0..end).step_by(3) {
            let names = Vec::from_iter((0..300).map(|n| format!("{n}-{}", second / 60)));
            let mut rows = vec![row("steady", if second % 2 == 0 { 2.0 } else { 6.0 })];
            rows.extend(names.iter().map(|name| row(name, 1.0)));
            tracks.push(&rows, f64::from(second), 3.0);
            assert!(tracks.by_name.len() <= MOST_TRACKS);
        }
        assert!(tracks.by_name.values().all(|track| track.steps.len() <= MOST_STEPS));
        let hour =
            Columns { from_s: f64::from(end - 3_600), width_s: 600.0, count: 6, now_s: f64::from(end) };
        assert_eq!(usual(tracks.of("steady").unwrap(), hour), [Some(4.0); 6]);
        assert_eq!(usual(&tracks.total, hour), [Some(304.0); 6]);
    }
}
