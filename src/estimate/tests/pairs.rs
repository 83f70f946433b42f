//! A seed plays two days as two named queues of one table: a generated day, and a bystander. Each is also watched alone.

use super::generated::{Day, STEP_S, seeds};
use super::keys::{Taken, taken_by_keys};
use super::model::Watcher;
use super::shared_table::{NAMES, SharedTable};
use super::world::{Traffic, Workers, World};
use crate::diagnosis::{Assessment, Diagnosis, Level, Stage, find};
use crate::model::JobAction;
use crate::model::constants::MISSING_IDS;

const MINUTE: i64 = 60;
/// The table has this much of a past when pgwake starts.
pub(super) const OPENS_AT: i64 = 24 * MINUTE;
const FAULT_AT: i64 = OPENS_AT + 2 * MINUTE;
/// A second watcher of the shared table comes this late.
const LATE_AT: i64 = FAULT_AT + 9 * MINUTE;
pub(super) const ENDS_AT: i64 = FAULT_AT + 15 * MINUTE;
/// A bystander may put off a page by this much.
const DELAY_S: i64 = 30;
/// Where the table doesn't record its ends, a watcher knows a queue's own pace after this time.
const PACE_SHOWS_S: i64 = 90;
/// In every third day, only a few jobs come to wait.
const QUIET_GAPS_S: [u32; 3] = [60, 150, 400];

#[derive(Clone, Copy, Debug)]
enum Bystander {
    Busy,
    LongReport,
    Flood,
    FailuresOver,
}

impl Bystander {
    /// It keeps of its jobs what `mail` does, because they share a table.
    fn world(self, mail: &World, seed: u64) -> World {
        let mut random = fastrand::Rng::with_seed(!seed);
        let mut world = World::new(mail.setting, !seed);
        let (run_s, gap_s, workers) = match self {
            Self::Busy | Self::FailuresOver => {
                (random.choice([0, 1, 4]).unwrap(), random.choice([1, 3, 10]).unwrap(), 10)
            }
            Self::LongReport => (7 * MINUTE, u32::MAX, 1),
            Self::Flood => (random.choice([0, 2]).unwrap(), u32::MAX, 1),
        };
        world.setting.run_s = run_s;
        world.traffic = Traffic { gap_s, workers, rare_one_in: i64::MAX, rare_extra_s: 0, tries: 1 };
        world
    }

    fn act(self, world: &mut World) {
        match self {
            // One report follows the other.
            Self::LongReport if world.now % world.setting.run_s == 0 => world.add(0),
            // It takes 25 minutes.
            Self::Flood if world.now == FAULT_AT - 8 * MINUTE => {
                for _ in 0..25 * MINUTE / world.setting.run_s.max(1) {
                    world.add(0);
                }
            }
            Self::FailuresOver if world.now == 4 * MINUTE => world.workers = Workers::FailAll,
            Self::FailuresOver if world.now == 12 * MINUTE => world.workers = Workers::Work,
            _ => {}
        }
    }
}

/// A watcher with the start of its page.
struct Pager {
    watcher: Watcher,
    opened_at: i64,
    pages_since: Option<i64>,
}

impl Pager {
    fn open(now: i64) -> Self {
        let mut watcher = Watcher::new();
        watcher.interval_s = STEP_S as u64;
        Self { watcher, opened_at: now, pages_since: None }
    }

    fn look(&mut self, world: &World) -> Diagnosis {
        let verdict = self.watcher.look(world);
        self.pages_since = if self.watcher.pages() { self.pages_since.or(Some(world.now)) } else { None };
        verdict
    }
}

/// Missing ids name no queue. A watcher has to see a job of the bystander, and then see it gone.
#[derive(Default)]
struct SeenWork {
    open_ids: Vec<i64>,
    /// The first such moment while jobs wait in the other queue.
    since: Option<i64>,
}

impl SeenWork {
    fn follow(&mut self, world: &World, others_waited_s: i64) {
        let open_ids = Vec::from_iter(world.jobs.iter().map(|job| job.id));
        if self.open_ids.iter().any(|id| !open_ids.contains(id)) && open_ids.len() <= self.open_ids.len() {
            self.since.get_or_insert(world.now);
        }
        self.since.take_if(|at| *at < world.now - others_waited_s);
        self.open_ids = open_ids;
    }
}

