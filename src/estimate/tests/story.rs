//! One incident has one cause, one start and one end. A generated day has one fault, and is watched throughout and opened late.

use std::collections::BTreeSet;
use std::time::Duration;

use super::agreement::Agreement;
use super::generated::{Day, STEP_S, looks_steady, seeds};
use super::model::Watcher;
use super::reads::at;
use super::world::{Job, Traffic, Workers, World};
use crate::diagnosis::{Assessment, Diagnosis, Level};
use crate::model::Now;
use crate::tui::state::Judgement;
use crate::tui::state::events::{Log, Tone};

const MINUTE: i64 = 60;
const FAULT_AT: i64 = 22 * MINUTE;
const LATE_AT: i64 = FAULT_AT + 9 * MINUTE;
const FIX_AT: i64 = FAULT_AT + 16 * MINUTE;
/// Until then, a new watcher has no rates and has seen no job leave.
const FIRST_SAMPLES_S: i64 = 2 * STEP_S;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    Of(Workers),
    /// Twice as many jobs arrive as get done.
    Overload,
}

impl Fault {
    /// The generated days lack a slow type and an overload, so every fourth seed has one of those.
    fn draw(seed: u64) -> Option<(Self, World)> {
        let day = Day::draw(seed);
        let mut world = day.model.world;
        let fault = match seed % 8 {
            0 => Self::Of(Workers::Slow(200)),
            4 => Self::Overload,
            _ => return Some((Self::Of(day.fault?), world)),
        };
        world.setting.run_s = 4;
        world.traffic = match fault {
            Self::Overload => Traffic { gap_s: 10, workers: 1, rare_extra_s: 0, ..world.traffic },
            Self::Of(_) => Traffic { gap_s: 5, workers: 6, rare_extra_s: 0, ..world.traffic },
        };
        Some((fault, world))
    }

    fn begin(self, world: &mut World) {
        match self {
            Self::Of(workers) => world.workers = workers,
            Self::Overload => world.traffic.gap_s = 2,
        }
    }

    /// Whether the table shows the same signs all the time, to a watcher that opened then.
    fn looks_steady(self, world: &World, opened_at: i64) -> bool {
        let Self::Of(workers) = self else { return true };
        // Without a record of ends, a job that crashes looks like work until pgwake has seen it come back.
        let is_new =
            opened_at == LATE_AT && world.now < LATE_AT + 3 * MINUTE && !world.setting.records_ends();
        looks_steady(world, workers) && !(is_new && matches!(workers, Workers::Crash | Workers::CrashLoop))
    }

    /// More workers help with the backlog, so that it isn't a second incident.
    fn fix(world: &mut World) {
        world.fix();
        world.traffic.workers = world.traffic.workers * 20 + 20;
    }

    /// The types that it's fair to blame just now.
    fn culprits(self, world: &World) -> BTreeSet<&'static str> {
        let mut types = BTreeSet::new();
        match self {
            Self::Of(Workers::Skip(name) | Workers::Fail(name)) => types.extend([name]),
            Self::Of(Workers::Slow(_)) => types.extend(["rare"]),
            Self::Of(Workers::FailAll) => types.extend(["rare", "common"]),
            _ => {}
        }
        // While no job waits, a mark only says whose jobs are stuck.
        let is_hit = |job: &&Job| {
            job.attempts > 1 && self == Self::Of(Workers::Crash)
                || job.is_lost && world.oldest_s() <= STEP_S
        };
        types.extend(world.jobs.iter().filter(is_hit).map(|job| job.job_type));
        types.extend(type_in_slots(world).filter(|_| self != Self::Overload));
        types
    }

    /// Whether the verdict lacks a culprit that the table shows.
    fn is_unnamed(self, world: &World, verdict: &Diagnosis, marked: &[String]) -> bool {
        match self {
            Self::Of(Workers::Fail(name)) => !marked.iter().any(|it| it == name),
            Self::Of(Workers::Skip(name)) => world.setting.records_ends() && marked != [name],
            Self::Of(Workers::Slow(_)) => type_in_slots(world) == Some("rare") && marked != ["rare"],
            Self::Overload => world.setting.shows_successes() && verdict.headline != "falling behind",
            Self::Of(_) => false,
        }
    }
}

fn type_in_slots(world: &World) -> Option<&'static str> {
    let running = Vec::from_iter(world.jobs.iter().filter(|job| job.started.is_some()));
    let holds_most = |name: &&str| {
        let old = running.iter().filter(|job| job.job_type == *name && job.started < Some(world.now - 10));
        old.count() * 2 > running.len()
    };
    ["rare", "common"].into_iter().find(holds_most)
}

