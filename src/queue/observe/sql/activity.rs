//! Collects the statements about a queue's activity, and builds those about jobs that can't start.

use std::sync::Arc;

use super::ends::{HASH, HistorySource, NUMBER};
use super::other_states::OtherStatesSource;
use crate::model::JobState;
use crate::queue::plans::MissingFigures;
use crate::queue::profile::{BlockedSql, RowSource};
use crate::queue::sql::{ID, LibraryBuilder, NAME};
use crate::queue::statement::parameters::{LIMIT, MOST_RESULTS, WANTED_ID, WANTED_IDS};
use crate::queue::statement::{Statement, fill};

#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct ActivityStatements {
    pub history: Vec<Arc<HistorySource>>,
    /// Alternatives, the best first.
    pub held_back: Vec<HeldBackSource>,
    /// Alternatives, the best first.
    pub other_states: Vec<OtherStatesSource>,
    pub first_jobs: Option<Statement>,
    pub followed_jobs: Option<Statement>,
    pub repeats: Option<Statement>,
    pub overdue: Option<Statement>,
    pub became_due: Option<Statement>,
    pub additions: Option<Statement>,
    pub own_priority: Option<Statement>,
    pub awaits_poll: Option<Statement>,
    pub workers: Option<Statement>,
    pub open_jobs: Option<Statement>,
    pub id_gaps: Option<Statement>,
    pub recurring: Option<Statement>,
}

#[derive(Clone, Debug)]
pub(in crate::queue) struct HeldBackSource {
    pub of_queue: Statement,
    pub of_job: Statement,
}

impl ActivityStatements {
    pub(in crate::queue) fn named(&self) -> Vec<(String, &Statement)> {
        let history = self.history.iter().map(|source| ("ends", &source.statement));
        let held_back = self.held_back.iter().map(|source| ("held_back", &source.of_queue));
        let other_states = self.other_states.iter().map(|source| ("other_states", &source.statement));
        let numbered = history.zip(1..).chain(held_back.zip(1..)).chain(other_states.zip(1..));
        let mut all: Vec<_> = numbered.map(|((name, sql), n)| (format!("{name}_{n}"), sql)).collect();
        let others = [
            ("first_jobs", &self.first_jobs),
            ("followed_jobs", &self.followed_jobs),
            ("repeats", &self.repeats),
            ("overdue", &self.overdue),
            ("became_due", &self.became_due),
            ("additions", &self.additions),
            ("own_priority", &self.own_priority),
            ("awaits_poll", &self.awaits_poll),
            ("library_workers", &self.workers),
            ("recurring", &self.recurring),
        ];
        for (name, sql) in others {
            all.extend(sql.as_ref().map(|sql| (name.to_owned(), sql)));
        }
        all
    }
}

