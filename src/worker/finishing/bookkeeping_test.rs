//! A property test of [`InFlight`], against a model of a table whose history can be rewound. Claims, results, lost
//! answers, expiries and rewinds happen in a random order. No job may be marked done unless its own handler ran.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use fastrand::Rng;
use tokio::task::{Id, JoinSet};

use super::inflight::{InFlight, Key, RETRY_PAUSE};
use crate::queue::Job;

const LEASE: Duration = Duration::from_secs(120);
const SEEDS: u64 = 200;
const STEPS: usize = 300;

/// Unique for each job that was ever added, unlike its id.
type Identity = usize;

#[derive(Clone, Debug, PartialEq)]
enum State {
    Ready,
    Running { token: String, until: Instant },
    Done,
}

#[derive(Clone, Debug)]
struct Row {
    identity: Identity,
    attempts: u32,
    state: State,
}

/// A statement on its way to the server.
enum Request {
    Claim { skipped: Vec<String> },
    Done { id: String, token: String },
}

/// An answer on its way to the worker.
enum Answer {
    Claimed(Vec<Job>),
    /// The job is done, or its lease is lost.
    Recorded {
        id: String,
        token: String,
    },
}

struct World {
    rng: Rng,
    has_unique_tokens: bool,
    now: Instant,
    /// The rows by id. The next id is the highest plus one, as with a sequence that is rewound with its table.
    table: BTreeMap<usize, Row>,
    /// Earlier states of the table, which a standby or a backup may have.
    copies: Vec<BTreeMap<usize, Row>>,
    added: usize,
    tokens: usize,
    requests: Vec<Request>,
    answers: Vec<Answer>,
    inflight: InFlight,
    tasks: JoinSet<()>,
    /// Handlers that have started. One that was stopped may still deliver the result that it already had.
    handlers: Vec<(Key, Id, Identity)>,
    ran: BTreeSet<Identity>,
}

impl World {
    fn new(seed: u64, has_unique_tokens: bool) -> Self {
        Self {
            rng: Rng::with_seed(seed),
            has_unique_tokens,
            now: Instant::now(),
            table: BTreeMap::new(),
            copies: vec![BTreeMap::new()],
            added: 0,
            tokens: 0,
            requests: Vec::new(),
            answers: Vec::new(),
            inflight: InFlight::default(),
            tasks: JoinSet::new(),
            handlers: Vec::new(),
            ran: BTreeSet::new(),
        }
    }

    fn fault(&mut self) {
        match self.rng.u8(..7) {
            0 | 1 => {
                self.added += 1;
                let row = Row { identity: self.added, attempts: 0, state: State::Ready };
                self.table.insert(self.table.len() + 1, row);
            }
            2 => self.copies.push(self.table.clone()),
            3 => {
                self.copies.truncate(self.rng.usize(1..=self.copies.len()));
                self.table = self.copies.last().cloned().unwrap();
            }
            4 => self.pass_time(LEASE),
            5 => {
                if let Some(Request::Done { id, token }) = take_any(&mut self.rng, &mut self.requests) {
                    self.inflight.record_again((0, id), &token, true);
                }
            }
            _ => {
                if let Some(Answer::Recorded { id, token }) = take_any(&mut self.rng, &mut self.answers) {
                    self.inflight.record_again((0, id), &token, true);
                }
            }
        }
    }

    fn pass_time(&mut self, time: Duration) {
        self.now += time;
        for key in self.inflight.overdue(self.now) {
            self.inflight.remove(&key);
        }
    }

    fn work(&mut self) {
        match self.rng.u8(..6) {
            0 => self.send_claim(),
            1 => self.start_handler(),
            2 => {
                if let Some((key, task, identity)) = take_any(&mut self.rng, &mut self.handlers) {
                    self.ran.insert(identity);
                    self.inflight.set_handled(key, task, Ok(()), self.now);
                }
            }
            3 => self.send_results(),
            4 => self.run_request(),
            _ => self.take_answer(),
        }
    }

    fn send_claim(&mut self) {
        let open = self.requests.iter().filter(|r| matches!(r, Request::Claim { .. })).count()
            + self.answers.iter().filter(|a| matches!(a, Answer::Claimed(_))).count();
        // as in `ServedQueue::allows_another_claim`
        if open < if self.has_unique_tokens { 2 } else { 1 } {
            let skipped = self.inflight.ids_to_skip(0, self.has_unique_tokens, self.now);
            self.requests.push(Request::Claim { skipped });
        }
    }