/// What one watcher has told of the incident.
struct Story {
    watcher: Watcher,
    opened_at: i64,
    log: Log,
    agreement: Agreement,
    titles: Vec<String>,
    last: Option<Diagnosis>,
    /// The seconds before the fix at which the table showed no late or lost job.
    may_end_at: BTreeSet<i64>,
}

type Outcome = Result<(), String>;

impl Story {
    fn open(opened_at: i64) -> Self {
        let mut watcher = Watcher::new();
        watcher.interval_s = STEP_S as u64;
        Self {
            watcher,
            opened_at,
            log: Log::default(),
            agreement: Agreement::default(),
            titles: Vec::new(),
            last: None,
            may_end_at: BTreeSet::new(),
        }
    }

    fn look(&mut self, world: &World) -> Diagnosis {
        let verdict = self.watcher.look(world);
        let now = Now { mono: Duration::from_secs(world.now as u64), wall: at(world.now) };
        let assessment = &self.watcher.assessment();
        self.log.follow_problems(Judgement {
            queue: "jobs",
            assessment,
            tells_of_server: true,
            server_now: now.wall,
            now,
        });
        verdict
    }

    /// `fair` are the types that the table has shown at fault so far.
    fn follow(
        &mut self,
        fault: Fault,
        world: &World,
        verdict: &Diagnosis,
        fair: &BTreeSet<&str>,
    ) -> Outcome {
        let is_well = world.oldest_s() <= MINUTE && !world.jobs.iter().any(|job| job.is_lost);
        if is_well || !fault.looks_steady(world, self.opened_at) {
            self.may_end_at.insert(world.now);
        }
        // A late job may really start while workers are left. The incident then begins again.
        if world.oldest_s() <= MINUTE && verdict.name != "failing" && verdict.name != "job-repeats" {
            self.titles.clear();
            self.last = None;
        }
        if verdict.level < Level::Warn || verdict.name == "recovering" {
            return Ok(());
        }
        let assessment = self.watcher.assessment();
        // A retry keeps its place in the line. The jobs that it overtakes are left behind, which is a second problem.
        let is_retried =
            world.traffic.tries > 1 && matches!(fault, Fault::Of(Workers::Fail(_) | Workers::FailAll));
        if is_retried && assessment.records.table.has_leftovers {
            return Ok(());
        }
        let types = &assessment.blamed.types;
        let marked = Vec::from_iter(types.keys().filter(|name| types[*name] >= Level::Warn).cloned());
        if let Some(name) = marked.iter().find(|name| !fair.contains(name.as_str())) {
            return Err(format!("{name} is blamed"));
        }
        if world.now < self.opened_at + FIRST_SAMPLES_S {
            return Ok(());
        }
        if verdict.level == Level::Critical && fault.is_unnamed(world, verdict, &marked) {
            return Err("the page lacks the culprit".to_owned());
        }
        if !fault.looks_steady(world, self.opened_at) {
            return Ok(());
        }
        // These two differ only in the number of jobs.
        let title = if verdict.name == "leftovers" { "one type of job waits" } else { &verdict.headline };
        if self.titles.last().is_none_or(|last| last != title) {
            if self.titles.iter().any(|earlier| earlier == title) {
                return Err(format!("the title returns after {}", self.titles.join(", ")));
            }
            self.titles.push(title.to_owned());
        }
        let last = self.last.replace(verdict.clone());
        let moved = last.as_ref().and_then(|last| Some(verdict.since?.at - last.since?.at));
        match moved.filter(|moved| moved.num_seconds() > 0).zip(last) {
            Some((moved, last)) => {
                Err(format!("the start of {} moves by {} s", last.headline, moved.num_seconds()))
            }
            None => Ok(()),
        }
    }

