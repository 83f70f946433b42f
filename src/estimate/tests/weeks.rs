//! Generated weeks of a rare, recurring type beside a common one. A seed draws its schedule, what the library stores and prunes,
//! and what happens on the tenth day. The clocks change that weekend. Every few hours, a newcomer looks at the table.

use std::collections::BTreeSet;

use chrono::{DateTime, Datelike, TimeDelta, Timelike, Utc};

use crate::config::Thresholds;
use crate::diagnosis::{Level, Watch};
use crate::estimate::past::{PastRead, Remembered};
use crate::estimate::times::epoch_s;
use crate::model::{Attempts, Limited, Pause, Reach, Reading, Sample};
use crate::queue::{EndSums, PastPart, StoredSchedule, Times, TypeSums, ZONE_AGES};

const DAY: TimeDelta = TimeDelta::days(1);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Cron {
    Hourly,
    Nightly,
    Weekdays,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Change {
    None,
    /// The job is taken out of the schedule. The library keeps its row.
    Removed,
    Paused,
    /// One run in four dies, and never two in a row.
    SomeDie,
    SchedulerStops,
    AllDie,
}

#[derive(Debug)]
struct Weeks {
    cron: Cron,
    is_stated: bool,
    keeps_successes: Option<TimeDelta>,
    change: Change,
    changes_at: DateTime<Utc>,
}

#[derive(Clone, Copy)]
struct Run {
    at: DateTime<Utc>,
    has_succeeded: bool,
}

fn time(text: &str) -> DateTime<Utc> {
    text.parse().unwrap()
}

/// Berlin's, in seconds.
fn offset(at: DateTime<Utc>) -> i32 {
    if (time("2026-03-29T01:00:00Z")..time("2026-10-25T01:00:00Z")).contains(&at) { 7200 } else { 3600 }
}

impl Cron {
    fn expression(self) -> &'static str {
        match self {
            Self::Hourly => "0 * * * *",
            Self::Nightly => "0 4 * * *",
            Self::Weekdays => "0 9 * * 1-5",
        }
    }

    fn fires(self, hour: DateTime<Utc>) -> bool {
        let local = hour + TimeDelta::seconds(offset(hour).into());
        match self {
            Self::Hourly => true,
            Self::Nightly => local.hour() == 4,
            Self::Weekdays => local.hour() == 9 && local.weekday().number_from_monday() <= 5,
        }
    }
}

impl Weeks {
    fn draw(random: &mut fastrand::Rng) -> Self {
        let changes = [
            Change::None,
            Change::Removed,
            Change::Paused,
            Change::SomeDie,
            Change::SchedulerStops,
            Change::AllDie,
        ];
        let friday = random.choice(["2026-03-27T00:30:00Z", "2026-10-23T00:30:00Z"]).unwrap();
        Self {
            cron: random.choice([Cron::Hourly, Cron::Nightly, Cron::Weekdays]).unwrap(),
            is_stated: random.bool(),
            keeps_successes: random.choice([None, None, Some(TimeDelta::minutes(30)), Some(DAY)]).unwrap(),
            change: random.choice(changes).unwrap(),
            changes_at: time(friday) + TimeDelta::hours(random.i64(0..48)),
        }
    }

    fn due_times(&self, now: DateTime<Utc>) -> impl Iterator<Item = DateTime<Utc>> {
        let first = self.changes_at - DAY * 10 + TimeDelta::minutes(30);
        let hours = (0..).map(move |hours| first + TimeDelta::hours(hours));
        hours.take_while(move |at| *at < now).filter(|at| self.cron.fires(*at))
    }

    fn runs(&self, now: DateTime<Utc>) -> Vec<Run> {
        let mut runs = Vec::new();
        for (turn, at) in self.due_times(now).enumerate() {
            let has_succeeded = match if at > self.changes_at { self.change } else { Change::None } {
                Change::None => true,
                Change::SomeDie => turn % 4 > 0,
                Change::AllDie => false,
                Change::Removed | Change::Paused | Change::SchedulerStops => continue,
            };
            runs.push(Run { at, has_succeeded });
        }
        runs
    }

