//! Statements about jobs that can't start or keep coming back, and about a library's workers.

use std::sync::Arc;

use super::ends::{HASH, HistorySource, NUMBER};
use super::other_states::OtherStatesSource;
use crate::model::{Attempts, JobState, Repeater};
use crate::queue::plans::{MissingFigures, Part};
use crate::queue::profile::{BlockedSql, RowSource};
use crate::queue::sql::{ID, LibraryBuilder, NAME};

const HELD_BACK: &str = include_str!("activity/held_back.sql");
const NO_HOLDER: &str = "select null::text, null::text, null::text, {now}, false where false";

/// Seconds that a mover has before a job counts as overdue.
const MOVED_WITHIN: u32 = 5;
/// A job that waits this many seconds between two attempts backs off, and is in no tight loop.
const BACKOFF_S: u32 = 30;

/// An empty statement is unavailable.
#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct ActivityStatements {
    pub history: Vec<Arc<HistorySource>>,
    /// Alternatives, the best first.
    pub held_back: Vec<HeldBackSource>,
    /// Alternatives, the best first.
    pub other_states: Vec<OtherStatesSource>,
    pub first_jobs: String,
    pub followed_jobs: String,
    pub repeats: String,
    pub overdue: String,
    pub became_due: String,
    pub awaits_poll: String,
    pub workers: String,
    pub open_jobs: String,
    pub id_gaps: String,
    pub recurring: String,
}

#[derive(Clone, Debug)]
pub(in crate::queue) struct HeldBackSource {
    pub of_queue: String,
    /// $1 the job's id.
    pub of_job: String,
}

