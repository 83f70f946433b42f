//! The limit that `i` suggests for a page ends that page, and a dead worker still pages once the limit has passed.

use super::generated::{STEP_S, seeds};
use super::model::Watcher;
use super::pairs::{ENDS_AT, OPENS_AT, Pair};
use super::world::{Workers, World};
use crate::config::Settings;
use crate::diagnosis::Level;

const MINUTE: i64 = 60;

/// A generated day, in a table of its own or beside a bystander.
struct Replay {
    pair: Pair,
    is_shared: bool,
    watcher: Watcher,
    now: i64,
}

impl Replay {
    fn new(seed: u64, configuration: &str) -> Self {
        let mut watcher = Watcher::with_limits(configuration);
        watcher.interval_s = STEP_S as u64;
        Self { pair: Pair::draw(seed), is_shared: seed / 4 % 2 == 1, watcher, now: OPENS_AT - STEP_S }
    }

    fn mail(&mut self) -> &mut World {
        if self.is_shared { &mut self.pair.table.queues[0] } else { &mut self.pair.alone[0] }
    }

    fn step(&mut self) {
        self.now += STEP_S;
        self.pair.pass_until(self.now);
        let rows = if self.is_shared { self.pair.table.rows() } else { self.pair.alone[0].clone() };
        self.watcher.look(&rows);
    }

    /// Plays until the first page, and returns the limit that `i` suggests for it.
    fn until_suggestion(&mut self) -> Option<String> {
        while self.now < ENDS_AT && !self.watcher.pages() {
            self.step();
        }
        let assessment = self.watcher.assessment();
        let row = assessment.problems.first().filter(|row| row.level() == Level::Critical)?;
        self.watcher.suggestion(row).filter(|_| self.watcher.pages())
    }
}

/// Returns whether the day had a suggestion.
fn follow_suggestion(seed: u64) -> Result<bool, String> {
    let mut first = Replay::new(seed, "");
    let Some(lines) = first.until_suggestion() else { return Ok(false) };
    let mut again = Replay::new(seed, &lines);
    while again.now < first.now {
        again.step();
    }
    let verdict = again.watcher.assessment().headline.clone();
    if again.watcher.pages() || verdict.level == Level::Critical {
        return Err(format!(
            "{lines:?} still pages at {} s: {} · {}",
            again.now, verdict.headline, verdict.detail
        ));
    }
    // An `ignore` is for a queue that nobody is meant to serve.
    let Some(limit_s) = Settings::parse(&lines, "").unwrap().limits[0].oldest_ready_s else {
        return Ok(true);
    };
    again.mail().workers = Workers::Gone;
    let longest_run_s = again.mail().setting.run_s + again.mail().traffic.rare_extra_s;
    let (mut is_late_at, mut last_s) = (None, 0);
    while !again.watcher.pages() {
        again.step();
        let now = again.now;
        let mail = again.mail();
        last_s = now - mail.last_success.unwrap_or(0).max(first.now + longest_run_s);
        if mail.oldest_s().min(last_s) as f64 > limit_s {
            is_late_at.get_or_insert(now);
        }
        if is_late_at.is_some_and(|at| now > at + 6 * MINUTE) {
            break;
        }
    }
    if again.watcher.pages() {
        Ok(true)
    } else {
        Err(format!("with {lines:?}, no page {last_s} s after the last work"))
    }
}

#[test]
fn each_suggestion_ends_its_page_and_a_dead_worker_still_pages() {
    let mut wrong = Vec::new();
    let mut followed = 0;
    for seed in seeds() {
        match follow_suggestion(seed) {
            Ok(has_suggestion) => followed += usize::from(has_suggestion),
            Err(what) => wrong.push(format!("seed {seed}, {:?}: {what}", Pair::draw(seed).fault)),
        }
    }
    assert!(wrong.is_empty(), "{} suggestions went wrong:\n{}", wrong.len(), wrong.join("\n"));
    assert!(followed >= seeds().count() / 8, "only {followed} days had a suggestion");
}