    fn finished_jobs(&self, now: DateTime<Utc>) -> PastPart {
        let mail = (1..30)
            .map(|turn| Run { at: now - TimeDelta::minutes(turn * turn * turn), has_succeeded: true });
        let mut part = PastPart::default();
        for (name, runs) in [("bill", self.runs(now)), ("mail", mail.collect())] {
            for run in runs {
                if run.has_succeeded && self.keeps_successes.is_some_and(|time| now - run.at > time) {
                    continue;
                }
                let one = Times::one(epoch_s(run.at));
                let mut sums = EndSums { added: one, ..EndSums::default() };
                if run.has_succeeded {
                    sums.successes = one;
                    part.oldest_success = Some(part.oldest_success.unwrap_or(one.first).min(one.first));
                } else {
                    sums.deaths = one;
                }
                let (key, job_type) = (name.to_owned(), name.to_owned());
                part.sums.push(TypeSums {
                    key,
                    job_type,
                    named_queue: None,
                    start: Some(run.at.timestamp()),
                    sums,
                });
            }
        }
        part
    }

    /// The rare type's row, and that of a job which the same scheduler adds each minute.
    fn schedules(&self, now: DateTime<Utc>) -> Vec<StoredSchedule> {
        let row = |name: &str, expression: &str, last_run: Option<DateTime<Utc>>| StoredSchedule {
            name: name.to_owned(),
            job_type: Some(name.to_owned()),
            schedule: self.is_stated.then(|| expression.to_owned()),
            offsets: ZONE_AGES.iter().map(|days| offset(now - TimeDelta::days(*days))).collect(),
            last_run,
            is_stored: true,
            ..StoredSchedule::default()
        };
        let last_tick = if self.change == Change::SchedulerStops { self.changes_at.min(now) } else { now };
        vec![
            row("bill", self.cron.expression(), self.runs(now).last().map(|run| run.at)),
            row("tick", "* * * * *", Some(last_tick)),
        ]
    }

    /// The findings that warn.
    fn look(&self, now: DateTime<Utc>) -> BTreeSet<&'static str> {
        let mut remembered = Remembered::default();
        let parts = vec![self.finished_jobs(now)];
        remembered.add_past(Ok(PastRead {
            until: now,
            parts,
            reach: Reach::All,
            is_over: true,
            has_successes: true,
            ..PastRead::default()
        }));
        remembered.add_schedules(Ok(Limited::new(self.schedules(now), usize::MAX)), now);
        let mut sample = Sample::empty("jobs", now);
        let attempts = Attempts { has_successes: true, has_all_successes: true, ..Attempts::default() };
        sample.activity.attempts = Reading::exact(attempts, now);
        if self.change == Change::Paused && now > self.changes_at {
            let pause = serde_json::json!({ "job_type": "bill", "since": self.changes_at, "by": "" });
            sample.pauses = Reading::exact(vec![serde_json::from_value::<Pause>(pause).unwrap()], now);
        }
        remembered.complete(&mut sample, None, None);
        let mut watch = Watch::new(Thresholds::default(), 30.0);
        watch.observe(&sample, None);
        assert!(watch.diagnose(&sample).level != Level::Critical, "{self:?} pages at {now}");
        watch.problem_rows(&sample).iter().map(|problem| problem.finding.name).collect()
    }

    /// What must warn at this time. `None` while a warning is allowed, and not required.
    fn expected(&self, now: DateTime<Utc>) -> Option<BTreeSet<&'static str>> {
        let since_change: Vec<DateTime<Utc>> =
            self.due_times(now).filter(|at| *at > self.changes_at).collect();
        match self.change {
            _ if now < self.changes_at => Some(BTreeSet::new()),
            Change::SchedulerStops if self.is_stated => Some(BTreeSet::from(["no-success"])),
            Change::Removed
                if self.is_stated && since_change.first().is_some_and(|at| now - *at <= DAY) =>
            {
                None
            }
            Change::AllDie if since_change.len() >= 3 => {
                let is_proven = self.keeps_successes.is_none() && now - *since_change.last()? < DAY;
                is_proven.then(|| BTreeSet::from(["failing"]))
            }
            _ => Some(BTreeSet::new()),
        }
    }
}

#[test]
fn only_a_stopped_scheduler_and_a_dying_type_warn_for_long() {
    for seed in 0..60 {
        let mut random = fastrand::Rng::with_seed(seed);
        let weeks = Weeks::draw(&mut random);
        let mut now = weeks.changes_at - DAY + TimeDelta::minutes(10);
        while now < weeks.changes_at + DAY * 6 {
            let found = weeks.look(now);
            assert!(
                weeks.expected(now).is_none_or(|names| names == found),
                "seed {seed}, {now}: {found:?} in {weeks:?}"
            );
            now += TimeDelta::hours(random.i64(1..16));
        }
    }
}
