//! A table changes at random, by pgwake's actions and behind its back. After the next reading, each exact figure equals
//! SQL, no bound is false, and totals equal their rows. So it is on the screen, too.

use std::collections::BTreeMap;
use std::time::Duration;

use pgwake::config::keys::Key;
use pgwake::model::{JobState, Link, Message, Now, Quality, Reading, Sample};
use pgwake::postgres::Error;
use pgwake::queue::profile::{Profile, builtin};
use pgwake::sampler::{Sampler, Setup};
use pgwake::tui::state::{App, Msg, update};
use pgwake::tui::{Theme, draw};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use crate::effort::effort;
use crate::support::queue::patient;
use crate::support::sized_table::{SMALL, Table};
use crate::{fixtures, program};

const TYPES: [&str; 3] = ["mail", "report", "invoice"];
const ERRORS: [&str; 3] = ["the disk is full", "no such user", "out of memory"];
const STATES: [JobState; 4] = [JobState::Ready, JobState::Scheduled, JobState::Running, JobState::Failed];

struct Library {
    table: &'static str,
    /// A built-in profile's name, or the text of one.
    profile: &'static str,
    /// Selects state, type, error and whether its lease has expired for each job, by the library's own rules.
    truth: &'static str,
    /// What its workers and administrators do. `{some}` is a random condition.
    changes: &'static [&'static str],
}

/// It keeps its successes, and cancels what's given up.
const OBAN: Library = Library {
    table: "oban",
    profile: "oban",
    truth: "select case state when 'available' then 'ready' when 'executing' then 'running' when 'discarded' then 'failed'
                              when 'retryable' then 'scheduled' else state::text end,
                   queue || '/' || worker, errors[cardinality(errors)] ->> 'error',
                   attempted_at < now() at time zone 'UTC' - interval '1 day' from oban_jobs",
    changes: &[
        "update oban_jobs set state = 'completed', completed_at = now() where state in ('available', 'discarded') and {some}",
        "update oban_jobs set attempted_at = attempted_at - interval '2 days' where state = 'executing' and {some}",
        "update oban_jobs set errors = errors || '{\"error\": \"bad gateway\"}'::jsonb where state = 'discarded' and {some}",
        "update oban_jobs set worker = 'sms' where state <> 'completed' and {some}",
        "delete from oban_jobs where state <> 'completed' and {some}",
    ],
};

/// It deletes its successes, and keeps what's given up among the failed jobs.
const GRAPHILE: Library = Library {
    table: "graphile-worker",
    profile: "graphile-worker",
    truth:
        "select case when locked_at is not null then 'running' when attempts >= max_attempts then 'failed'
                        when run_at > now() then 'scheduled' else 'ready' end,
                   identifier, last_error, locked_at < now() - interval '1 day'
            from graphile_worker._private_jobs j join graphile_worker._private_tasks k on k.id = j.task_id",
    changes: &[
        "delete from graphile_worker._private_jobs where {some}",
        "update graphile_worker._private_jobs set locked_at = locked_at - interval '2 days' where {some}",
        "update graphile_worker._private_jobs set last_error = 'bad gateway' where attempts = 25 and {some}",
        "update graphile_worker._private_jobs set attempts = 25, last_error = 'timeout', locked_at = null where {some}",
    ],
};

/// It has a table for each state.
const SOLID_QUEUE: Library = Library {
    table: "solid-queue",
    profile: "solid-queue",
    truth: "select e.state, queue_name || '/' || class_name, e.error, e.is_lost from solid_queue_jobs j join (
              select 'ready', job_id, null, false from solid_queue_ready_executions
              union all select 'scheduled', job_id, null, false from solid_queue_scheduled_executions
              union all select 'running', job_id, null, process_id is null from solid_queue_claimed_executions
              union all select 'failed', job_id, case when error like '%GivenUp%' then 'given up by' else error::json ->> 'message' end,
                               false from solid_queue_failed_executions
            ) e(state, job_id, error, is_lost) on e.job_id = j.id",
    changes: &[
        "with done as (delete from solid_queue_ready_executions where {some} returning job_id)
         update solid_queue_jobs set finished_at = now() where id in (select job_id from done)",
        "update solid_queue_claimed_executions set process_id = null where {some}",
        "delete from solid_queue_failed_executions where {some}",
        "delete from solid_queue_scheduled_executions where {some}",
    ],
};

