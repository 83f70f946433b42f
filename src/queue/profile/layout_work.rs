//! What pgwake's worker reads and writes in a table whose profile names columns, unless it's served like pgwake's own.
//!
//! These are pieces for the statements in `work/sql`, which explain the parameters and the input row `f`.

use super::Profile;
use super::expr::FAILURES;
use super::layout::{AttemptsCount, Role};
use super::layout_actions::LEASE;
use super::layout_sql::{LayoutSql, any, unclear_clock};
use super::library::Library;
use super::shape::{Column, Kind};
use super::update::Update;
use super::writes::Transition;
use crate::model::JobState;
use crate::text::quote_literal;

/// A shorter column can't tell workers or claims apart.
const SHORTEST_NAME: i32 = 12;
const NO_RUNNING_STATE: &str = "the table has no state for running jobs, so only an open transaction could hold one, \
                                and pgwake keeps none open while a job runs";
const NO_RUNNING_WORD: &str = "no word for running jobs is known, and your application would never pick up an invented \
                               one; if it has such a word, give it as running under [states]";

#[derive(Clone, Debug)]
pub(in crate::queue) struct WorkSql {
    /// The profile with its columns and words, which the queue's own has given up for SQL.
    pub profile: Profile,
    pub id: String,
    pub by_id: String,
    /// What differs between two claims of a job. `None` if no column does, so that the row's version has to do.
    pub token: Option<String>,
    /// Whether a running row has the holder $1 or the token $2. `None` without such a column.
    pub is_own: Option<String>,
    pub is_ready: String,
    /// Whether a job will be ready when its time has come.
    pub is_later: String,
    /// The due time with a zone. It's never null.
    pub due: String,
    pub due_order: String,
    /// The order of claims, if the profile gives one.
    pub own_order: Option<String>,
    pub lease_end: Option<LeaseEnd>,
    /// Whether a job became due later than it was created, so that no wake-up announced it.
    pub is_timed: String,
    /// Whether a job whose lease expired must not run again.
    pub is_exhausted: String,
    pub holds_delays: bool,
    pub set_claimed: Vec<String>,
    pub set_renewed: Vec<String>,
    pub set_done: Vec<String>,
    pub set_failed: Vec<String>,
    pub set_deferred: Vec<String>,
    pub set_given_back: Vec<String>,
    pub set_given_up: Vec<String>,
}

#[derive(Clone, Debug)]
pub(in crate::queue) struct LeaseEnd {
    /// With a zone.
    pub time: String,
    /// Whether the job is running, its lease has an end, and nobody has cancelled it.
    pub is_leased: String,
    pub is_over: String,
}

impl<'a> LayoutSql<'a> {
    /// `kept` are the columns of a lease that the application leaves in finished jobs. The error says what's missing.
    pub(in crate::queue) fn work(self, kept: &[Role]) -> Result<WorkSql, String> {
        self.ensure_workable()?;
        let library = self.library();
        let mut due = "now()".to_owned();
        if library.unknown_times.due.is_none() {
            due = format!("coalesce({}, now())", library.to_timestamptz(&library.job.run_at));
        } else {
            // Nobody knows since when a job waits, but a later one still has its time.
            for time in self.due_columns().flat_map(|column| self.time_of(column)) {
                due = format!("greatest({due}, {})", library.to_timestamptz(&time));
            }
        }
        let mut is_timed = "false".to_owned();
        if let Some(created) = &library.job.created_at {
            is_timed = format!("{due} - interval '1 second' > {}", library.to_timestamptz(created));
        }
        let counts_crashes = self.counts_claims() && self.number(Role::Attempts).is_some();
        let mut profile = self.layout.clone().into_profile();
        profile.schema.clone_from(&self.shape.schema);
        profile.table.clone_from(&self.shape.table);
        Ok(WorkSql {
            profile,
            id: library.job.id.clone(),
            by_id: library.job.by_id.clone(),
            token: self.claim_token(),
            is_own: self.is_own(),
            is_ready: self.waits_as(JobState::Ready),
            is_later: self.waits_as(JobState::Scheduled),
            due,
            due_order: self.due_order(&library),
            own_order: self.own_order(&library),
            lease_end: self.end_of_claim(&library),
            is_timed,
            is_exhausted: if counts_crashes { self.is_last_attempt() } else { "false".to_owned() },
            holds_delays: self.delay_column().is_some(),

            set_claimed: self.claiming().items(),
            set_renewed: self.renewal().items(),
            set_done: self.finishing(kept).items(),
            set_failed: self.set_failed(kept),
            set_deferred: self.set_deferred(),
            set_given_back: self.giving_back(Update::at(self, Transition::Release)).items(),
            set_given_up: self.giving_up(kept, "'lease expired on the last attempt'::text").items(),
        })
    }