    fn start_handler(&mut self) {
        let Self { inflight, tasks, handlers, .. } = self;
        inflight.start_next(|key, job, _| {
            let task = tasks.spawn(async {});
            handlers.push((key, task.id(), job.payload.parse().unwrap()));
            task
        });
    }

    fn send_results(&mut self) {
        self.inflight.results_to_record(Instant::now() + RETRY_PAUSE);
        for key in self.inflight.take_ended(3) {
            let token = self.inflight.get(&key).unwrap().token.clone();
            self.requests.push(Request::Done { id: key.1, token });
        }
    }

    fn run_request(&mut self) {
        let answer = match take_any(&mut self.rng, &mut self.requests) {
            None => return,
            Some(Request::Claim { skipped }) => Answer::Claimed(self.claim(&skipped)),
            Some(Request::Done { id, token }) => {
                if let Some(row) = self.table.get_mut(&id.parse().unwrap())
                    && matches!(&row.state, State::Running { token: own, .. } if *own == token)
                {
                    row.state = State::Done;
                }
                Answer::Recorded { id, token }
            }
        };
        self.answers.push(answer);
    }

    fn claim(&mut self, skipped: &[String]) -> Vec<Job> {
        self.tokens += 1;
        let now = self.now;
        let is_due = |row: &Row| match row.state {
            State::Ready => true,
            State::Running { until, .. } => until <= now,
            State::Done => false,
        };
        let due =
            self.table.iter_mut().filter(|(id, row)| is_due(row) && !skipped.contains(&id.to_string()));
        let mut jobs = Vec::new();
        for (id, row) in due.take(3) {
            row.attempts += 1;
            let token = match self.has_unique_tokens {
                true => format!("token {}", self.tokens),
                false => format!("worker#{}", row.attempts),
            };
            row.state = State::Running { token: token.clone(), until: now + LEASE };
            jobs.push(job(*id, token, row.identity));
        }
        jobs
    }

    fn take_answer(&mut self) {
        match take_any(&mut self.rng, &mut self.answers) {
            Some(Answer::Claimed(jobs)) => {
                for job in jobs {
                    self.inflight.insert(0, job, self.now, LEASE);
                }
            }
            Some(Answer::Recorded { id, token }) => drop(self.inflight.remove_claim(&(0, id), &token)),
            None => {}
        }
    }

    fn done_without_a_run(&self) -> Vec<&Row> {
        let is_wrong = |row: &&Row| row.state == State::Done && !self.ran.contains(&row.identity);
        self.table.values().filter(is_wrong).collect()
    }
}

fn take_any<T>(rng: &mut Rng, all: &mut Vec<T>) -> Option<T> {
    (!all.is_empty()).then(|| all.swap_remove(rng.usize(..all.len())))
}

fn job(id: usize, token: String, identity: Identity) -> Job {
    Job {
        queue: "jobs".to_owned(),
        id: id.to_string(),
        idempotency_key: format!("jobs/{id}"),
        token,
        job_type: "t".to_owned(),
        payload: identity.to_string(),
        is_payload_missing: false,
        key: None,
        attempt: None,
        max_attempts: None,
        expires: None,
        lease: LEASE,
        was_expired: false,
        was_scheduled: false,
        reason: None,
    }
}

#[tokio::test]
async fn a_job_is_done_only_if_its_own_handler_ran_and_every_job_gets_done() {
    for (seed, has_unique_tokens) in (0..SEEDS).flat_map(|seed| [(seed, true), (seed, false)]) {
        let case = format!("seed {seed}, unique tokens: {has_unique_tokens}");
        let mut world = World::new(seed, has_unique_tokens);
        for _ in 0..STEPS {
            if world.rng.u8(..4) == 0 {
                world.fault()
            } else {
                world.work()
            }
            assert!(world.done_without_a_run().is_empty(), "{case}: {:?}", world.done_without_a_run());
        }
        for step in 0.. {
            if world.table.values().all(|row| row.state == State::Done) {
                break;
            }
            assert!(step < 20_000, "{case}: jobs are left: {:?}", world.table);
            world.work();
            if step % 200 == 199 {
                world.pass_time(LEASE);
            }
        }
        assert!(world.done_without_a_run().is_empty(), "{case}: {:?}", world.done_without_a_run());
    }
}

#[test]
fn a_lease_runs_out_while_the_machine_sleeps() {
    let now = Instant::now();
    let mut inflight = InFlight::default();
    inflight.insert(0, job(1, "token".to_owned(), 1), now, LEASE);
    assert_eq!(inflight.overdue(now), []);
    inflight.add_sleep(LEASE);
    assert_eq!(inflight.overdue(Instant::now()), [(0, "1".to_owned())]);
}
