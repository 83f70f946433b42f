//! Generated days. A seed draws the traffic, the kind of table, the deploys, perhaps a fault, and the reads that fail for two further
//! watchers. What's right comes from the jobs.
//!
//! `PGWAKE_SEEDS=1000..5000` tries other seeds. `PGWAKE_SAVE_DAYS=FOLDER` saves each day's verdicts, to compare two builds.

use super::agreement::Agreement;
use super::model::{Model, Watcher};
use super::outages::Read;
use super::steadiness::Steadiness;
use super::struggling::Struggling;
use super::truth::Audit;
use super::world::{Job, Setting, Traffic, Workers, World};
use crate::diagnosis::Diagnosis;
use crate::diagnosis::Level;
use crate::screens::effort::effort;

const MINUTE: i64 = 60;
pub(super) const STEP_S: i64 = 15;
/// The alert that people write by hand pages for a job that has waited this long.
const BY_HAND_S: i64 = 5 * MINUTE;
const PAGES_WITHIN_S: i64 = 6 * MINUTE;
/// This many failed or stuck jobs aren't chance.
const MANY: usize = 20;
/// A usual run of this length excuses the long jobs behind it, and no quick ones.
const LONG_RUN_S: i64 = 7 * MINUTE;

pub(super) struct Day {
    pub(super) model: Model,
    pub(super) fault: Option<Workers>,
    audit: Audit,
    agreement: Agreement,
    /// One watches all day, and one opens during the fault.
    struggling: Vec<Struggling>,
    random: fastrand::Rng,
}

type Outcome = Result<(), String>;