pub(super) struct Pair {
    pub(super) fault: Option<Workers>,
    bystander: Bystander,
    /// In the order of [`NAMES`].
    pub(super) alone: [World; 2],
    pub(super) table: SharedTable,
    /// Whether it has paged alone.
    has_bystander_paged: bool,
}

type Outcome = Result<(), String>;

impl Pair {
    pub(super) fn draw(seed: u64) -> Self {
        use Bystander::*;
        let mut day = Day::draw(seed);
        if seed.is_multiple_of(3) {
            day.model.traffic.gap_s = QUIET_GAPS_S[seed as usize / 3 % QUIET_GAPS_S.len()];
        }
        let bystander = [Busy, LongReport, Flood, FailuresOver][seed as usize % 4];
        let other = bystander.world(&day.model.world, seed);
        let alone = [day.model.world, other];
        let table = SharedTable::new(alone.clone());
        Self { fault: day.fault, bystander, table, alone, has_bystander_paged: false }
    }

    pub(super) fn pass_until(&mut self, second: i64) {
        while self.alone[0].now < second {
            if let Some(fault) = self.fault.filter(|_| self.alone[0].now == FAULT_AT) {
                self.alone[0].workers = fault;
                self.table.queues[0].workers = fault;
            }
            self.bystander.act(&mut self.alone[1]);
            self.table.change(1, |world| self.bystander.act(world));
            self.alone.iter_mut().for_each(|world| world.pass(1));
            self.table.pass_second();
        }
    }

    /// Alone, the ids show that no job has succeeded beside the failures. A bystander's successes use up ids, too.
    fn is_fault_provable(&self) -> bool {
        let only_fails = matches!(self.fault, Some(Workers::FailAll | Workers::Fail(_)));
        !only_fails || self.alone[0].setting.keeps_done
    }

    fn play(&mut self) -> Outcome {
        let mut alone = [Pager::open(OPENS_AT), Pager::open(OPENS_AT)];
        let mut together = vec![Pager::open(OPENS_AT)];
        let mut has_paged_alone = false;
        let mut bystander = SeenWork::default();
        for now in (OPENS_AT..=ENDS_AT).step_by(STEP_S as usize) {
            self.pass_until(now);
            if now == LATE_AT {
                together.push(Pager::open(now));
            }
            for (pager, world) in alone.iter_mut().zip(&self.alone) {
                has_paged_alone |= pager.look(world).level == Level::Critical;
            }
            self.has_bystander_paged |= alone[1].pages_since.is_some();
            // Where quick jobs leave no trace, one alone may seem to have stopped although its jobs succeed.
            let mail = &self.alone[0];
            if mail.last_success > Some(now - 5 * MINUTE) && alone[0].watcher.pages_only_for_stop() {
                alone[0].pages_since = None;
            }
            bystander.follow(&self.table.queues[1], self.alone[0].oldest_s());
            let rows = self.table.rows();
            for pager in &mut together {
                let verdict = pager.look(&rows);
                let mut wrong =
                    self.find_silence(pager, &verdict).or_else(|| self.find_greedy_key(pager, &rows));
                if pager.opened_at == OPENS_AT {
                    let mut due_at = alone[0].pages_since;
                    if !self.alone[0].setting.records_ends() {
                        due_at = due_at.zip(bystander.since).map(|(one, other)| one.max(other));
                    }
                    wrong = wrong.or(self.compare(pager, due_at, has_paged_alone));
                }
                if let Some(what) = wrong {
                    let Diagnosis { headline, detail, .. } = verdict;
                    return Err(format!(
                        "at {now} s, opened at {} s, {what}: {headline} · {detail}",
                        pager.opened_at
                    ));
                }
            }
        }
        Ok(())
    }

    /// `due_at`: since when the fault has paged alone, and a watcher could tell the queues apart.
    fn compare(&self, together: &Pager, due_at: Option<i64>, has_paged_alone: bool) -> Option<String> {
        let mail = &self.alone[0];
        let paged = together.watcher.paged_queues();
        if paged.contains(&NAMES[1]) && !self.has_bystander_paged {
            return Some("the bystander's own series fires".to_owned());
        }
        if together.pages_since.is_some() && (paged.contains(&NAMES[0]) || due_at.is_none()) {
            let is_false = self.fault.is_none() && !has_paged_alone;
            return is_false.then(|| "two days that don't page alone page together".to_owned());
        }
        let delay_s = match self.fault {
            _ if mail.setting.records_ends() => DELAY_S,
            // Only missing ids show that more than ten jobs are passed over.
            Some(Workers::Skip(_)) => {
                DELAY_S + PACE_SHOWS_S.max(MISSING_IDS * i64::from(mail.traffic.gap_s))
            }
            _ => DELAY_S + PACE_SHOWS_S,
        };
        let due_at = due_at.filter(|_| self.is_fault_provable())?;
        (mail.now > due_at + delay_s)
            .then(|| format!("no page, though the fault alone has paged since {due_at} s"))
    }

