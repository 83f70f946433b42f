//! Searches the whole table for the jobs of a [`JobMatch`], one short statement at a time.
//!
//! 1. One statement reads the states that an index finds, so that no job is missed while it changes its state.
//! 2. One reads the library's other tables, such as an archive.
//! 3. Slices have the remaining states, usually only the done jobs. They also take over if the first statement is too much.
//!    Where they go back in time, they stop when they have found enough.
//! 4. After more than one slice, the first statement runs again, for the jobs that were retried meanwhile.

mod advice;

use std::time::{Duration, Instant};

use tokio::join;

use super::hits::{Hit, Hits};
use super::slices::{Slice, Slicer};
use super::unjudged::{Among, Unjudged};
use crate::model::{Cause, JobMatch, JobRow, JobState, SearchProgress, Sums, Trouble};
use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::observe::capabilities::records::Fact;
use crate::queue::observe::filters::conditions::Conditions;
use crate::queue::observe::filters::filter_values::FilterValues;
use crate::queue::profile::Role;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::WANTED_IDS;

/// A slice starts with the first number of rows. It grows while the server is quick, and shrinks if it's too much.
const FIRST_ROWS: u64 = 20_000;
const MOST_ROWS: u64 = 160_000;
const FEWEST_ROWS: u64 = 100;
const QUICK: Duration = Duration::from_millis(40);
/// The matches that a statement returns for each state, if the list needs more than its limit.
const MOST_MATCHES: usize = 10_000;
/// A statement that a lock or a busy server stops is tried this often.
const TRIES: u32 = 8;
const PAUSE: Duration = Duration::from_millis(250);
/// A standby ends a statement that's in the way of its recovery.
const RECOVERY_CONFLICT: &str = "40001";

#[derive(Clone, Copy, Debug)]
pub(crate) struct SearchLimits {
    /// Of each state.
    pub jobs: usize,
    /// Slices end after this many rows.
    pub rows: u64,
    pub has_sums: bool,
    pub only_expired: bool,
    /// Whether to count the jobs that the filter can't judge.
    pub counts_unjudged: bool,
    /// Whether to try other searches if this one finds nothing.
    pub gives_hints: bool,
    /// Whether it runs every few seconds, and wants the newest rows. Even a small table isn't read whole then.
    pub is_repeated: bool,
}