impl Day {
    pub(super) fn draw(seed: u64) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut setting = Setting {
            keeps_done: random.bool(),
            reads_sequence: random.bool(),
            run_s: random.choice([0, 1, 4, 20]).unwrap(),
            ..Setting::default()
        };
        match random.u8(..4) {
            0 if setting.keeps_done => setting.prunes_after_s = Some(MINUTE),
            1 if setting.keeps_done => setting.lacks_end_times = true,
            _ => {}
        }
        let gap_s = random.choice([2, 5, 12, 30]).unwrap();
        let (rare_one_in, rare_extra_s) = (random.i64(2..=5), random.choice([0, 10, 45]).unwrap());
        let rare_extra_s = if gap_s > 10 && random.u8(..4) == 0 { LONG_RUN_S } else { rare_extra_s };
        // Enough workers for twice the load.
        let workers = ((setting.run_s + 1 + rare_extra_s / rare_one_in) * 2) as usize / gap_s as usize + 1;
        let mut model = Model::new(setting, seed);
        model.traffic = Traffic { gap_s, workers, rare_one_in, rare_extra_s, tries: random.i64(1..=3) };
        model.watcher.interval_s = STEP_S as u64;
        model.fails_one_in = random.choice([None, Some(200), Some(25)]).unwrap();
        let faults = [
            Workers::Gone,
            Workers::Hang,
            Workers::CrashLoop,
            Workers::Crash,
            Workers::FailAll,
            Workers::Fail("rare"),
            Workers::Skip("rare"),
        ];
        let fault = random.choice(faults).filter(|_| random.u8(..7) > 0);
        let setting = &mut model.world.setting;
        setting.counts_inserts = !setting.reads_sequence && random.bool();
        setting.is_estimated = setting.records_ends() && random.u8(..3) == 0;
        setting.lacks_end_index = setting.is_estimated;
        Self {
            model,
            fault,
            audit: Audit::default(),
            agreement: Agreement::default(),
            struggling: Vec::new(),
            random,
        }
    }

    /// Adds a watcher whose reads fail in the next minutes.
    fn open_watcher(&mut self, after_s: i64, minutes: i64) {
        let from = self.model.now + after_s;
        self.struggling.push(Struggling::draw(
            &mut self.random,
            from..from + minutes * MINUTE,
            STEP_S as u64,
        ));
    }

    /// Every watcher takes a sample. Returns the verdict of the one whose reads all work.
    pub(super) fn step(&mut self) -> Result<Diagnosis, String> {
        let verdict = self.model.step_by(STEP_S);
        let Model { world, watcher } = &self.model;
        let dated = |what| format!("at {} s, {what}", world.now);
        self.audit.check(world, &watcher.sample).map_err(dated)?;
        self.agreement.check(world, &verdict).map_err(dated)?;
        let can_tell =
            world.setting.reads_sequence || world.setting.counts_inserts || world.setting.records_ends();
        if can_tell && self.audit.samples() > 1 && !watcher.sample.flow.done.is_current() {
            return Err(dated("Done is unknown, although every read works".to_owned()));
        }
        for other in &mut self.struggling {
            other.look(world).map_err(dated)?;
        }
        Ok(verdict)
    }

    /// A page needs the waiting jobs. One for failures needs the ends, too, and one for stuck jobs the leases.
    fn struggling_page_in_time(&self, fault: Workers, began: Option<i64>) -> Outcome {
        let Some(began) = began else { return Ok(()) };
        let now = self.model.now;
        let needs: &[Read] = match fault {
            // Only a watcher that saw the successes before they were pruned knows the share of the failures.
            Workers::Fail(_) | Workers::FailAll if self.model.setting.prunes_after_s.is_some() => {
                return Ok(());
            }
            Workers::Fail(_) | Workers::FailAll => &[Read::Waiting, Read::Ends],
            _ if self.model.oldest_s() > BY_HAND_S => &[Read::Waiting],
            _ => &[Read::Waiting, Read::Ends, Read::Leases],
        };
        for other in &self.struggling {
            let mut knows_since = began.max(other.reads_since(needs, now));
            if !self.model.setting.records_ends() {
                // Without the first waiting jobs and the leases, a job that's taken and lost looks like one that's done.
                let first_jobs = other.reads_since(&[Read::FirstJobs], now);
                knows_since = knows_since.max(first_jobs.min(other.reads_since(&[Read::Leases], now)));
            }
            if self.last_start_like_work(fault).is_some() && self.model.traffic.rare_extra_s == LONG_RUN_S {
                // Only the counts show that a long run has ended without a success.
                knows_since = knows_since.max(other.reads_since(&[Read::FailedCount], now));
            }
            if now > knows_since + PAGES_WITHIN_S && !other.watcher.pages() {
                return Err(other.describe(&format!("at {now} s, no page")));
            }
        }
        Ok(())
    }

    fn play(&mut self) -> Outcome {
        // The table has a past when pgwake starts.
        self.model.pass(20 * MINUTE);
        self.open_watcher(STEP_S, 22);
        for _ in 0..if self.fault.is_some() { 1 } else { 4 } {
            self.work(2 * MINUTE)?;
            if self.model.random.u8(..3) == 0 {
                self.add_batch();
            }
            // Workers that scale to zero stay away for longer than a deploy takes.
            let longest_s = if self.model.random.u8(..4) == 0 { 4 * MINUTE } else { 2 * MINUTE };
            let away_s = self.model.random.i64(15..=longest_s);
            self.model.workers = Workers::Gone;
            self.work(away_s)?;
            self.model.workers = Workers::Work;
            self.work(4 * MINUTE)?;
            while self.model.oldest_s() > MINUTE && self.model.now < 3 * 60 * MINUTE {
                self.work(MINUTE)?;
            }
        }
        self.others_agree(false)?;
        let Some(fault) = self.fault else { return Ok(()) };
        self.suffer(fault)?;
        self.recover()
    }

    /// The jobs of two minutes arrive at once.
    fn add_batch(&mut self) {
        for _ in 0..2 * MINUTE / i64::from(self.model.traffic.gap_s) {
            self.model.add(0);
        }
    }

    fn fail(&self, what: &str, verdict: &Diagnosis) -> Outcome {
        Err(format!("at {} s, {what}: {} · {}", self.model.now, verdict.headline, verdict.detail))
    }

    fn work(&mut self, seconds: i64) -> Outcome {
        for _ in 0..seconds / STEP_S {
            let verdict = self.step()?;
            if let Some(other) = self.struggling.iter().find(|other| other.watcher.pages())
                && self.model.oldest_s() <= BY_HAND_S
            {
                return Err(other.describe(&format!("at {} s, a working queue pages", self.model.now)));
            }
            let pages = verdict.level == Level::Critical || self.model.watcher.pages();
            if pages && self.model.oldest_s() <= BY_HAND_S {
                return self.fail("a working queue pages", &verdict);
            }
            if self.model.setting.shows_successes()
                && verdict.name == "failing"
                && verdict.level == Level::Warn
            {
                return self.fail("everyday failures warn", &verdict);
            }
        }
        Ok(())
    }

    /// When the time within which pgwake has to page began, if it has.
    fn harm_began(&self, fault: Workers, since: i64) -> Option<i64> {
        let world = &self.model.world;
        let due = (world.oldest_s() > 0).then(|| world.now - world.oldest_s());
        match fault {
            // One type pages after ten minutes, and ten late jobs may be leftovers.
            Workers::Skip(_) => Some((due? + BY_HAND_S).max(world.ready().get(10)?.due)),
            Workers::Fail(_) | Workers::FailAll => {
                self.many_failed_at(fault, since).filter(|_| world.setting.keeps_done)
            }
            _ => {
                let mut lost = world.jobs.iter().filter(|job| job.is_lost).filter_map(|job| job.started);
                // Far too long is five times the longest run. Without a record of runs, pgwake may not know that.
                let longest_s = (5 * (world.setting.run_s + world.traffic.rare_extra_s)).max(15);
                let stuck =
                    lost.nth(MANY - 1).map(|at| at + longest_s).filter(|_| world.setting.records_ends());
                let long_runs = world.jobs.iter().filter(|job| world.run_s(job) >= LONG_RUN_S);
                let excused_until = long_runs.filter_map(|job| Some(job.started? + world.run_s(job))).max();
                let unexcused_since = |job: &&Job| match excused_until {
                    Some(until) if world.run_s(job) >= LONG_RUN_S => job.due.max(until),
                    _ => job.due,
                };
                let waits = world.ready().iter().filter(|_| due.is_some()).map(unexcused_since).min();
                let owed = waits.into_iter().chain(stuck).min()?;
                let may_have_worked = self.last_start_like_work(fault);
                Some(owed.max(world.last_success.max(may_have_worked).unwrap_or(0)))
            }
        }
    }

    /// Where successes are deleted, undated or unread, a worker that takes a new job looks the same whether it then crashes or not.
    fn last_start_like_work(&self, fault: Workers) -> Option<i64> {
        let Setting { keeps_done, lacks_end_times, is_estimated, .. } = self.model.setting;
        let is_unseen = !keeps_done || lacks_end_times || is_estimated;
        self.model.last_first_start.filter(|_| fault == Workers::Crash && is_unseen)
    }

    /// When the 20th job failed for good because of the fault.
    fn many_failed_at(&self, fault: Workers, since: i64) -> Option<i64> {
        let is_hit = |job_type| fault == Workers::FailAll || fault == Workers::Fail(job_type);
        let failed = self.model.ends.iter().filter(|end| end.at > since && !end.has_succeeded);
        failed.filter(|end| is_hit(end.job.job_type)).nth(MANY - 1).map(|end| end.at)
    }

    /// Whether a page may end although the fault lasts, because the jobs no longer show a harm.
    fn may_end_rightly(&self, fault: Workers, last: Option<&Diagnosis>) -> bool {
        match fault {
            // The other type may pause or go unseen for minutes, and up to ten jobs may turn out to be leftovers.
            Workers::Skip(_) => {
                last.is_some_and(|last| last.name == "nothing-starts") || self.model.ready().len() <= 10
            }
            // A long run from before the fault has just ended, so work hasn't stopped.
            Workers::Gone | Workers::Crash if self.model.traffic.rare_extra_s == LONG_RUN_S => {
                let last_work = self.model.last_success.max(self.last_start_like_work(fault));
                // Or the one very late job runs again, before it crashes its worker.
                let is_none_due = fault == Workers::Crash && self.model.oldest_s() <= BY_HAND_S;
                is_none_due || last_work.is_some_and(|at| self.model.now - at <= MINUTE)
            }
            _ => false,
        }
    }

    fn suffer(&mut self, fault: Workers) -> Outcome {
        let since = self.model.now;
        self.model.workers = fault;
        let mut last: Option<Diagnosis> = None;
        let mut has_paged = false;
        let mut steadiness = Steadiness::default();
        let late_s = self.random.i64(5 * MINUTE..=15 * MINUTE);
        self.open_watcher(late_s, 5);
        while self.model.now < since + 16 * MINUTE {
            let verdict = self.step()?;
            let pages = self.model.watcher.pages();
            let began = self.harm_began(fault, since);
            let is_overdue = began.is_some_and(|began| self.model.now > began + PAGES_WITHIN_S);
            // A job that crashes its worker is late during its runs, too.
            let is_job_late = self.model.oldest_s() > MINUTE || fault == Workers::Crash;
            if looks_steady(&self.model, fault)
                && let Err(what) = steadiness.add(&verdict, is_job_late)
            {
                return self.fail(&what, &verdict);
            }
            if self.may_end_rightly(fault, last.as_ref()) {
                (has_paged, last) = (false, Some(verdict));
                continue;
            }
            if !pages && (has_paged || is_overdue) {
                return self.fail(if has_paged { "the page ends early" } else { "no page" }, &verdict);
            }
            has_paged |= pages;
            self.struggling_page_in_time(fault, began)?;
            // Where successes are deleted, failures may only warn.
            if self.many_failed_at(fault, since).is_some_and(|at| self.model.now > at + MINUTE)
                && self.model.setting.shows_successes()
                && verdict.level < Level::Warn
            {
                return self.fail("failures don't warn", &verdict);
            }
            // Before the harm, single jobs may be late and then start.
            let does_harm = began.is_some_and(|began| self.model.now > began + 2 * MINUTE);
            if let Some(last) = last.filter(|last| last.level >= Level::Warn && (does_harm || has_paged)) {
                if verdict.level < last.level {
                    return self.fail(&format!("the level falls from {}", last.headline), &verdict);
                }
                let moved = last.since.zip(verdict.since).map(|(was, is)| (is.at - was.at).num_seconds());
                let is_rare = |it: &Diagnosis| it.detail.contains("rare");
                if verdict.name == last.name && is_rare(&verdict) == is_rare(&last) && moved > Some(0) {
                    return self.fail("the start moves forward", &verdict);
                }
            }
            last = Some(verdict);
        }
        if self.harm_began(fault, since).is_some_and(|began| self.model.now > began + PAGES_WITHIN_S) {
            self.others_agree(true)?;
        }
        Ok(())
    }

    /// Where the table records ends, one look and a latecomer page just as the watcher does.
    fn others_agree(&self, is_critical: bool) -> Outcome {
        if !self.model.setting.records_ends() || !is_critical && self.model.oldest_s() > BY_HAND_S {
            return Ok(());
        }
        let mut world = self.model.world.clone();
        let mut other = Watcher::new();
        other.interval_s = STEP_S as u64;
        world.delay_s = 0.0;
        other.look(&world);
        for seconds in [2, STEP_S, STEP_S] {
            world.pass(seconds);
            let verdict = other.look(&world);
            if (verdict.level == Level::Critical) != is_critical {
                return self.fail("a newcomer disagrees", &verdict);
            }
        }
        Ok(())
    }

    /// The page ends once the backlog is gone and enough jobs have succeeded. It doesn't come back on the way.
    fn recover(&mut self) -> Outcome {
        self.model.fix();
        let mut has_ended = false;
        for _ in 0..20 * MINUTE / STEP_S {
            let verdict = self.step()?;
            let pages = self.model.watcher.pages();
            // The long jobs of the backlog may take all slots, and they excuse no quick job.
            let is_held_up =
                self.model.traffic.rare_extra_s == LONG_RUN_S && self.model.oldest_s() > BY_HAND_S;
            if pages && has_ended && !is_held_up {
                return self.fail("it pages a second time", &verdict);
            }
            has_ended = !pages;
            if has_ended && self.model.oldest_s() < MINUTE {
                return Ok(());
            }
        }
        let verdict = self.model.step_by(STEP_S);
        if has_ended || self.model.oldest_s() > BY_HAND_S {
            Ok(())
        } else {
            self.fail("it still pages", &verdict)
        }
    }
}