    /// Whether no row can say that its job runs, whatever the profile says.
    pub(in crate::queue) fn lacks_running_state(self) -> bool {
        let Some(status) = self.column(Role::Status) else {
            return self.rules().iter().all(|rule| rule.state != JobState::Running);
        };
        let is_closed =
            !status.labels.is_empty() && status.labels.iter().all(|w| self.layout.state_of(w).is_some());
        self.layout.words(JobState::Running).is_empty() && (is_closed || status.kind == Kind::Bool)
    }

    pub(in crate::queue) fn ensure_workable(self) -> Result<(), String> {
        if self.lacks_running_state() {
            return Err(NO_RUNNING_STATE.to_owned());
        }
        if !self.layout.has(Role::Status) {
            return Err(
                "its profile has no state column with words for ready, running, done and failed".to_owned()
            );
        }
        if self.layout.strict && self.layout.words(JobState::Running).is_empty() {
            return Err(NO_RUNNING_WORD.to_owned());
        }
        if let Some(mistake) = self.write_mistakes().into_iter().next() {
            return Err(mistake);
        }
        let mut wordless = Vec::new();
        for state in [JobState::Ready, JobState::Running, JobState::Done, JobState::Failed] {
            if self.layout.words(state).is_empty() {
                wordless.push(state.word());
            }
        }
        if !wordless.is_empty() {
            return Err(format!(
                "its profile has no word for {} jobs under [states]",
                wordless.join(" or ")
            ));
        }
        let mut others = [JobState::Running, JobState::Done, JobState::Failed].into_iter();
        if let Some(state) =
            others.find(|s| self.layout.words(JobState::Ready).contains(&self.layout.words(*s)[0]))
        {
            return Err(format!("its profile has the same word for ready and {} jobs", state.word()));
        }
        if !self.layout.has(Role::Id) && self.shape.key.is_empty() {
            return Err("the table has no key; name a unique column as columns.id".to_owned());
        }
        if self.layout.unknown.contains_key(&JobState::Ready) {
            return Err("its profile lists ready jobs under [unknown]".to_owned());
        }
        for column in self.due_columns().chain(self.column(Role::LockedUntil)) {
            if self.now_in(column).is_none() {
                return Err(unclear_clock(column));
            }
        }
        Ok(())
    }

    /// The rows with a word for ready that count as ready, or as scheduled.
    fn waits_as(self, state: JobState) -> String {
        let waiting = self.rules().into_iter().filter(|rule| rule.state == JobState::Ready);
        let by_time = waiting.flat_map(|rule| self.split_by_time(&rule));
        any(by_time.filter(|rule| rule.state == state).map(|rule| rule.condition))
    }

    /// By a bare column where possible, so that the application's index fits.
    fn due_order(self, library: &Library) -> String {
        let id = &library.job.id;
        match self.column(Role::RunAt).or(self.column(Role::CreatedAt)) {
            None => id.clone(),
            Some(time) if time.not_null || time.default.is_some() => format!("{}, {id}", time.sql()),
            Some(time) if time.kind.is_time() && library.unknown_times.due.is_none() => {
                format!("{}, {id}", library.job.run_at)
            }
            Some(time) => format!("{} nulls first, {id}", time.sql()),
        }
    }

    fn own_order(self, library: &Library) -> Option<String> {
        let mut keys = Vec::new();
        for key in self.layout.sort_keys() {
            let column = self.shape.column(key.column)?;
            let direction = match (key.is_descending, column.not_null) {
                (false, _) => "",
                (true, true) => " desc",
                (true, false) => " desc nulls last",
            };
            keys.push(column.sql() + direction);
        }
        (!keys.is_empty()).then(|| format!("{}, {}", keys.join(", "), self.due_order(library)))
    }