const HAND_WRITTEN: Library = Library {
    table: "own-status",
    profile: "name = 'email_queue'\ntable = 'email_queue'\n
              [columns]\nid = 'id'\nstatus = 'status'\njob_type = 'job_type'\nattempts = 'attempts'\nrun_at = 'run_at'
              locked_by = 'locked_by'\nlocked_until = 'locked_until'\nlast_error = 'error'\n
              [states]\nready = 'pending'\nrunning = 'running'\ndone = 'done'\nfailed = 'failed'",
    truth: "select case when status <> 'pending' then status when run_at > now() then 'scheduled' else 'ready' end,
                   job_type, error, locked_until < now() from email_queue",
    changes: &[
        "update email_queue set status = 'done' where status in ('pending', 'failed') and {some}",
        "update email_queue set locked_until = now() - interval '1 h' where status = 'running' and {some}",
        "update email_queue set error = 'bad gateway' where status = 'failed' and {some}",
        "update email_queue set status = 'failed', error = 'timeout' where status = 'running' and {some}",
        "delete from email_queue where status <> 'done' and {some}",
    ],
};

#[derive(Debug, Default)]
struct Truth {
    by_type: BTreeMap<(JobState, String), u64>,
    /// Without those that were given up.
    by_cause: BTreeMap<String, u64>,
    given_up: BTreeMap<String, u64>,
    expired: u64,
}

impl Truth {
    async fn of(table: &Table, library: &Library) -> Self {
        let sql = format!(
            "select *, count(*) from ({}) t(state, kind, error, is_expired) group by 1, 2, 3, 4",
            library.truth
        );
        let mut truth = Self::default();
        for row in table.client.query(&sql, &[]).await.unwrap() {
            let Some(state) = JobState::from_word(row.get("state")) else { continue };
            let (kind, jobs): (String, u64) = (row.get("kind"), row.get::<_, i64>("count").unsigned_abs());
            let error: String = row.get::<_, Option<String>>("error").unwrap_or_default();
            *truth.by_type.entry((state, kind.clone())).or_default() += jobs;
            match state {
                JobState::Failed if error.starts_with("given up by") => {
                    *truth.given_up.entry(kind).or_default() += jobs
                }
                JobState::Failed => *truth.by_cause.entry(error).or_default() += jobs,
                JobState::Running if row.get::<_, Option<bool>>("is_expired") == Some(true) => {
                    truth.expired += jobs
                }
                _ => {}
            }
        }
        truth
    }

    fn jobs(&self, state: JobState, kind: &str) -> u64 {
        self.by_type.get(&(state, kind.to_owned())).copied().unwrap_or(0)
    }

    fn total(&self, state: JobState) -> u64 {
        self.by_type.iter().filter(|((of, _), _)| *of == state).map(|(_, jobs)| jobs).sum()
    }
}

/// A sampler that lasts, and a dashboard that it feeds.
struct Watcher {
    sampler: Sampler,
    app: App,
    /// Whether it can afford everything.
    is_exact: bool,
}

impl Watcher {
    async fn start(setup: Setup, is_exact: bool) -> Self {
        let sampler = Sampler::connect(setup).await.unwrap();
        Self { sampler, app: App::new(fixtures::setup()), is_exact }
    }

    async fn sample(&mut self) -> Sample {
        loop {
            match self.sampler.sample().await {
                Err(Error::Changed(_)) => self.sampler.reopen().await.unwrap(),
                samples => return samples.unwrap().remove(0),
            }
        }
    }

    fn screen(&mut self, sample: &Sample) -> Vec<String> {
        let now = Now { mono: Duration::from_secs(sample.pass), wall: sample.taken_at };
        let link = Message::Link(Link::Up(Box::new(self.sampler.server().clone())));
        for event in [link, Message::Sample(Box::new(sample.clone()))] {
            update(&mut self.app, Msg::Event(Box::new(event)), now);
        }
        // The Overview has the figures, and the Jobs screen has all columns of the types.
        let mut lines = Vec::new();
        for screen in ['1', '2'] {
            update(&mut self.app, Msg::Key(Key::Char(screen)), now);
            let mut terminal = Terminal::new(TestBackend::new(320, 60)).unwrap();
            terminal.draw(|frame| draw(frame, &self.app, now, &Theme::load("dark").unwrap())).unwrap();
            let cells = terminal.backend().buffer();
            lines.extend((0..60).map(|y| (0..320).map(|x| cells[(x, y)].symbol()).collect()));
        }
        lines
    }
}