/// Whether the fault shows the same signs all the time.
pub(super) fn looks_steady(world: &World, fault: Workers) -> bool {
    // The signs change as the runs from before the fault end.
    if world.traffic.rare_extra_s == LONG_RUN_S {
        return false;
    }
    match fault {
        // Otherwise the other type's jobs are seen only by chance, and each gap looks like a standstill.
        Workers::Skip(_) => world.setting.records_ends() || world.setting.run_s >= STEP_S,
        // Long retries now and then leave no worker for the other type.
        Workers::Fail(_) => world.traffic.tries == 1 || world.traffic.rare_extra_s < STEP_S,
        _ => true,
    }
}

pub(super) fn seeds() -> std::ops::Range<u64> {
    let Ok(text) = std::env::var("PGWAKE_SEEDS") else {
        return 0..effort(24, 2_000);
    };
    let (first, end) = text.split_once("..").expect("PGWAKE_SEEDS is FIRST..END");
    first.parse().unwrap()..end.parse().unwrap()
}

/// On this day, workers stop taking a type whose last runs go on for 49 s.
#[test]
fn the_end_of_a_long_run_does_not_hide_that_its_type_is_passed_over() {
    let mut day = Day::draw(728);
    assert_eq!(day.play(), Ok(()));
    assert!(day.fault == Some(Workers::Skip("rare")));
}