    fn end_of_claim(self, library: &Library) -> Option<LeaseEnd> {
        let until = self.column(Role::LockedUntil)?;
        let mut is_leased = format!("{} and {}", self.is_in(JobState::Running), until.marks(true));
        for mark in self.cancel_marks() {
            is_leased += &format!(" and {}", mark.marks(false));
        }
        Some(LeaseEnd {
            time: library.to_timestamptz(&library.lease.until),
            is_leased,
            is_over: format!("{} < {}", until.sql(), self.now_in(until)?),
        })
    }

    /// Attempts alone don't identify a claim, because the application's workers may not count theirs.
    fn claim_token(self) -> Option<String> {
        let mut is_unique = self.is_own().is_some();
        let mut parts = Vec::new();
        for role in [Role::LeaseToken, Role::LockedBy, Role::Attempts, Role::LockedAt, Role::StartedAt] {
            let Some(column) = self.column(role) else { continue };
            // A column that's also the heartbeat changes while the job runs.
            let is_shared = self.layout.roles().any(|(other, name)| other != role && name == column.name);
            if is_shared || self.layout.written(Transition::Claim, &column.name).is_some() {
                continue;
            }
            if column.kind.is_time() {
                parts.push(format!("date_part('epoch', {})", column.sql()));
                let has_milliseconds = !(0..3).contains(&column.precision) && column.base_type != "date";
                is_unique |= has_milliseconds && self.now_in(column).is_some();
            } else {
                parts.push(column.sql());
            }
        }
        (is_unique && !parts.is_empty()).then(|| format!("concat_ws('#', {})", parts.join(", ")))
    }

    fn is_own(self) -> Option<String> {
        for (role, text) in [(Role::LeaseToken, "$2"), (Role::LockedBy, "$1")] {
            if let Some(column) = self.column(role)
                && self.layout.written(Transition::Claim, &column.name).is_none()
                && column.max_length().is_none_or(|length| length >= SHORTEST_NAME)
                && let Some(name) = name_in(column, text)
            {
                return Some(format!("{} = {name}", column.sql()));
            }
        }
        None
    }

    /// For a job that has no limit of its own.
    pub(in crate::queue) fn attempt_limit(self) -> u32 {
        self.layout.attempt_limit.unwrap_or(FAILURES)
    }

    pub(in crate::queue) fn counts_claims(self) -> bool {
        self.layout.attempts_count != Some(AttemptsCount::Failures)
    }

    /// Without a count, a job that always fails would run for ever. So it gets one attempt.
    fn is_last_attempt(self) -> String {
        let Some(made) = self.number(Role::Attempts) else { return "true".to_owned() };
        let most = self.number(Role::MaxAttempts).map_or_else(|| "null".to_owned(), Column::sql);
        let uncounted = u8::from(!self.counts_claims());
        format!(
            "coalesce({}, 0)::numeric + {uncounted} >= coalesce({most}, {})",
            made.sql(),
            self.attempt_limit()
        )
    }