#[track_caller]
fn assert_true(what: &str, jobs: u64, quality: Quality, truth: u64) {
    let holds = match quality {
        Quality::Exact => jobs == truth,
        Quality::AtLeast => jobs <= truth,
        Quality::Estimate => true,
    };
    assert!(holds, "{what} is {truth}, but pgwake says {}{jobs}", quality.mark());
}

fn quality(is_estimate: bool, more: bool) -> Quality {
    match (is_estimate, more) {
        (true, _) => Quality::Estimate,
        (false, true) => Quality::AtLeast,
        (false, false) => Quality::Exact,
    }
}

fn check_sample(sample: &Sample, truth: &Truth, is_exact: bool, when: &str) {
    let check_total = |what: &str, total: &Reading<u64>, truth: u64| {
        let what = format!("{when}: {what}");
        assert!(!is_exact || total.is_current() && total.quality() == Quality::Exact, "{what}: {total:?}");
        total.current().inspect(|jobs| assert_true(&what, **jobs, total.quality(), truth));
    };
    let counts = &sample.counts;
    check_total("expired", &counts.expired, truth.expired);
    if let Some(given_up) = &counts.given_up {
        check_total("given up", given_up, truth.given_up.values().sum());
    }
    for (state, total) in
        STATES.into_iter().zip([&counts.ready, &counts.scheduled, &counts.running, &counts.failed])
    {
        check_total(state.word(), total, truth.total(state));
        let rows = &sample.groups.by_type[&state];
        // Rows of an earlier moment say so.
        let Some(found) = rows.current().filter(|_| rows.at() == Some(sample.taken_at)) else {
            assert!(!is_exact, "{when}: {rows:?}");
            continue;
        };
        for of in &found.types {
            let what = format!("{when}: {} {}", state.word(), of.job_type);
            assert_true(
                &what,
                of.jobs,
                quality(of.is_estimate, found.more),
                truth.jobs(state, &of.job_type),
            );
        }
        if !found.more && total.quality() == Quality::Exact {
            assert_eq!(
                Some(&found.types.iter().map(|of| of.jobs).sum()),
                total.current(),
                "{when}: {found:?}"
            );
        }
    }
    if is_exact {
        let held: u64 = sample.holders.current().unwrap().iter().map(|holder| holder.held).sum();
        assert_eq!(
            [held, sample.leases.current().unwrap().len() as u64],
            [truth.total(JobState::Running); 2],
            "{when}"
        );
    }
    let causes = &sample.groups.causes;
    let Some(found) = causes.current().filter(|_| causes.at() == Some(sample.taken_at)) else { return };
    for cause in found.causes.iter().filter(|cause| !cause.given_up) {
        let jobs = truth.by_cause.get(&cause.cause).copied().unwrap_or(0);
        assert_true(
            &format!("{when}: {}", cause.cause),
            cause.jobs,
            quality(cause.is_estimate, found.more),
            jobs,
        );
    }
    if !found.more && found.causes.iter().all(|cause| !cause.is_estimate) {
        assert_eq!(
            found.causes.iter().map(|cause| cause.jobs).sum::<u64>(),
            truth.total(JobState::Failed),
            "{when}: {found:?}"
        );
    }
}

/// Reads the figures, and each type's cells under their heads.
fn check_screen(screen: &[String], truth: &Truth, when: &str) {
    let all = screen.join("\n");
    let plain = all.replace(',', "");
    for tile in [
        format!(" {} ready  ", truth.total(JobState::Ready)),
        format!(" {} held  ", truth.total(JobState::Running)),
    ] {
        assert!(plain.contains(&tile), "{when}: no {tile:?} in\n{all}");
    }
    let heads = screen.iter().position(|line| line.contains("  type ") && line.contains(" oldest "));
    for ((state, kind), jobs) in truth.by_type.iter().filter(|((state, _), _)| STATES.contains(state)) {
        let heads = heads.unwrap_or_else(|| panic!("{when}: no types in\n{all}"));
        let name = format!(" {} ", kind.rsplit('/').next().unwrap());
        let row = screen[heads..]
            .iter()
            .find(|line| line.chars().take(30).collect::<String>().replace('/', " ").contains(&name));
        let row: Vec<char> = row.unwrap_or_else(|| panic!("{when}: no {kind} in\n{all}")).chars().collect();
        let cell = |head: &str| {
            let at = screen[heads]
                .find(&format!(" {head} "))
                .unwrap_or_else(|| panic!("{when}: no {head} in\n{all}"));
            let end = screen[heads][..at].chars().count() + head.len() + 1;
            row[..end].iter().collect::<String>().rsplit(' ').next().unwrap().replace(',', "")
        };
        let given_up = truth.given_up.get(kind).copied().filter(|_| *state == JobState::Failed);
        assert_eq!(
            cell(state.word()),
            (jobs - given_up.unwrap_or(0)).to_string(),
            "{when}: {state:?} {kind} in\n{all}"
        );
        if let Some(given_up) = given_up {
            assert_eq!(cell("given up"), given_up.to_string(), "{when}: {kind} in\n{all}");
        }
    }
}