/// On this day, the first jobs can't be read for ten minutes, in which the workers begin to hang.
#[test]
fn jobs_that_left_unseen_are_no_work_when_the_read_returns() {
    let mut day = Day::draw(1802);
    assert_eq!(day.play(), Ok(()));
    assert!(day.fault == Some(Workers::Hang));
}

/// On this day, a run crashes while the server's late count of inserts makes a job seem to be gone.
#[test]
fn a_run_whose_job_waits_again_is_no_success() {
    let mut day = Day::draw(1988);
    assert_eq!(day.play(), Ok(()));
    assert!(day.fault == Some(Workers::Crash));
}

/// Successes go unseen: they are pruned while the ends can't be read, or they leave while the counts can't be compared.
#[test]
fn no_success_is_exported_after_later_ones_may_have_been_missed() {
    for seed in [62, 116, 946] {
        assert_eq!(Day::draw(seed).play(), Ok(()), "seed {seed}");
    }
}

/// On this day, one worker fails every job, with a pause of almost two minutes.
#[test]
fn a_pause_in_the_failures_changes_no_title() {
    assert_eq!(Day::draw(556).play(), Ok(()));
}

/// On the first day, the counts return after a failure. On the second, a drain reports while they rest. On the third, the server
/// counts inserts late while they rest.
#[test]
fn done_is_true_after_counts_that_failed_or_rested() {
    for seed in [1053, 1165, 1381] {
        assert_eq!(Day::draw(seed).play(), Ok(()), "seed {seed}");
    }
}

#[test]
fn figures_are_true_or_unknown_and_only_a_fault_pages_once_and_in_time() {
    let mut wrong = Vec::new();
    for seed in seeds() {
        let mut day = Day::draw(seed);
        let folder = std::env::var_os("PGWAKE_SAVE_DAYS").map(std::path::PathBuf::from);
        day.model.watcher.transcript = folder.as_ref().map(|_| String::new());
        let outcome = day.play();
        if let Some((folder, transcript)) = folder.zip(day.model.watcher.transcript.take()) {
            std::fs::write(folder.join(seed.to_string()), transcript).unwrap();
        }
        if let Err(what) = outcome {
            let world = &day.model.world;
            wrong.push(format!(
                "seed {seed}, {:?}, {:?}, {:?}\n    {what}",
                day.fault, world.setting, world.traffic
            ));
        }
    }
    assert!(wrong.is_empty(), "{} days went wrong:\n{}", wrong.len(), wrong.join("\n"));
}