    pub(in crate::queue) fn claiming(self) -> Update<'a> {
        let mut update = Update::at(self, Transition::Claim);
        update.renew();
        update.enter(JobState::Running);
        update.mark(Role::LockedAt);
        update.mark(Role::StartedAt);
        for (role, text) in [(Role::LockedBy, "$2"), (Role::LeaseToken, "$5")] {
            if let Some(column) = self.column(role)
                && let Some(name) = name_in(column, text)
            {
                update.set(column, name);
            }
        }
        if self.counts_claims() {
            update.add(Role::Attempts, "1");
        }
        update.add(Role::Expiries, "d.expired::int");
        update
    }

    pub(in crate::queue) fn finishing(self, kept: &[Role]) -> Update<'a> {
        let mut update = Update::at(self, Transition::Done);
        update.enter(JobState::Done);
        update.mark(Role::DoneAt);
        update.mark(Role::FinishedAt);
        update.clear_lease_but(kept);
        update
    }

    pub(in crate::queue) fn backing_off(self) -> Update<'a> {
        let mut retry = Update::at(self, Transition::Release);
        retry.enter(JobState::Ready);
        retry.put_off();
        retry.clear(&LEASE);
        retry.write_error("f.error");
        retry
    }

    fn set_failed(self, kept: &[Role]) -> Vec<String> {
        let mut update =
            Update::either(&self.is_last_attempt(), &self.giving_up(kept, "f.error"), &self.backing_off());
        if !self.counts_claims() {
            update.add(Role::Attempts, "1");
        }
        update.items()
    }

    fn set_deferred(self) -> Vec<String> {
        let mut later = Update::at(self, Transition::Release);
        later.put_off();
        // Without a delay, the job keeps its place in the due order.
        let at_once = self.giving_back(Update::at(self, Transition::Release));
        let mut update = Update::either("f.delay > 0", &self.giving_back(later), &at_once);
        update.write_error("f.error");
        update.items()
    }

    fn delay_column(self) -> Option<&'a Column> {
        self.due_columns().filter(|column| column.base_type != "date").min_by_key(|column| column.not_null)
    }

    fn renewal(self) -> Update<'a> {
        let mut update = Update::of(self);
        update.renew();
        update
    }

    /// The attempt doesn't count. If it was the last, the application's workers might never take the job.
    fn giving_back(self, mut update: Update<'a>) -> Update<'a> {
        update.enter(JobState::Ready);
        update.clear(&LEASE);
        update.clear(&[Role::StartedAt]);
        if self.counts_claims() {
            update.add(Role::Attempts, "-1");
        }
        update
    }

    pub(in crate::queue) fn giving_up(self, kept: &[Role], error: &str) -> Update<'a> {
        let mut update = Update::at(self, Transition::Failed);
        update.enter(JobState::Failed);
        update.mark(Role::FailedAt);
        update.mark(Role::FinishedAt);
        update.clear_lease_but(kept);
        update.write_error(error);
        update
    }
}

impl Update<'_> {
    fn renew(&mut self) {
        for column in self.table.columns(Role::LockedUntil).chain(self.table.further_lease_ends()) {
            self.set_ahead(Some(column), "$3");
        }
        self.mark(Role::HeartbeatAt);
    }

    fn clear_lease_but(&mut self, kept: &[Role]) {
        for role in LEASE.into_iter().filter(|role| !kept.contains(role)) {
            self.clear(&[role]);
        }
    }

    fn enter(&mut self, state: JobState) {
        if let (Some(status), Some(word)) =
            (self.table.column(Role::Status), self.table.layout.words(state).first())
        {
            // Without the cast, a CASE would make a text of it.
            self.set(status, format!("{}::{}", quote_literal(word), status.type_name));
        }
        self.mark(Role::UpdatedAt);
    }

    fn add(&mut self, role: Role, amount: &str) {
        if let Some(count) = self.table.number(role) {
            self.set(count, format!("coalesce({}, 0) + {amount}", count.sql()));
        }
    }

    fn put_off(&mut self) {
        self.set_ahead(self.table.delay_column(), "f.delay");
    }

    /// A list of errors stays a list. A column for an error code isn't written.
    fn write_error(&mut self, text: &str) {
        let Some(column) = self.table.column(Role::LastError) else { return };
        let old = column.sql();
        let value = match (column.base_type.as_str(), column.max_length()) {
            (json @ ("json" | "jsonb"), _) => {
                let new = format!("jsonb_build_object('message', {text})");
                format!(
                    "(case {json}_typeof({old}) when 'array' then {old}::jsonb || {new} else {new} end)::{json}"
                )
            }
            ("_text", _) => format!("array_append({old}, {text})"),
            _ if !column.takes_any_word() => return,
            (_, Some(length)) => format!("left({text}, {length})"),
            (_, None) => text.to_owned(),
        };
        self.set(column, value);
    }
}

/// A worker's name or a token, as this column can hold it. The end of a name is its random part.
fn name_in(column: &Column, text: &str) -> Option<String> {
    match column.max_length() {
        _ if column.kind == Kind::Uuid => {
            Some(format!("left(encode(sha256(textsend({text})), 'hex'), 32)::uuid"))
        }
        _ if !column.takes_any_word() => None,
        Some(length) => Some(format!("right({text}, {length})")),
        None => Some(text.to_owned()),
    }
}