    fn has_one_end(&self, fault: Fault, world: &World) -> Outcome {
        let mut ends = Vec::new();
        for line in self.log.newest().filter(|line| line.tone == Tone::Good) {
            let second = line.at.as_secs() as i64;
            let is_of_failures = matches!(line.alert, Some("failing" | "broken"));
            // Without any trace of successes, a few everyday failures warn, and nothing shows that failures are over.
            if is_of_failures && !world.setting.shows_successes() {
                return Ok(());
            }
            if is_of_failures || !self.may_end_at.contains(&second) {
                ends.push((second, line.text.as_str()));
            }
        }
        let last = self.log.newest().next();
        match ends[..] {
            [] if last.is_none_or(|line| line.tone == Tone::Good) || !world.setting.shows_successes() => {
                Ok(())
            }
            [(second, _)] if second > FIX_AT => Ok(()),
            _ if !fault.looks_steady(world, self.opened_at) => Ok(()),
            _ => Err(format!(
                "the fix was at {FIX_AT} s, and the ends are {ends:?}, after {:?}",
                last.map(|line| &line.text)
            )),
        }
    }
}

/// The verdict and the blamed types, if there's an alarm.
fn culprit(of: &Assessment) -> Option<(&str, BTreeSet<&String>)> {
    if of.headline.level < Level::Warn {
        return None;
    }
    Some((&of.headline.headline, of.blamed.types.keys().collect()))
}

fn leases_in_colour(of: &Assessment) -> BTreeSet<&String> {
    if of.blamed.stuck > Some(Level::Ok) { of.blamed.leases.iter().collect() } else { BTreeSet::new() }
}

/// Where both blame the same culprit, they mark the same leases. Returns how many those are.
fn compare_leases(open: &Assessment, late: &Assessment) -> Result<usize, String> {
    if culprit(open).is_none() || culprit(open) != culprit(late) {
        return Ok(0);
    }
    let of_open = leases_in_colour(open);
    let of_late = leases_in_colour(late);
    if of_open != of_late {
        let headline = &open.headline.headline;
        return Err(format!("{headline}: the open one marks {of_open:?}, and the late one {of_late:?}"));
    }
    Ok(of_open.len())
}

/// Returns the most leases that both watchers have marked at one time.
fn play(fault: Fault, mut world: World) -> Result<usize, String> {
    let mut most_marked = 0;
    world.pass(FAULT_AT - 2 * MINUTE);
    let mut stories = vec![Story::open(world.now)];
    let mut fair = BTreeSet::new();
    while world.now < FIX_AT + 90 * MINUTE {
        match world.now {
            FAULT_AT => fault.begin(&mut world),
            LATE_AT => stories.push(Story::open(LATE_AT)),
            FIX_AT => Fault::fix(&mut world),
            _ => {}
        }
        world.pass(STEP_S);
        if world.now > FAULT_AT {
            fair.extend(fault.culprits(&world));
        }
        let mut is_any_firing = false;
        for story in &mut stories {
            let verdict = story.look(&world);
            story
                .agreement
                .check(&world, &verdict)
                .map_err(|what| format!("at {} s, {what}", world.now))?;
            is_any_firing |= verdict.level >= Level::Warn;
            if (FAULT_AT..=FIX_AT).contains(&world.now)
                && let Err(what) = story.follow(fault, &world, &verdict, &fair)
            {
                let Diagnosis { headline, detail, .. } = verdict;
                return Err(format!(
                    "at {} s, opened at {} s, {what}: {headline} · {detail}",
                    world.now, story.opened_at
                ));
            }
        }
        if let [open, late] = &stories[..]
            && world.now < FIX_AT
        {
            let marked = compare_leases(&open.watcher.assessment(), &late.watcher.assessment())
                .map_err(|what| format!("at {} s, {what}", world.now))?;
            most_marked = most_marked.max(marked);
        }
        if world.now > FIX_AT + MINUTE && !is_any_firing {
            break;
        }
    }
    for story in &stories {
        story
            .has_one_end(fault, &world)
            .map_err(|what| format!("opened at {} s, {what}", story.opened_at))?;
    }
    Ok(most_marked)
}

#[test]
fn a_late_watcher_marks_the_leases_of_a_slow_type() {
    let (fault, world) = Fault::draw(0).unwrap();
    assert_eq!(fault, Fault::Of(Workers::Slow(200)));
    assert_ne!(play(fault, world).unwrap(), 0);
}

#[test]
fn an_incident_has_one_cause_one_start_and_one_end() {
    let mut wrong = Vec::new();
    for seed in seeds() {
        let Some((fault, world)) = Fault::draw(seed) else { continue };
        let (setting, traffic) = (world.setting, world.traffic);
        if let Err(what) = play(fault, world) {
            wrong.push(format!("seed {seed}, {fault:?}, {setting:?}, {traffic:?}\n    {what}"));
        }
    }
    assert!(wrong.is_empty(), "{} days went wrong:\n{}", wrong.len(), wrong.join("\n"));
}
