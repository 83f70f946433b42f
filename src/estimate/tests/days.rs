//! Whole days in made-up time: one page for each outage, no early end, and a timely end after the fix.

use super::model::{Model, Watcher};
use super::world::{Setting, Workers};
use crate::diagnosis::Level;
use crate::screens::effort::effort;

const MINUTE: i64 = 60;
const HOUR: i64 = 60 * MINUTE;
const SHORT_DAY: [i64; 4] = [1, 1, 1, 0];
const WHOLE_DAY: [i64; 4] = [6, 6, 6, 4];

struct Day {
    model: Model,
    pages: u32,
    is_paging: bool,
}

impl Day {
    /// Every verdict must have this level, if one is given.
    #[track_caller]
    fn run(&mut self, seconds: i64, level: Option<Level>) {
        let end = self.model.now + seconds;
        while self.model.now < end {
            // Fewer samples of the calm hours keep the test quick.
            let is_calm =
                seconds >= HOUR / 2 && (2 * MINUTE..seconds - 2 * MINUTE).contains(&(end - self.model.now));
            let verdict = if is_calm { self.model.step_by(40) } else { self.model.step() };
            let is_paging = self.model.watcher.pages();
            self.pages += u32::from(is_paging && !self.is_paging);
            self.is_paging = is_paging;
            if let Some(level) = level {
                assert_eq!(verdict.level, level, "at {}: {verdict:?}", self.model.now);
                assert_eq!(is_paging, level == Level::Critical, "at {}: {verdict:?}", self.model.now);
            }
        }
    }

    #[track_caller]
    fn ordinary_hours(&mut self, hours: i64) {
        for _ in 0..hours {
            self.run(HOUR / 2, Some(Level::Ok));
            self.model.workers = Workers::Gone;
            self.run(30, Some(Level::Ok));
            self.model.workers = Workers::Work;
            self.run(HOUR / 2, Some(Level::Ok));
        }
    }

    /// The alarm has `within` seconds to begin, and as long to end.
    #[track_caller]
    fn fault(&mut self, workers: Workers, level: Level, within: i64) {
        self.model.workers = workers;
        self.run(within, None);
        self.run(5 * MINUTE, Some(level));
        self.model.watcher = Watcher::new();
        // Prometheus keeps an alert while the exporter starts.
        for _ in 0..3 {
            assert_eq!(self.model.step().level, level, "after a restart at {}", self.model.now);
        }
        self.run(5 * MINUTE, Some(level));
        self.model.workers = Workers::Work;
        self.run(within, None);
        assert!(!self.is_paging, "at {}", self.model.now);
        self.run(10 * MINUTE, None);
    }
}

/// `hours` pass before each fault and after the last.
fn pages_in_a_day(hours: [i64; 4], keeps_done: bool, level_of_failures: Level) -> u32 {
    let mut model =
        Model::new(Setting { keeps_done, reads_sequence: true, run_s: 1, ..Setting::default() }, 1);
    model.fails_one_in = Some(500);
    let mut day = Day { model, pages: 0, is_paging: false };
    day.ordinary_hours(hours[0]);
    day.fault(Workers::Gone, Level::Critical, 6 * MINUTE);
    day.ordinary_hours(hours[1]);
    // Twenty such jobs take ten minutes.
    day.fault(Workers::Fail("rare"), level_of_failures, 14 * MINUTE);
    day.ordinary_hours(hours[2]);
    if keeps_done {
        day.fault(Workers::Fail("common"), level_of_failures, 6 * MINUTE);
    }
    day.ordinary_hours(hours[3]);
    day.pages
}

#[test]
fn a_stoppage_and_two_broken_types_page_three_times() {
    assert_eq!(pages_in_a_day(effort(SHORT_DAY, WHOLE_DAY), true, Level::Critical), 3);
}

#[test]
fn a_quick_and_rare_type_only_warns_where_successes_are_deleted() {
    assert_eq!(pages_in_a_day(effort(SHORT_DAY, WHOLE_DAY), false, Level::Warn), 1);
}