    /// A key that takes a bystander's job, although its row isn't about that job.
    fn find_greedy_key(&self, pager: &Pager, rows: &World) -> Option<String> {
        for Taken { row, action, jobs } in taken_by_keys(&pager.watcher.assessment(), rows) {
            let of_bystander = jobs.iter().filter(|job| job.named_queue == Some(NAMES[1])).count();
            let is_about_them = match self.bystander {
                Bystander::Busy => false,
                // Until pgwake knows a report's usual time, a pending row lists it among the long runs.
                Bystander::LongReport => row.finding.name == "job-runs-long" && row.stage == Stage::Pending,
                Bystander::Flood => {
                    of_bystander == jobs.len() && jobs.iter().all(|job| job.started.is_none())
                }
                // A row without a type counts the failures of the whole table.
                Bystander::FailuresOver => {
                    let is_counted = row.summary.subject.is_empty() || of_bystander == jobs.len();
                    row.finding.name == "failing" && action == JobAction::Retry && is_counted
                }
            };
            if of_bystander > 0 && !is_about_them {
                let (title, all) = (&row.summary.title, jobs.len());
                return Some(format!(
                    "{action:?} on \"{title}\" takes {all} jobs, {of_bystander} of them a bystander's"
                ));
            }
        }
        None
    }

    /// A named queue that has waited for too long without a page, a doubt or an excuse.
    fn find_silence(&self, pager: &Pager, verdict: &Diagnosis) -> Option<String> {
        if verdict.level == Level::Critical {
            return None;
        }
        let assessment = pager.watcher.assessment();
        let is_unjudged =
            |name| assessment.verdicts.of(find(name).unwrap().1).verdict.why_unjudged().is_some();
        if is_unjudged("stopped") || is_unjudged("very-late") {
            return None;
        }
        for (world, name) in self.table.queues.iter().zip(NAMES) {
            let waited_s = world.oldest_s();
            let has_stopped = waited_s >= 6 * MINUTE && world.last_success < Some(world.now - 6 * MINUTE);
            // Without a record of ends, a job that fails or crashes leaves the line as one does that succeeds.
            let does_fail = matches!(world.workers, Workers::Crash | Workers::FailAll | Workers::Fail(_));
            let has_stopped = has_stopped && (world.setting.records_ends() || !does_fail);
            if (has_stopped || waited_s >= 11 * MINUTE) && !is_excused(&assessment, name) {
                return Some(format!("a job of {name} has waited {waited_s} s, and nothing excuses that"));
            }
        }
        None
    }
}

fn is_excused(assessment: &Assessment, name: &str) -> bool {
    let mut queues = assessment.records.named_queues.iter().zip(&assessment.harms.named_queues);
    queues.any(|(record, ruling)| record.named_queue.as_deref() == Some(name) && ruling.excuse.is_some())
}

/// On this day, a watcher opens late and can't tell the queue of the latest jobs, when another queue gets a job.
#[test]
fn a_key_leaves_young_jobs_alone_if_the_queue_of_the_late_ones_is_unknown() {
    assert_eq!(Pair::draw(612).play(), Ok(()));
}

#[test]
fn a_bystander_neither_hides_a_fault_nor_pages_and_nothing_is_silent_without_a_reason() {
    let mut wrong = Vec::new();
    for seed in seeds() {
        let mut pair = Pair::draw(seed);
        if let Err(what) = pair.play() {
            let Pair { fault, bystander, alone: [mail, _], .. } = &pair;
            wrong.push(format!(
                "seed {seed}, {fault:?} beside {bystander:?}, {:?}, {:?}\n    {what}",
                mail.setting, mail.traffic
            ));
        }
    }
    assert!(wrong.is_empty(), "{} pairs went wrong:\n{}", wrong.len(), wrong.join("\n"));
}
