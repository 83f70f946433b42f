//! Runs the statement that counts jobs in groups. Every count of jobs is a sum of these groups.

use std::time::Duration;

use chrono::{DateTime, Utc};
use tokio::join;
use tokio::sync::oneshot;
use tokio_postgres::Row;

use super::question::{Detail, Question, Rows};
use super::read::lease;
use super::subcounts::{EXPIRED, Subcounts};
use crate::model::{Holder, JobState, Lease, TimeSpan};
use crate::postgres::{Error, SendSignal, Session, column, count_column, text_column};
use crate::queue::observe::sql::{GroupsOf, GroupsSql};
use crate::queue::plans::AS_MONITOR;
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{
    FIRST_LEASES, LEASE_MARK, LIMIT, MARK, NAMED_TYPES, OPEN_RANGE, RANGE_PAGES, RANGE_STARTS, ROW_LIMITS,
    THINNING,
};
use crate::queue::{Queue, ReadFrom};
use crate::text::clean;

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Kind {
    /// See [`crate::model::TypeCount`].
    pub key: String,
    pub name: String,
    pub queue: Option<String>,
}

/// What the jobs of a group have in common, as far as that was asked for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Class {
    pub state: JobState,
    /// `None` if types weren't read, and for the jobs of those that the statement has left out.
    pub kind: Option<Kind>,
    /// The named queue of ready jobs whose types were left out, if it's known.
    pub left_out_of: Option<String>,
    pub is_paused: bool,
    pub is_given_up: bool,
    /// Whether their last attempt has failed.
    pub has_failed: bool,
    /// Whether they wait with no attempt left.
    pub is_at_limit: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Group {
    pub class: Class,
    pub jobs: u64,
    pub subcounts: Subcounts,
    /// Seconds since the first job became due. It's negative for scheduled jobs.
    pub waited_s: Option<f64>,
    /// Of failures: it differs if any of their rows has changed, come or gone.
    pub version: i64,
    /// The ranges of pages that have such jobs.
    pub ranges: u64,
    /// Of the errors that were read, and of the payloads if they were weighed.
    pub bytes: u64,
    pub errors: Option<Errors>,
}

/// The errors of a group's jobs, which have one cause.
#[derive(Clone, Debug, Default)]
pub(crate) struct Errors {
    pub cause: String,
    /// The error and the id of the job that failed last.
    pub example: String,
    pub example_id: String,
    pub first: Option<DateTime<Utc>>,
    pub last: Option<DateTime<Utc>>,
    pub spans: Vec<TimeSpan>,
}

/// What a range of pages counts a job as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bucket {
    /// For ready jobs, those that aren't paused.
    Of(JobState),
    Paused,
}

/// The jobs of one bucket in one range of pages.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct PageTally {
    /// The first page of the range.
    pub start: u64,
    pub bucket: Bucket,
    pub jobs: u64,
    /// The first and the last page that has such a job.
    pub first_page: u64,
    pub last_page: u64,
    /// The earliest due time in seconds since 1970. Only waiting jobs have one.
    pub due: Option<f64>,
}

/// The server's time for states that were read together.
#[derive(Clone, Debug)]
pub(crate) struct Timing {
    pub states: Vec<JobState>,
    pub took: Duration,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Groups {
    pub groups: Vec<Group>,
    /// The running jobs once more. Only the table's columns are filled in.
    pub holders: Vec<Holder>,
    /// The jobs that were read by pages once more.
    pub tallies: Vec<PageTally>,
    /// Earliest expiry first. `None` unless they were asked for, and the table has some.
    pub leases: Option<Vec<Lease>>,
    pub timings: Vec<Timing>,
    /// The groups that the server has sent, before those with one cause were merged.
    pub returned: u64,
}

impl Groups {
    pub(crate) fn of(&self, state: JobState) -> impl Iterator<Item = &Group> {
        self.groups.iter().filter(move |group| group.class.state == state)
    }

    pub(crate) fn jobs(&self, state: JobState) -> u64 {
        self.of(state).map(|group| group.jobs).sum()
    }