impl SearchLimits {
    pub(crate) fn whole_table(jobs: usize) -> Self {
        Self {
            jobs,
            rows: u64::MAX,
            has_sums: false,
            only_expired: false,
            counts_unjudged: true,
            gives_hints: false,
            is_repeated: false,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    States,
    OtherTables,
    OutsideSlices,
    Slices,
    StatesAgain,
    Over,
}

pub(crate) struct Search {
    queue: Queue,
    conditions: Conditions,
    limits: SearchLimits,
    stage: Stage,
    /// The states of the first statement, and those of the slices.
    at_once: Vec<JobState>,
    sliced: Vec<JobState>,
    slicer: Slicer,
    slice_rows: u64,
    /// Its bounds were read together with the slice before.
    next_slice: Option<Slice>,
    slices: u32,
    matches_in_slices: usize,
    failed_tries: u32,
    found: Hits,
    unjudged: Unjudged,
    error: Option<Error>,
    unknown_fields: Vec<String>,
    hint: Option<String>,
    took: Duration,
}

impl Queue {
    /// Lists at most `limit` jobs of each state that match. Of the finished jobs, it reads about the newest `among`.
    #[cfg(feature = "internals")]
    pub async fn jobs(
        &self,
        session: &Session,
        query: &crate::model::JobQuery,
        among: i64,
        limit: i64,
    ) -> Result<Vec<JobRow>, Error> {
        let limits = SearchLimits {
            rows: among.unsigned_abs(),
            counts_unjudged: false,
            ..SearchLimits::whole_table(limit.unsigned_abs() as usize)
        };
        let mut search = Box::pin(self.search(session, &JobMatch::of_query(query), limits)).await?;
        Box::pin(search.finish(session)).await;
        search.error.take().map_or_else(|| Ok(search.jobs()), Err)
    }

    /// Whether a done job has this type, among about the newest `rows` rows.
    pub(crate) async fn has_done_type(
        &self,
        session: &Session,
        job_type: &str,
        rows: u64,
    ) -> Result<bool, Error> {
        if !self.has_state(JobState::Done) {
            return Ok(false);
        }
        let only = JobMatch {
            job_type: Some(job_type.to_owned()),
            state: Some(JobState::Done),
            ..JobMatch::default()
        };
        let limits = SearchLimits { rows, counts_unjudged: false, ..SearchLimits::whole_table(1) };
        let mut search = Box::pin(self.search(session, &only, limits)).await?;
        Box::pin(search.finish(session)).await;
        search.error.take().map_or_else(|| Ok(!search.jobs().is_empty()), Err)
    }

    async fn unshared_ids(&self, session: &Session, ids: &[String]) -> Result<Vec<String>, Error> {
        let unshared = self.builder().unshared_ids();
        let rows = unshared.rows(session, &[WANTED_IDS.is(&ids)]).await?;
        rows.iter().map(|row| column(row, "pgwake_id")).collect()
    }

    pub(crate) async fn search(
        &self,
        session: &Session,
        only: &JobMatch,
        limits: SearchLimits,
    ) -> Result<Search, Error> {
        let began = Instant::now();
        self.ensure_times_for(only)?;
        let (conditions, slicer) = join!(
            Box::pin(self.conditions(session, only)),
            Box::pin(self.slicer(session, limits.is_repeated))
        );
        let (mut conditions, slicer) = (conditions?, slicer?);
        conditions.values.live = !limits.only_expired;
        conditions.additions.ages_by_due_time =
            !limits.only_expired && conditions.wanted_states() == [JobState::Running];
        let builder = self.builder();
        let indexed = builder.indexed_states(&self.inner.missing);
        let (mut at_once, mut sliced) = (Vec::new(), Vec::new());
        for state in JobState::ALL.into_iter().filter(|state| conditions.wants(*state)) {
            if !self.inner.library.sources(state).iter().any(|source| builder.is_in_job_table(source)) {
                continue;
            }
            // A row that changes may move to a slice that has been read.
            let may_move = !slicer.keeps_rows() && state != JobState::Done;
            // An index has the waiting jobs with the oldest first.
            let wants_newest = limits.is_repeated && matches!(state, JobState::Ready | JobState::Scheduled);
            if (indexed.contains(&state) || may_move) && !wants_newest {
                &mut at_once
            } else {
                &mut sliced
            }
            .push(state);
        }
        let mut found = Hits::default();
        found.sums = limits.has_sums.then(Sums::default);
        if let Some(id) = conditions.bare_text().filter(|text| self.inner.description.id.could_be(text)) {
            match self.job(session, &id, false).await {
                Ok(job) => found.named = job.map(|job| job.row),
                Err(e) if matches!(e.trouble(), Trouble::Failed { .. }) && !e.is_about_a_row() => {
                    return Err(e);
                }
                // This text can't be an id here, or the search itself finds the job or meets the same trouble.
                Err(_) => {}
            }
        }
        // With a column for any end, undated successes are only a warning.
        let has_end_column = self.inner.library.job.finished_at.is_some()
            || self.profile().layout().is_some_and(|layout| layout.has(Role::FailedAt));
        let lacks_ends = only.goes_by_time_ended() && !has_end_column;
        let error = (lacks_ends && sliced.contains(&JobState::Done))
            .then(|| Error::NotApplicable("this table doesn't record when a job succeeded".to_owned()));
        Ok(Search {
            queue: self.clone(),
            conditions,
            limits,
            stage: Stage::States,
            at_once,
            sliced,
            slicer,
            slice_rows: FIRST_ROWS / if self.has_costly_ends() { 4 } else { 1 },
            next_slice: None,
            slices: 0,
            matches_in_slices: 0,
            failed_tries: 0,
            found,
            unjudged: Unjudged::default(),
            error,
            unknown_fields: Vec::new(),
            hint: None,
            took: began.elapsed(),
        })
    }
}

impl Search {
    pub(crate) fn is_over(&self) -> bool {
        self.stage == Stage::Over
    }

    pub(crate) fn jobs(&self) -> Vec<JobRow> {
        self.found.jobs()
    }

    pub(crate) fn causes(&self) -> Vec<Cause> {
        self.found.causes(self.queue.inner.library.attempt_limit)
    }

    pub(crate) fn rows_read(&self) -> u64 {
        self.slicer.rows_read()
    }

    pub(crate) fn progress(&self) -> SearchProgress {
        let has_read_all = self.slicer.is_done() || (self.is_over() && !self.needs_slices());
        SearchProgress {
            is_running: !self.is_over(),
            share: (!has_read_all).then(|| self.slicer.share()),
            is_cut: self.found.is_cut,
            unread: self.error.as_ref().map(Error::trouble),
            took_s: self.took.as_secs_f64(),
            has_column: self.conditions.has_column,
            read_as: self.conditions.read_as.clone(),
            unknown_fields: self.unknown_fields.clone(),
            hint: self.hint.clone(),
            unrecorded: self.unrecorded(!has_read_all),
            lacks_done_jobs: self.conditions.wants(JobState::Done)
                && (!self.queue.has_state(JobState::Done) || self.queue.inner.library.deletes_done),
            sums: self.found.sums.clone(),
        }
    }

    fn unrecorded(&self, is_partial: bool) -> Vec<String> {
        if self.found.named.is_some() {
            return Vec::new();
        }
        let mut facts = self.conditions.facts(&self.queue, &self.conditions.wanted_states());
        // A text that has found jobs in a table without errors was meant as a type.
        if !self.conditions.names_error()
            && self.queue.lack_of(Fact::Error).is_some()
            && !self.found.is_empty()
        {
            facts.retain(|fact| *fact != Fact::Error);
        }
        // So was a word in a table without payloads.
        if self.queue.lack_of(Fact::Payload).is_some() && !self.found.is_empty() {
            facts.retain(|fact| *fact != Fact::Payload);
        }
        if self.found.is_empty()
            && self.conditions.asks_for_failures()
            && self.queue.lack_of(Fact::Jobs(JobState::Failed)).is_none()
        {
            facts.push(Fact::Failures);
        }
        // `lacks_done_jobs` says this.
        if !self.queue.has_state(JobState::Done) {
            facts.retain(|fact| *fact != Fact::Jobs(JobState::Done));
        }
        self.unjudged.describe(&self.queue, &facts, is_partial || self.found.is_cut)
    }

    /// Ends the search, and keeps what it has found.
    pub(crate) fn give_up(&mut self, why: Error) {
        self.error = Some(why);
        self.stage = Stage::Over;
    }

    pub(crate) async fn finish(&mut self, session: &Session) {
        while !self.is_over() {
            self.step(session).await;
        }
    }

    /// Runs about one statement. After the last, it looks for hints if nothing was found.
    pub(crate) async fn step(&mut self, session: &Session) {
        self.read_on(session).await;
        if self.limits.gives_hints && self.is_over() && self.found.is_empty() && self.error.is_none() {
            Box::pin(self.find_hints(session)).await;
        }
    }

    async fn find_hints(&mut self, session: &Session) {
        let (began, Conditions { only, fields, .. }) = (Instant::now(), &self.conditions);
        self.unknown_fields = self.queue.doubt_fields(session, only, fields, self.slicer.id()).await;
        if self.unknown_fields.is_empty() {
            self.hint = self.queue.hint_for(session, only).await;
        }
        self.took += began.elapsed();
    }

    async fn read_on(&mut self, session: &Session) {
        let began = Instant::now();
        let next = match self.stage {
            Stage::States => self.read_states(session).await,
            Stage::OtherTables => self.read_other_tables(session).await,
            Stage::OutsideSlices => self.read_outside_slices(session).await,
            Stage::Slices => self.read_slice(session).await,
            Stage::StatesAgain => self.read_states_again(session).await,
            Stage::Over => Ok(Stage::Over),
        };
        self.took += began.elapsed();
        match next {
            Ok(stage) => (self.stage, self.failed_tries) = (stage, 0),
            Err(e) if is_passing(&e) && self.failed_tries < TRIES => {
                self.failed_tries += 1;
                tokio::time::sleep(PAUSE).await;
            }
            Err(e) => self.give_up(e),
        }
    }

    /// Rows in no state are in the slices, too.
    fn needs_slices(&self) -> bool {
        !self.sliced.is_empty()
    }

    async fn read_states(&mut self, session: &Session) -> Result<Stage, Error> {
        match self.read(session, Among::JobTable, None, false).await {
            Ok(Some(found)) => self.keep(session, found).await,
            Err(e) if e.trouble() != Trouble::TimedOut => return Err(e),
            Ok(None) | Err(_) => self.sliced.append(&mut self.at_once),
        }
        Ok(Stage::OtherTables)
    }

    async fn read_states_again(&mut self, session: &Session) -> Result<Stage, Error> {
        if let Ok(Some(found)) = self.read(session, Among::JobTable, None, false).await {
            self.found.forget(&found, &self.at_once);
            self.add(session, found).await;
        }
        Ok(Stage::Over)
    }

    async fn read_other_tables(&mut self, session: &Session) -> Result<Stage, Error> {
        self.read_unsliced(session, Among::OtherTables).await?;
        Ok(if self.needs_slices() { Stage::OutsideSlices } else { Stage::Over })
    }

    async fn read_outside_slices(&mut self, session: &Session) -> Result<Stage, Error> {
        if let Some(outside) = self.slicer.outside() {
            self.read_unsliced(session, Among::Slice(&outside)).await?;
        }
        Ok(Stage::Slices)
    }

    /// For rows that can't be divided. If they can't be read, the search goes on with the others.
    async fn read_unsliced(&mut self, session: &Session, among: Among<'_>) -> Result<(), Error> {
        match self.read(session, among, None, self.limits.rows == u64::MAX).await {
            Ok(Some(found)) => self.keep(session, found).await,
            Ok(None) => self.error = Some(too_many()),
            Err(e) if e.is_session_lost() => return Err(e),
            Err(e) => self.error = Some(e),
        }
        Ok(())
    }

    async fn read_slice(&mut self, session: &Session) -> Result<Stage, Error> {
        if self.next_slice.is_none() {
            self.next_slice = self.queue.next_slice(session, &self.slicer, self.slice_rows).await?;
        }
        let Some(slice) = self.next_slice.take() else { return Ok(Stage::Over) };
        let (began, can_shrink) = (session.server_time(), slice.rows / 4 >= FEWEST_ROWS);
        let (in_slice, queue, rows) = (self.slicer.condition(), self.queue.clone(), self.slice_rows);
        let mut passed = self.slicer.clone();
        passed.pass(slice.clone());
        let looks_ahead = self.may_read_many() && passed.rows_read() < self.limits.rows;
        let next =
            async { if looks_ahead { queue.next_slice(session, &passed, rows).await } else { Ok(None) } };
        let (found, next) = join!(biased; Box::pin(self.read(session, Among::Slice(&in_slice), Some(&slice), false)), Box::pin(next));
        let found = match found {
            Ok(Some(found)) => found,
            Ok(None) if !can_shrink => return Err(too_many()),
            Err(e) if !can_shrink || e.trouble() != Trouble::TimedOut => return Err(e),
            Ok(None) | Err(_) => {
                self.slice_rows = slice.rows / 4;
                return Ok(Stage::Slices);
            }
        };
        if session.server_time() - began < QUICK && found.len() * 4 < MOST_MATCHES {
            self.slice_rows = self.slice_rows.max(slice.rows * 2).min(MOST_ROWS);
        }
        // After an error, the next step asks again.
        (self.slicer, self.next_slice) = (passed, next.unwrap_or_default());
        self.slices += 1;
        self.matches_in_slices += found.len();
        self.keep(session, found).await;
        let has_enough = self.matches_in_slices > self.limits.jobs
            && self.slicer.goes_back_in_time()
            && !self.limits.has_sums;
        self.found.is_cut |= has_enough && !self.slicer.is_done();
        Ok(match self.slicer.is_done() || has_enough || self.slicer.rows_read() >= self.limits.rows {
            true if self.slices > 1 => Stage::StatesAgain,
            true => Stage::Over,
            false => Stage::Slices,
        })
    }

    /// Whether it's worth sending statements that may turn out to be unneeded, to save their round trips. A list that's
    /// read every few seconds usually ends with its first slice.
    fn may_read_many(&self) -> bool {
        !self.limits.is_repeated || self.slices > 0
    }

    async fn keep(&mut self, session: &Session, found: Vec<Hit>) {
        self.found.count(&found);
        self.add(session, found).await;
    }

    /// An id that's found again is a job that has moved, unless the table has two rows with it.
    async fn add(&mut self, session: &Session, found: Vec<Hit>) {
        let mut moved = self.found.ids_again(&found);
        if !moved.is_empty() {
            // In doubt, a job is rather listed twice than hidden.
            moved = self.queue.unshared_ids(session, &moved).await.unwrap_or_default();
        }
        self.found.add(found, &moved, self.limits.jobs);
    }

    fn statement(&self, states: &[JobState], among: Among<'_>) -> Option<Statement> {
        let (builder, missing, additions) =
            (self.queue.builder(), &self.queue.inner.missing, &self.conditions.additions);
        match among {
            Among::JobTable => builder.search_states(states, true, missing, additions),
            Among::OtherTables => builder.search_states(states, false, missing, additions),
            Among::Slice(rows) => Some(builder.search_slice(states, rows, self.slicer.id(), additions)),
        }
    }

    /// `None` if the statement was cut before it had what the list needs.
    async fn read(
        &mut self,
        session: &Session,
        among: Among<'_>,
        slice: Option<&Slice>,
        is_patient: bool,
    ) -> Result<Option<Vec<Hit>>, Error> {
        let states = match among {
            Among::JobTable => self.at_once.clone(),
            Among::Slice(_) => self.sliced.clone(),
            Among::OtherTables => self.conditions.wanted_states(),
        };
        let Some(sql) = &self.statement(&states, among) else { return Ok(Some(Vec::new())) };
        let only = &self.conditions.only;
        let needs_all = self.limits.has_sums || only.cause.is_some() || only.ids.is_some();
        // One more than the limit shows that the list is cut.
        let wanted = self.limits.jobs.saturating_add(1);
        let most = if needs_all { wanted.max(MOST_MATCHES) } else { wanted };
        let values = FilterValues {
            limit: i64::try_from(most).unwrap_or(i64::MAX),

            slice_low: slice.map(|it| it.low.clone()),
            slice_high: slice.map(|it| it.high.clone()),
            ..self.conditions.values.clone()
        };
        let named = values.named();
        let read = async {
            if is_patient {
                sql.rows_patiently(session, &named).await
            } else {
                sql.rows(session, &named).await
            }
        };
        let counts_gaps = self.stage != Stage::StatesAgain && self.limits.counts_unjudged;
        // A slice bounds what a count reads, so the count needn't wait for the jobs.
        let counts_ahead = counts_gaps && slice.is_some() && self.may_read_many();
        let ahead =
            if counts_ahead { self.queue.gap_counts(&self.conditions, &states, among) } else { Vec::new() };
        let (rows, counted) = join!(biased; read, Unjudged::read(session, &ahead, &values, is_patient));
        let rows = rows?;
        let mut found = Vec::new();
        for row in &rows {
            let one = Hit::read(row, self.queue.counting(), self.stage != Stage::Slices)?;
            if self.conditions.accept(&one.job.id, one.job.state, &one.error) {
                found.push(one);
            }
        }
        let is_enough = !needs_all || rows.len() < most || (found.len() >= wanted && !self.limits.has_sums);
        if !is_enough {
            return Ok(None);
        }
        if counts_gaps {
            // Where the list is cut anyway, a count would read more rows than the search did.
            let mut whole = states;
            whole.retain(|state| found.iter().filter(|it| it.job.state == Some(*state)).count() < most);
            let mut counted = counted?;
            if !counts_ahead {
                let counts = self.queue.gap_counts(&self.conditions, &whole, among);
                counted = Unjudged::read(session, &counts, &values, is_patient).await?;
            }
            self.unjudged.add(counted, &whole);
        }
        Ok(Some(found))
    }
}

fn is_passing(e: &Error) -> bool {
    let is_in_the_way = matches!(e.trouble(), Trouble::TimedOut | Trouble::Locked)
        || e.sqlstate() == Some(RECOVERY_CONFLICT);
    is_in_the_way && !e.is_session_lost()
}

fn too_many() -> Error {
    Error::Skipped("too many jobs to compare; add a type or a time".to_owned())
}