/// Returns what it has done.
async fn change(table: &Table, library: &Library, profile: &str, chance: &mut fastrand::Rng) -> String {
    let kind = TYPES[chance.usize(..TYPES.len())];
    let jobs = chance.u64(1..40);
    let sql = match chance.usize(..10) {
        0 => format!("select add_ready({jobs}, '{kind}', '{} s')", chance.u32(1..999)),
        1 => format!("select add_scheduled({jobs}, '{kind}')"),
        2 => format!("select add_running({jobs}, '{kind}')"),
        3 | 4 => format!("select add_failed({jobs}, '{kind}', '{}')", ERRORS[chance.usize(..ERRORS.len())]),
        5 | 6 => {
            let kind =
                if table.types[0].contains('/') { format!("default/{kind}") } else { kind.to_owned() };
            let actions = [
                vec!["give-up", "--type", &kind],
                vec!["retry", "--type", &kind],
                vec!["release", "--expired"],
            ];
            let action = actions[chance.usize(..actions.len())].as_slice();
            let args =
                [&["job"], action, &["--yes", "-d", table.db.conninfo(), "--profile", profile]].concat();
            let ran = program::run(&args, &[], "");
            assert!(ran.code == 0 || ran.code == 1 && !ran.err.contains("cannot"), "{ran:?}");
            return action.join(" ");
        }
        _ => {
            let some = format!("hashint8(id + {}) % {} = 0", chance.u32(..999), chance.u32(1..5));
            library.changes[chance.usize(..library.changes.len())].replace("{some}", &some)
        }
    };
    table.sql(&sql).await;
    sql
}

async fn follow(library: &Library) {
    let table = Table::of(library.table).await;
    let (profile, argument) = match builtin(library.profile) {
        Some(profile) => (profile.unwrap(), library.profile.to_owned()),
        None => {
            let file = program::home().join(format!("{}-changing.toml", table.db.name));
            std::fs::create_dir_all(program::home()).unwrap();
            std::fs::write(&file, library.profile).unwrap();
            (Profile::parse(library.profile, "the test").unwrap(), file.display().to_string())
        }
    };
    let mut setup = Setup { profiles: vec![profile], ..patient(table.db.conninfo()) };
    // However slow this machine is, the first watcher can afford its counts.
    setup.sampling.budget = 1.0;
    let mut tight = setup.clone();
    (tight.sampling.cap, tight.sampling.pages) = (30, 1);
    let mut watchers = [Watcher::start(setup, true).await, Watcher::start(tight, false).await];
    let mut chance = fastrand::Rng::with_seed(library.table.bytes().map(u64::from).sum());
    let steps = effort(40, 400);
    for step in 0..steps {
        let mut done = change(&table, library, &argument, &mut chance).await;
        if step == steps / 2 {
            // From now on, states without an index are read by pages.
            done = "a flood".to_owned();
            table.add_late(SMALL + 2_000, "flood").await;
            table.sql("analyze").await;
            for watcher in &mut watchers {
                watcher.sampler.reopen().await.unwrap();
            }
        }
        let truth = Truth::of(&table, library).await;
        for watcher in &mut watchers {
            let when = format!("step {step}, after {done}");
            let sample = watcher.sample().await;
            check_sample(&sample, &truth, watcher.is_exact, &when);
            if watcher.is_exact {
                check_screen(&watcher.screen(&sample), &truth, &when);
            }
        }
    }
}

#[tokio::test]
async fn figures_follow_a_library_that_keeps_its_successes() {
    follow(&OBAN).await;
}

#[tokio::test]
async fn figures_follow_a_library_that_deletes_its_successes() {
    follow(&GRAPHILE).await;
}

#[tokio::test]
async fn figures_follow_a_library_with_a_table_for_each_state() {
    follow(&SOLID_QUEUE).await;
}

#[tokio::test]
async fn figures_follow_a_hand_written_table() {
    follow(&HAND_WRITTEN).await;
}