    /// Whether a state may have more jobs than were read.
    pub(crate) fn is_cut(&self, question: &Question, state: JobState) -> bool {
        let limit = question.of_state(state).and_then(|wanted| wanted.limit());
        limit.is_some_and(|limit| self.jobs(state) > limit)
    }

    pub(crate) fn took(&self) -> Duration {
        self.timings.iter().map(|timing| timing.took).sum()
    }
}

impl Queue {
    /// Reads one row more than each limit, to see whether it's reached.
    pub(crate) async fn groups(&self, session: &Session, question: &Question) -> Result<Groups, Error> {
        self.groups_in_turn(session, question, None).await
    }

    /// The counts, and then [`Queue::arrived`], in one round trip. If the counter came first, a job that's added between the two
    /// would be taken for a finished one in the next pass.
    pub(crate) async fn groups_and_arrived(
        &self,
        session: &Session,
        question: &Question,
    ) -> (Result<Groups, Error>, Result<Option<i64>, Error>) {
        let (turn, is_sent) = oneshot::channel();
        let arrived = async {
            _ = is_sent.await;
            self.arrived(session).await
        };
        join!(biased; self.groups_in_turn(session, question, Some(turn)), arrived)
    }

    async fn groups_in_turn(
        &self,
        session: &Session,
        question: &Question,
        turn: SendSignal,
    ) -> Result<Groups, Error> {
        if let Some(schema) = &self.inner.index_schema {
            // A fleet keeps its queues open while their sessions come and go.
            session.set_index_schema(&self.profile().relation(), Some(schema));
        }
        self.groups_by(session, &self.groups_sql(question), question, turn).await
    }

    /// The errors of the first rows that were left behind. They come as if they were blocked jobs, because only failed and
    /// retried ones would be offered to an action.
    pub(crate) async fn left_behind(&self, session: &Session, most: u64) -> Result<Vec<Group>, Error> {
        let Some(rows) = self.inner.library.left_behind.clone() else { return Ok(Vec::new()) };
        let mut library = self.inner.library.clone();
        library.states.insert(JobState::Failed, vec![rows]);
        let question = Question::about(JobState::Failed, Rows::UpTo(most), Detail::Errors);
        let sql = LibraryBuilder { l: &library, ..self.builder() }.groups(&question, self.groups_of());
        let mut groups = self.groups_by(session, &sql, &question, None).await?.groups;
        for group in &mut groups {
            group.class.state = JobState::Blocked;
        }
        Ok(groups)
    }

    pub(crate) fn may_leave_rows_behind(&self) -> bool {
        self.inner.library.left_behind.is_some() && !self.inner.missing.lacks_state(JobState::Ready)
    }

    async fn groups_by(
        &self,
        session: &Session,
        sql: &GroupsSql,
        question: &Question,
        turn: SendSignal,
    ) -> Result<Groups, Error> {
        let GroupsSql { statement, branches } = sql;
        if branches.is_empty() {
            return Ok(Groups::default());
        }
        let rows = self.run_groups(session, statement, question, turn).await?;
        let mut found = self.read_groups(&rows, question, branches.clone())?;
        if question.wanted.iter().any(|wanted| wanted.detail == Detail::Errors) {
            found.groups = Box::pin(self.merge_by_cause(session, found.groups)).await?;
        }
        Ok(found)
    }

    /// The jobs that the planner expects in a state.
    pub(crate) async fn expected_jobs(&self, session: &Session, state: JobState) -> Result<u64, Error> {
        let builder = self.builder();
        let sql = builder
            .select_each(state, " union all ", |source| format!("select from {}", builder.rows(source)));
        let plan = session.explain(AS_MONITOR, &sql, &[]).await?;
        Ok(plan[0]["Plan"]["Plan Rows"].as_f64().unwrap_or(0.0) as u64)
    }

    pub(crate) fn has_costly_types(&self) -> bool {
        self.inner.description.job_type.is_costly
    }

    pub(in crate::queue::observe) fn groups_of(&self) -> GroupsOf<'_> {
        GroupsOf {
            missing: &self.inner.missing,
            pauses: self.inner.pauses.as_ref(),
            has_pages: self.inner.has_pages,
            has_marks: self.skips_jobs(),
        }
    }