impl ActivityStatements {
    pub(in crate::queue) fn named(&self) -> Vec<(String, &str)> {
        let history = self.history.iter().map(|source| ("ends", &source.statement));
        let held_back = self.held_back.iter().map(|source| ("held_back", &source.of_queue));
        let other_states = self.other_states.iter().map(|source| ("other_states", &source.statement));
        let numbered = history.zip(1..).chain(held_back.zip(1..)).chain(other_states.zip(1..));
        let mut all: Vec<_> =
            numbered.map(|((name, sql), n)| (format!("{name}_{n}"), sql.as_str())).collect();
        let others = [
            ("first_jobs", &self.first_jobs),
            ("followed_jobs", &self.followed_jobs),
            ("repeats", &self.repeats),
            ("overdue", &self.overdue),
            ("became_due", &self.became_due),
            ("awaits_poll", &self.awaits_poll),
            ("library_workers", &self.workers),
            ("recurring", &self.recurring),
        ];
        all.extend(others.map(|(name, sql)| (name.to_owned(), sql.as_str())));
        all.retain(|(_, sql)| !sql.is_empty());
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
            held_back: blocked
                .into_iter()
                .filter_map(|blocked| lists.held_back(blocked, missing))
                .collect(),
            other_states: if self.l.shows_other_states() { self.other_states() } else { Vec::new() },
            first_jobs: self.first_in_line(missing),
            followed_jobs: self.followed_jobs(),
            repeats: lists.repeats(missing),
            overdue: self.overdue(),
            became_due: self.became_due(missing),
            awaits_poll: lists.awaits_poll(missing),
            workers: self.workers(),
            open_jobs: lists.open_jobs(missing),
            recurring: self.recurring(),
            id_gaps: self.id_gaps().unwrap_or_default(),
        }
    }

    /// Seconds from a time of the table until now. An infinite time is no error.
    pub(in crate::queue::observe) fn ago(&self, time: &str) -> String {
        format!("date_part('epoch', now()) - date_part('epoch', {})", self.l.to_timestamptz(time))
    }

    /// For each source of these states, a FROM item `t` with its first $1 jobs.
    pub(super) fn first_rows(&self, states: &[JobState], missing: &MissingFigures) -> Vec<String> {
        self.first_rows_up_to("$1", states, missing)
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
            || matches!(state, JobState::Ready | JobState::Running) && self.p.library.is_none();
        if has_index { self.order_by(source, state, missing) } else { String::new() }
    }

    fn held_back(&self, blocked: Option<&BlockedSql>, missing: &MissingFigures) -> Option<HeldBackSource> {
        let key = blocked.map_or("null::text", |blocked| &blocked.key);
        let holder =
            blocked.map_or_else(|| NO_HOLDER.replace("{now}", &self.l.now()), |b| b.holder.clone());
        let unclaimable = format!("({})::text", self.l.job.unclaimable.as_deref().unwrap_or("null"));
        let select = |state: JobState| {
            let is_ready = state == JobState::Ready;
            let why = if is_ready { &unclaimable } else { "null::text" };
            let rows = |source: &RowSource| {
                let (id, due, rows) = (self.id(), self.ago(&self.waits_since(source)), self.rows(source));
                format!("(select {id}, {key}, {why}, {due}, {is_ready}\n   from {rows} limit $1)")
            };
            let is_read = !missing.lacks_state(state) && (is_ready || blocked.is_some());
            self.l.sources(state).iter().filter(|_| is_read).map(rows).collect::<Vec<_>>()
        };
        let sources = [select(JobState::Ready), select(JobState::Blocked)].concat();
        sources.first()?;
        let is_free = blocked.and_then(|blocked| blocked.is_free.as_deref()).unwrap_or("false");
        let obstacle = format!(
            "{}, {}, {}, {}, coalesce(h.is_stuck, false), ({is_free}) is true as is_free",
            self.types.excerpt("h.what::text", NAME),
            self.types.excerpt("h.job::text", ID),
            self.types.excerpt("h.worker::text", NAME),
            self.ago("h.since"),
        );
        let (start, end) = HELD_BACK.trim_end().split_once("{holder}")?;
        let start = start
            .replace("{example}", &self.types.excerpt("k.example", ID))
            .replace("{unclaimable}", &self.types.excerpt("k.unclaimable", NAME))
            .replace("{obstacle}", &obstacle)
            .replace("{sources}", &sources.join("\n  union all\n  "));
        let first_in_line = blocked
            .and_then(|blocked| blocked.first_in_line.as_deref())
            .unwrap_or("select null, null where false");
        let of_job = format!(
            "select {why}, {obstacle}, {awaited} as awaited, {first} as first_in_line\n\
             from (select {key} as key, {unclaimable} as why from {relation} t where {by_id} limit 1) k\n\
             left join lateral (\n  select * from ({holder}) h where k.key is not null limit 1\n\
             ) h(what, job, worker, since, is_stuck) on true\n\
             left join lateral (select * from ({first_in_line}) f where k.key is not null limit 1) f(what, job) on true",
            awaited = self.types.excerpt("f.what::text", NAME),
            first = self.types.excerpt("f.job::text", ID),
            why = self.types.excerpt("k.why", NAME),
            relation = self.p.relation(),
            by_id = self.by_id("$1"),
        );
        Some(HeldBackSource { of_queue: format!("{start}{holder}{end}"), of_job })
    }

    /// $1 limit of rows from each source, $2 limit of jobs.
    fn repeats(&self, missing: &MissingFigures) -> String {
        let job = &self.l.job;
        let Some(attempts) = job.attempts.as_ref().map(|attempts| Self::whole(Some(attempts))) else {
            return String::new();
        };
        let error = job.error.as_deref().unwrap_or("null");
        // A job that was only put off has attempts, too, but no error.
        let has_error =
            if job.error.is_some() { format!(" and ({error}) is not null") } else { String::new() };
        let age = job.created_at.as_ref().map_or_else(|| "0".to_owned(), |at| self.ago(at));
        let shows_failures =
            job.error.is_some() || self.l.history.iter().any(|history| history.has_retries);
        let backs_off = format!(
            "{shows_failures} and ({age} > {attempts} * {BACKOFF_S} or {} < -{BACKOFF_S})",
            self.ago(&job.run_at)
        );
        let select = |state: JobState| {
            let lost =
                job.lost_runs.as_ref().filter(|_| state == JobState::Running).or(job.expiries.as_ref());
            let (id, kind, lost) = (self.id(), self.kind(), Self::whole(lost));
            // A job that is put off may also keep an older error.
            let has_failed = job.has_failed.as_ref().filter(|_| state != JobState::Running);
            let has_error = has_failed.map_or_else(|| has_error.clone(), |sql| format!(" and ({sql})"));
            let previous = match &job.previous_holder {
                Some(sql) if state == JobState::Running => sql,
                _ => "null",
            };
            let of = |rows: String| {
                format!(
                    "(select {id}, {kind}, {attempts}, {lost}, ({error})::text,\n          {backs_off}, \
                     nullif({age}, 0)::float8, ({previous})::text\n   \
                     from {rows} where {attempts} >= {}{has_error} or {lost} >= {})",
                    Repeater::ATTEMPTS,
                    Repeater::LOST_RUNS,
                )
            };
            self.first_rows(&[state], missing).into_iter().map(of).collect::<Vec<_>>()
        };
        let sources = [JobState::Running, JobState::Ready, JobState::Scheduled].map(select).concat();
        if sources.is_empty() {
            return String::new();
        }
        format!(
            "select {}, {}, r.attempts, r.lost, {}, count(*) over (), \
             r.backs_off is true and r.lost >= {lost_runs} is not true as backs_off,\n  \
             r.age_s, {} as previous_holder\n\
             from (\n  {}\n) r(id, kind, attempts, lost, error, backs_off, age_s, previous_holder)\n\
             order by r.lost >= {lost_runs} is true desc, r.backs_off is true, r.attempts desc, length(r.id), r.id\nlimit $2",
            self.types.excerpt("r.id", ID),
            self.types.excerpt("r.kind", NAME),
            self.types.error_excerpt("r.error"),
            self.types.excerpt("r.previous_holder", NAME),
            sources.join("\n  union all\n  "),
            lost_runs = Repeater::LOST_RUNS,
        )
    }

    /// The id and due time of the first $1 ready and running jobs of each source.
    fn open_jobs(&self, missing: &MissingFigures) -> String {
        let mut selects = Vec::new();
        for state in [JobState::Ready, JobState::Running].into_iter().filter(|it| !missing.lacks_state(*it))
        {
            for source in self.l.sources(state) {
                selects.push(format!(
                    "(select {}, {}, {} from {}{} limit $1)",
                    self.id(),
                    self.ago(&self.waits_since(source)),
                    state == JobState::Ready,
                    self.rows(source),
                    self.cheap_order(source, state, missing)
                ));
            }
        }
        if selects.is_empty() {
            return String::new();
        }
        let jobs = selects.join("\n  union all\n  ");
        format!(
            "select coalesce({NUMBER}, {HASH}) as number, due, is_ready from (\n  {jobs}\n) o(job, due, is_ready)"
        )
    }

    /// $1 limit of rows from each source.
    fn overdue(&self) -> String {
        let Some(mover) = &self.l.mover else { return String::new() };
        let sources = if mover.rows.is_empty() { self.l.sources(JobState::Scheduled) } else { &mover.rows };
        let select = |source: &RowSource| {
            let (due, rows, now) = (self.due(source), self.rows(source), self.l.now());
            format!(
                "(select {} from {rows}\n   \
                 and {due} < {now} - interval '{MOVED_WITHIN} seconds' and isfinite({due}) order by {due} limit $1)",
                self.ago(&due)
            )
        };
        let sources: Vec<String> = sources.iter().map(select).collect();
        if sources.is_empty() {
            return String::new();
        }
        format!("select count(*), max(o.ago) from (\n  {}\n) o(ago)", sources.join("\n  union all\n  "))
    }

    /// Counts the ready jobs that became due within the span of a rate. $1 limit.
    fn became_due(&self, missing: &MissingFigures) -> String {
        // With an order of its own, a source has no index on its due time.
        let has_own_order = self.l.sources(JobState::Ready).iter().any(|source| source.order.is_some());
        if missing.has(Part::Oldest) || missing.has(Part::Ready) || has_own_order {
            return String::new();
        }
        let (now, span) = (self.l.now(), Attempts::RATE_SPAN_S);
        let counts = self.select_each(JobState::Ready, " + ", |source| {
            let (rows, due) = (self.rows(source), self.due(source));
            format!(
                "(select count(*) from (select from {rows} and {due} > {now} - interval '{span} seconds' limit $1) new)"
            )
        });
        if counts.is_empty() { counts } else { format!("select {counts}") }
    }

    /// Whether the first $1 ready jobs of each source all wait for a poll.
    fn awaits_poll(&self, missing: &MissingFigures) -> String {
        let Some(is_polled) = self.l.poll.as_ref().and_then(|poll| poll.only_for.as_ref()) else {
            return String::new();
        };
        let mut tests = Vec::new();
        for rows in self.first_rows(&[JobState::Ready], missing) {
            tests.push(format!("not exists (select from {rows} where ({is_polled}) is not true)"));
        }
        if tests.is_empty() { String::new() } else { format!("select {}", tests.join("\n   and ")) }
    }

    /// $1 limit. Those that were seen last come first. One with hundreds of queues counts as serving all.
    fn workers(&self) -> String {
        let Some(workers) = &self.l.workers else { return String::new() };
        format!(
            "select {name}, {host}, w.pid::int8, {started}, {seen}, w.dead_after::float8,\n       \
             case when cardinality(w.queues::text[]) <= 200 then w.queues::text[] end, {role}\n\
             from ({select}) w(name, host, pid, started, seen, dead_after, queues, role)\n\
             where {is_shown}\norder by w.seen desc\nlimit $1",
            name = self.types.excerpt("w.name::text", NAME),
            host = self.types.excerpt("w.host::text", NAME),
            role = self.types.excerpt("w.role::text", NAME),
            started = self.finite(Some(&"w.started".to_owned())),
            seen = self.l.to_timestamptz("w.seen"),
            is_shown = Self::is_shown("w.seen"),
            select = workers.select,
        )
    }
}