impl LibraryBuilder<'_> {
    /// `lists` builds the statements that read only the first jobs of a state.
    pub(super) fn activity(&self, lists: &Self, missing: &MissingFigures) -> ActivityStatements {
        let mut blocked: Vec<Option<&BlockedSql>> = self.l.blocked.iter().map(Some).collect();
        if self.l.job.unclaimable.is_some() {
            blocked.push(None);
        }
        ActivityStatements {
            history: lists.history_sources(missing).into_iter().map(Arc::new).collect(),
            held_back: blocked.into_iter().flat_map(|blocked| lists.held_back(blocked, missing)).collect(),
            other_states: if self.l.shows_other_states() { self.other_states() } else { Vec::new() },
            first_jobs: lists.first_in_line(missing),
            followed_jobs: Some(self.followed_jobs(&WANTED_IDS.to_string())),
            repeats: lists.repeats(missing),
            overdue: self.overdue(),
            became_due: self.became_due(missing),
            additions: self.additions(missing),
            own_priority: lists.own_priority(missing),
            awaits_poll: lists.awaits_poll(missing),
            workers: self.workers(),
            open_jobs: lists.open_jobs(missing),
            recurring: self.recurring(),
            id_gaps: self.id_gaps(),
        }
    }

    /// Seconds from a time of the table until now. An infinite time is no error.
    pub(in crate::queue::observe) fn ago(&self, time: &str) -> String {
        format!("date_part('epoch', now()) - date_part('epoch', {})", self.l.to_timestamptz(time))
    }

    /// For each source of these states, a FROM item `t` with its first `LIMIT` jobs.
    pub(in crate::queue::observe) fn first_rows(
        &self,
        states: &[JobState],
        missing: &MissingFigures,
    ) -> Vec<String> {
        self.first_rows_up_to(&LIMIT.to_string(), states, missing)
    }

    pub(super) fn first_rows_up_to(
        &self,
        limit: &str,
        states: &[JobState],
        missing: &MissingFigures,
    ) -> Vec<String> {
        let states = states.iter().filter(|state| !missing.lacks_state(**state));
        let sources = states.flat_map(|state| self.l.sources(*state).iter().map(move |of| (*state, of)));
        let first = |(state, source)| {
            format!(
                "(select {} from {}{} limit {limit}) t",
                self.row_columns(),
                self.rows(source),
                self.cheap_order(source, state, missing)
            )
        };
        sources.map(first).collect()
    }

    /// A library's own index gives the order of its claims, and sorting by due time would read all ready jobs.
    pub(super) fn cheap_order(
        &self,
        source: &RowSource,
        state: JobState,
        missing: &MissingFigures,
    ) -> String {
        let has_index = state == JobState::Scheduled
            || matches!(state, JobState::Ready | JobState::Running) && !self.is_watched_through_sql();
        if has_index { self.order_by(source, state, missing) } else { String::new() }
    }

    /// In a large table, the first in line may be too costly to find for each key.
    fn held_back(&self, blocked: Option<&BlockedSql>, missing: &MissingFigures) -> Vec<HeldBackSource> {
        let key = blocked.map_or("null::text", |blocked| &blocked.key);
        let unclaimable = format!("({})::text", self.l.job.unclaimable.as_deref().unwrap_or("null"));
        let select = |state: JobState| {
            let is_ready = state == JobState::Ready;
            let why = if is_ready { &unclaimable } else { "null::text" };
            let rows = |source: &RowSource| {
                let (id, due, rows) = (self.id(), self.ago(&self.waits_since(source)), self.rows(source));
                format!("(select {id}, {key}, {why}, {due}, {is_ready}\n   from {rows} limit {LIMIT})")
            };
            let is_read = !missing.lacks_state(state) && (is_ready || blocked.is_some());
            self.l.sources(state).iter().filter(|_| is_read).map(rows).collect::<Vec<_>>()
        };
        let sources = [select(JobState::Ready), select(JobState::Blocked)].concat();
        if sources.is_empty() {
            return Vec::new();
        }
        let is_free = blocked.and_then(|blocked| blocked.is_free.as_deref()).unwrap_or("false");
        let obstacle = format!(
            "{what} as what, {job} as job, {worker} as worker,\n       \
             h.held_s, coalesce(h.is_stuck, false) as is_stuck, ({is_free}) is true as is_free, h.is_waiting, h.due_in_s",
            what = self.types.excerpt("h.what", NAME),
            job = self.types.excerpt("h.job", ID),
            worker = self.types.excerpt("h.worker", NAME)
        );
        let first_in_line = blocked.and_then(|blocked| blocked.first_in_line.as_deref());
        let mut alternatives = vec![self.obstacle_of_key(blocked, first_in_line)];
        if first_in_line.is_some() {
            alternatives.push(self.obstacle_of_key(blocked, None));
        }
        let of_job = fill!(
            "activity/hindrance.sql",
            shown_why = self.types.excerpt("k.why", NAME),
            obstacle,
            key,
            unclaimable,
            table = self.p.relation(),
            has_id = self.by_id(WANTED_ID),
            obstacle_of_key = alternatives[0]
        );
        let mut all = Vec::new();
        for obstacle_of_key in alternatives {
            let of_queue = fill!(
                "activity/held_back.sql",
                sources = sources.join("\n  union all\n  "),
                example = self.types.excerpt("k.example", ID),
                unclaimable = self.types.excerpt("k.unclaimable", NAME),
                obstacle,
                obstacle_of_key
            );
            all.push(HeldBackSource {
                of_queue: Statement::numbered(&[LIMIT, MOST_RESULTS], &of_queue),
                of_job: Statement::new(&of_job),
            });
        }
        all
    }

    /// The one definition of "blocked", for the verdict and for a single job.
    fn obstacle_of_key(&self, blocked: Option<&BlockedSql>, first_in_line: Option<&str>) -> String {
        let holder = match blocked {
            Some(blocked) => blocked.holder.clone(),
            None => {
                format!("select null::text, null::text, null::text, {}, false where false", self.l.now())
            }
        };
        let first_in_line = first_in_line.map_or_else(String::new, |select| {
            let select = fill!(
                "activity/first_in_line.sql",
                waited_s = self.ago(&self.l.job.run_at),
                table = self.p.relation(),
                is_first = self.by_id("f.job::text"),
                select
            );
            format!("\n  {select}")
        });
        fill!("activity/obstacle.sql", held_s = self.ago("h.since"), holder, first_in_line)
    }

    /// The id and due time of the first `LIMIT` ready and running jobs of each source.
    fn open_jobs(&self, missing: &MissingFigures) -> Option<Statement> {
        let mut selects = Vec::new();
        for state in [JobState::Ready, JobState::Running].into_iter().filter(|it| !missing.lacks_state(*it))
        {
            for source in self.l.sources(state) {
                selects.push(format!(
                    "(select {}, {}, {} from {}{} limit {LIMIT})",
                    self.id(),
                    self.ago(&self.waits_since(source)),
                    state == JobState::Ready,
                    self.rows(source),
                    self.cheap_order(source, state, missing)
                ));
            }
        }
        if selects.is_empty() {
            return None;
        }
        let jobs = selects.join("\n  union all\n  ");
        Some(Statement::new(&format!(
            "select coalesce({NUMBER}, {HASH}) as number, due, is_ready from (\n  \
             {jobs}\n\
             ) o(job, due, is_ready)"
        )))
    }
}