    async fn run_groups(
        &self,
        session: &Session,
        statement: &Statement,
        question: &Question,
        turn: SendSignal,
    ) -> Result<Vec<Row>, Error> {
        let signed = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
        let limit_of = |state: JobState| question.of_state(state)?.limit();
        let limits =
            JobState::ALL.map(|state| limit_of(state).map_or(0, |limit| signed(limit.saturating_add(1))));
        let limits = limits.as_slice();
        let most_leases = question.leases.map_or(0, |leases| leases.most);
        let first_leases = question.leases.and_then(|leases| leases.first).unwrap_or(most_leases);
        let ranges = &question.ranges;
        let starts: Vec<i64> = ranges.starts.iter().copied().map(signed).collect();
        let without_end = starts.last().copied().filter(|_| ranges.is_open_ended).unwrap_or(-1);
        let thinning = question.thinning.map_or([1, 1], |one_in| [one_in.others, one_in.given_up]);
        let thinning = thinning.map(|one_in| signed(one_in.max(1)));
        let ReadFrom { ready, leases } = self.read_from;
        let (length, thinning) = (signed(ranges.length), thinning.as_slice());
        let values = [
            LIMIT.is(&most_leases),
            FIRST_LEASES.is(&first_leases),
            LEASE_MARK.is(&leases.0),
            MARK.is(&ready.0),
            ROW_LIMITS.is(&limits),
            RANGE_STARTS.is(&starts),
            RANGE_PAGES.is(&length),
            OPEN_RANGE.is(&without_end),
            THINNING.is(&thinning),
            NAMED_TYPES.is(&question.named_types),
        ];
        session
            .query_in_turn(statement.text(), &statement.bind(&self.values_and_places(&values))?, turn)
            .await
    }

    fn read_groups(
        &self,
        rows: &[Row],
        question: &Question,
        branches: Vec<Vec<JobState>>,
    ) -> Result<Groups, Error> {
        let mut clocks: Vec<f64> = Vec::new();
        for row in rows {
            if column::<Option<&str>>(row, "part")? == Some("clocks") {
                clocks = column(row, "clocks")?;
            }
        }
        clocks.sort_by(f64::total_cmp);
        let now = clocks.first().copied().unwrap_or_default();
        let mut found = Groups::default();
        for (states, times) in branches.into_iter().zip(clocks.windows(2).skip(1)) {
            let took = Duration::try_from_secs_f64(times[1] - times[0]).unwrap_or_default();
            found.timings.push(Timing { states, took });
        }
        let (mut totals, mut of_queues) = (Vec::new(), Vec::new());
        let mut leases: Vec<(i64, Lease)> = Vec::new();
        for row in rows {
            match column::<Option<&str>>(row, "part")? {
                Some("total") => totals.push(read_group(row, question, now)?),
                Some("queue") => {
                    let mut group = read_group(row, question, now)?;
                    group.class.left_out_of = text_column(row, "type_queue")?.as_deref().map(clean);
                    of_queues.push(group);
                }
                Some("type") => found.groups.push(read_group(row, question, now)?),
                Some("holder") => found.holders.push(read_holder(row)?),
                Some("range") => found.tallies.push(read_tally(row)?),
                Some(_) => {}
                None => leases.push((column(row, "place")?, lease(row, self.counting())?)),
            }
        }
        found.returned = found.groups.len() as u64;
        for total in of_queues.into_iter().chain(totals) {
            found.groups.extend(rest_of(total, &found.groups));
        }
        if question.leases.is_some() && self.inner.sql.leases.is_some() {
            leases.sort_by_key(|(place, _)| *place);
            found.leases = Some(leases.into_iter().map(|(_, lease)| lease).collect());
        }
        Ok(found)
    }
}

