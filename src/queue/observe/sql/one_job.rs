//! The statements for the page of one job.

use crate::model::JobState;
use crate::queue::observe::jobs::inspect::PAYLOAD;
use crate::queue::plans::MissingFigures;
use crate::queue::sql::{ID, LibraryBuilder, NAME};
use crate::queue::statement::parameters::{DUE_BEFORE, JOB_TYPE, LIMIT, WANTED_ID};
use crate::queue::statement::{Statement, fill};

impl LibraryBuilder<'_> {
    /// Runs a SELECT for each of the `WANTED_IDS`. `of_one` gets SQL for the id.
    pub(in crate::queue) fn for_each_id(&self, of_one: impl Fn(&Self, &str) -> String) -> Statement {
        Statement::new(&fill!("one_job/each_id.sql", of_one = of_one(self, "wanted.pgwake_id")))
    }

    /// Selects one job in full. `id` is SQL for a text. States whose rows are in another table are checked first.
    pub(in crate::queue) fn job_with_id(&self, id: &str, payload: bool) -> String {
        let columns = self.all_columns(payload);
        let select = |from: &str, state: &str, condition: &str| {
            format!(
                "(select {columns} from {from}, lateral (select {state}) one(pgwake_state) where {condition} limit 1)"
            )
        };
        let (mut selects, mut cases) = (Vec::new(), String::new());
        for (state, source) in
            JobState::ALL.iter().flat_map(|s| self.l.sources(*s).iter().map(move |r| (s, r)))
        {
            let (word, is) = (state.word(), self.is(source));
            match &source.from {
                Some(from) => {
                    let condition = format!("{} and {is}", self.by_id_in(source, id));
                    selects.push(select(from, &format!("'{word}'::text"), &condition));
                }
                None => cases.push_str(&format!(" when {is} then '{word}'")),
            }
        }
        let state = if cases.is_empty() { "null::text".to_owned() } else { format!("case{cases} end") };
        selects.push(select(&format!("{} t", self.p.relation()), &state, &self.by_id(id)));
        first_row(&selects)
    }

    /// The columns of one job in full. `pgwake_state` is its state.
    fn all_columns(&self, payload: bool) -> String {
        let j = &self.l.job;
        let shown = self.shown_payload();
        let stored =
            self.description.payload_bytes.as_deref().or(j.payload.as_deref()).or(shown.as_deref());
        let payload = match stored.zip(shown.as_ref()) {
            Some((stored, shown)) if payload => format!(
                "pg_column_size({stored})::int8 as stored_bytes, octet_length(({shown})::text)::int8 as text_bytes, {} as beginning",
                self.text(Some(shown), PAYLOAD)
            ),
            Some((stored, _)) => {
                format!(
                    "pg_column_size({stored})::int8 as stored_bytes, null::int8 as text_bytes, null::text as beginning"
                )
            }
            None => {
                "null::int8 as stored_bytes, null::int8 as text_bytes, null::text as beginning".to_owned()
            }
        };
        format!(
            "pgwake_state as state, {listed},\n        \
             {status} as status, {key} as key, {created} as created, {finished} as finished,\n        \
             case when pgwake_state = 'running' then {until} end as until,\n        \
             {payload}, {run_at} as run_at, {started} as started,\n        \
             case when pgwake_state = 'blocked' then {waits_for} end as waits_for,\n        \
             {full_error} as full_error, {worker} as worker",
            full_error = self.types.full_error(self.error()),
            worker = self.text(Some(j.worker.as_ref().unwrap_or(&self.l.lease.holder)), NAME),
            waits_for = self.text(j.waits_for.as_ref(), NAME),
            listed = self.listed(
                &self.types.excerpt(&self.kind(), NAME),
                &self.finite(Some(&self.l.job.run_at)),
                &self.types.error_excerpt(self.error())
            ),
            status = self.text(Some(j.status.as_ref().unwrap_or(&"pgwake_state".to_owned())), NAME),
            key = self.text(j.key.as_ref(), NAME),
            created = self.finite(j.created_at.as_ref()),
            finished = self.end_on_page(),
            until = self.finite(Some(&self.l.lease.until)),
            run_at = self.finite(Some(&j.run_at)),
            started = self.finite(self.run_start().as_ref())
        )
    }

    /// The columns of a job in a list.
    pub(super) fn listed(&self, kind: &str, due: &str, error: &str) -> String {
        let j = &self.l.job;
        format!(
            "{id} as id, {kind} as kind, {due} as due, {attempts} as attempts, {max} as most,\n        \
             {holder} as holder, {error} as error, {expiries} as expiries",
            id = self.types.excerpt(&self.id(), ID),
            attempts = Self::whole(self.l.job.attempts.as_ref()),
            max = Self::whole(self.l.job.max_attempts.as_ref()),
            holder = self.text(Some(&self.l.lease.holder), NAME),
            expiries = Self::whole(j.expiries.as_ref())
        )
    }

    /// Finds the id of the first job of `JOB_TYPE`, with or without the queue prefix. Waiting jobs come first.
    pub(super) fn first_of_type(&self, missing: &MissingFigures) -> Option<Statement> {
        let usual = [JobState::Ready, JobState::Scheduled, JobState::Running, JobState::Failed];
        let optional = [JobState::Blocked, JobState::Cancelled].into_iter();
        let is_of_type = format!("{JOB_TYPE} in ({}, {})", self.kind(), self.kind_alone());
        let mut firsts = Vec::new();
        for state in usual.into_iter().chain(optional.filter(|state| !missing.lacks_state(*state))) {
            let of_sources = self.select_each(state, "\nunion all\n", |source| {
                let (id, due, rows) = (self.id(), self.due(source), self.rows(source));
                let order = self.order_by(source, state, missing);
                format!("(select {id} as pgwake_id, {due} as pgwake_due from {rows} and {is_of_type}{order} limit 1)")
            });
            if !of_sources.is_empty() {
                firsts.push(format!(
                    "(select pgwake_id from ({of_sources}) firsts order by pgwake_due limit 1)"
                ));
            }
        }
        if firsts.is_empty() {
            return None;
        }
        Some(Statement::new(&first_row(&firsts)))
    }

    /// Counts the ready jobs with a due time before `DUE_BEFORE`.
    pub(super) fn ahead(&self) -> Statement {
        let earlier = self.select_each(JobState::Ready, "\nunion all\n", |source| {
            let due = self.l.to_timestamptz(&self.due(source));
            format!("(select 1 from {} and {due} < {DUE_BEFORE} limit {LIMIT})", self.rows(source))
        });
        Statement::new(&format!(
            "select count(*) as jobs from (select * from (\n{earlier}\n) a limit {LIMIT}) capped"
        ))
    }

    /// `None` if the profile has no `job_log`.
    pub(super) fn job_log(&self) -> Option<Statement> {
        let log = self.l.job_log.first()?;
        let sql = fill!(
            "one_job/log.sql",
            is_shown = Self::is_shown("a.at::timestamptz"),
            worker = self.types.excerpt("a.worker::text", NAME),
            outcome = self.types.excerpt("a.outcome::text", NAME),
            error = self.types.error_excerpt("a.error"),
            table = self.p.relation(),
            has_id = self.by_id(WANTED_ID),
            select = log.select
        );
        Some(Statement::numbered(&[WANTED_ID, LIMIT], &sql))
    }

    /// The errors of the jobs with the `WANTED_IDS`, in their order.
    pub(in crate::queue::observe) fn full_errors(&self) -> Statement {
        Statement::new(&fill!("one_job/full_errors.sql", job = self.job_with_id("wanted.id", false)))
    }
}

fn first_row(selects: &[String]) -> String {
    format!("select * from (\n{selects}\n) one limit 1", selects = selects.join("\nunion all\n"))
}