/// The jobs of a total that none of the listed groups has.
fn rest_of(mut total: Group, listed: &[Group]) -> Option<Group> {
    let flags = |class: &Class| Class { kind: None, left_out_of: None, ..*class };
    let queue = total.class.left_out_of.clone();
    for group in listed {
        let is_of_queue = group.class.kind.as_ref().is_some_and(|kind| kind.queue == queue);
        if flags(&group.class) != flags(&total.class) || queue.is_some() && !is_of_queue {
            continue;
        }
        total.jobs = total.jobs.saturating_sub(group.jobs);
        total.bytes = total.bytes.saturating_sub(group.bytes);
        total.subcounts.subtract(group.subcounts);
    }
    (total.jobs > 0).then_some(total)
}

fn flag(row: &Row, name: &str) -> Result<bool, Error> {
    Ok(column::<Option<bool>>(row, name)? == Some(true))
}

fn read_state(row: &Row) -> Result<JobState, Error> {
    let number = column::<i32>(row, "state")?.unsigned_abs() as usize;
    JobState::ALL
        .get(number)
        .copied()
        .ok_or_else(|| Error::Value(format!("no state has the number {number}")))
}

fn first_due(row: &Row) -> Result<Option<f64>, Error> {
    Ok(column::<Option<f64>>(row, "first_due")?.filter(|due| due.is_finite()))
}

fn read_group(row: &Row, question: &Question, now: f64) -> Result<Group, Error> {
    let kind = match column::<Option<String>>(row, "type_key")? {
        Some(key) => Some(Kind {
            key,
            name: clean(&text_column(row, "type_name")?.unwrap_or_default()),
            queue: text_column(row, "type_queue")?.as_deref().map(clean),
        }),
        None => None,
    };
    let class = Class {
        state: read_state(row)?,
        kind,
        left_out_of: None,
        is_paused: flag(row, "is_paused")?,
        is_given_up: flag(row, "is_given_up")?,
        has_failed: flag(row, "has_failed")?,
        is_at_limit: flag(row, "is_at_limit")?,
    };
    let has_errors = question.of_state(class.state).is_some_and(|wanted| wanted.detail == Detail::Errors);
    let mut errors = None;
    if has_errors && class.has_failed && class.kind.is_some() {
        errors = Some(Errors {
            cause: String::new(),
            example: text_column(row, "error")?.unwrap_or_default(),
            example_id: text_column(row, "example_id")?.unwrap_or_default(),
            first: column(row, "first_end")?,
            last: column(row, "last_end")?,
            spans: read_spans(row)?,
        });
    }
    Ok(Group {
        class,
        jobs: count_column(row, "jobs")?,
        subcounts: Subcounts::read(|key| count_column(row, key))?,
        waited_s: first_due(row)?.map(|due| now - due),
        version: column::<Option<i64>>(row, "version")?.unwrap_or(0),
        ranges: count_column(row, "ranges")?,
        bytes: count_column(row, "bytes")?,
        errors,
    })
}

fn read_spans(row: &Row) -> Result<Vec<TimeSpan>, Error> {
    let times = |name: &str| column::<Option<Vec<DateTime<Utc>>>>(row, name).map(Option::unwrap_or_default);
    let jobs = column::<Option<Vec<i64>>>(row, "span_jobs")?.unwrap_or_default();
    let mut spans = Vec::new();
    for ((first, last), jobs) in times("span_firsts")?.into_iter().zip(times("span_lasts")?).zip(jobs) {
        spans.push(TimeSpan { first, last, jobs: jobs.unsigned_abs() });
    }
    Ok(spans)
}

fn read_holder(row: &Row) -> Result<Holder, Error> {
    Ok(Holder {
        name: clean(&text_column(row, "held_by")?.unwrap_or_default()),
        held: count_column(row, "jobs")?,
        expired: count_column(row, EXPIRED.key)?,
        oldest_since: column(row, "first_start")?,
        next_expiry: column(row, "first_expiry")?,
        ..Holder::default()
    })
}

fn read_tally(row: &Row) -> Result<PageTally, Error> {
    Ok(PageTally {
        start: count_column(row, "start")?,
        bucket: if flag(row, "is_paused")? { Bucket::Paused } else { Bucket::Of(read_state(row)?) },
        jobs: count_column(row, "jobs")?,
        first_page: count_column(row, "first_page")?,
        last_page: count_column(row, "last_page")?,
        due: first_due(row)?,
    })
}
