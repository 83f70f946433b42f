//! Reads what the table remembers: its finished jobs, summed up by type and time.

use chrono::{DateTime, Utc};
use tokio_postgres::Row;

use super::activity_plan::ActivityPlan;
use super::activity_plan::chosen;
use crate::model::{JobState, Limited};
use crate::postgres::{Error, Session, column, text_column};
use crate::queue::Queue;
use crate::queue::observe::capabilities::records::Fact;
use crate::queue::observe::jobs::slices::{Slice, Slicer};
use crate::queue::observe::sql::MOST_SUMS;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{ENDED_BY, LIMIT, SLICE_HIGH, SLICE_LOW};
use crate::text::clean;

/// Where the finished jobs are.
#[derive(Clone, Debug)]
pub(crate) enum PastSource {
    Table(Slicer),
    /// The library deletes them, and keeps a log. That can only be read from its newest entry.
    Log {
        select: String,
        tells_deaths: bool,
    },
    /// Only the failed jobs are kept.
    Deaths,
}

/// The jobs of one type that ended in one minute, or in one hour. Times are seconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct EndSums {
    pub successes: Times,
    /// The successes that are placed by their due time. They may have happened at any time since.
    pub by_due_time: u64,
    /// The deaths without a time of their own, which count from their creation.
    pub by_creation: u64,
    pub deaths: Times,
    /// When all of them were added. If a log doesn't say, the end stands in.
    pub added: Times,
    /// The newest of those times that is no stand-in.
    pub last_known_added: Option<f64>,
    /// The successes that have a start, and their seconds together.
    pub runs: u64,
    pub run_s: f64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Times {
    pub jobs: u64,
    /// Both are 0 without jobs.
    pub first: f64,
    pub last: f64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct TypeSums {
    pub key: String,
    pub job_type: String,
    pub named_queue: Option<String>,
    /// Of the minute or the hour. `None` for the jobs without a time.
    pub start: Option<i64>,
    pub sums: EndSums,
}

/// What one statement has found.
#[derive(Clone, Debug, Default)]
pub(crate) struct PastPart {
    pub sums: Vec<TypeSums>,
    pub is_cut: bool,
    /// Whether jobs may have died that no part has.
    pub lacks_deaths: bool,
    pub ends: u64,
    pub oldest_success: Option<f64>,
    pub oldest_end: Option<f64>,
}

impl Queue {
    /// `None` if the table keeps no finished job with a time.
    pub(crate) async fn past_source(
        &self,
        session: &Session,
        plan: &ActivityPlan,
    ) -> Result<Option<PastSource>, Error> {
        let builder = self.builder();
        let history = chosen(&plan.history).ok().flatten();
        if history.is_some_and(|source| source.record.only_last_runs) {
            return Ok(None);
        }
        if builder.has_state_in_table(JobState::Done) && builder.dates_successes() {
            return Ok(Some(PastSource::Table(self.slicer(session, false).await?)));
        }
        if let Some(select) = history.and_then(|source| builder.ends_in_log(source)) {
            let tells_deaths = history.is_some_and(|source| source.record.tells_deaths);
            return Ok(Some(PastSource::Log { select, tells_deaths }));
        }
        let has_deaths = !builder.ends_beside(false, &self.inner.missing).is_empty();
        Ok(has_deaths.then_some(PastSource::Deaths))
    }

    /// A text that changes if finished jobs get other types, results or times.
    pub(crate) fn meaning_of_ends(&self) -> String {
        self.builder().ends_in_table("true")
    }

    pub(crate) fn has_costly_ends(&self) -> bool {
        self.inner.description.has_costly_ends
    }

    /// Sums up the jobs of a slice that had ended by `until`.
    pub(crate) async fn past_in_slice(
        &self,
        session: &Session,
        slicer: &Slicer,
        slice: &Slice,
        until: DateTime<Utc>,
    ) -> Result<PastPart, Error> {
        let builder = self.builder();
        let sql = builder.sums_of(&[builder.ends_in_table(&slicer.condition())]);
        read_part(session, &sql, 0, until, Some(slice)).await
    }

    /// The same for up to `rows` jobs that no slice has.
    pub(crate) async fn past_beside_slices(
        &self,
        session: &Session,
        source: &PastSource,
        rows: u64,
        until: DateTime<Utc>,
    ) -> Result<PastPart, Error> {
        let builder = self.builder();
        let selects = match source {
            PastSource::Log { select, tells_deaths } => {
                let sums = builder.sums_of(std::slice::from_ref(select));
                let part = read_part(session, &sums, rows, until, None).await?;
                // A log that keeps every end also has the failed jobs that were deleted.
                let keeps_all = self.inner.library.history.iter().all(|log| !log.may_delete);
                let has_deaths = *tells_deaths && (keeps_all || self.lack_of(Fact::Failures).is_none());
                return Ok(PastPart { lacks_deaths: !has_deaths, ..part });
            }
            PastSource::Deaths => builder.ends_beside(false, &self.inner.missing),
            // Slices by the time of the end lack the deaths that have another time, or none.
            PastSource::Table(slicer) => {
                let mut selects = builder.ends_beside(true, &self.inner.missing);
                if let Some(outside) = slicer.outside()
                    && !self.inner.missing.lacks_state(JobState::Failed)
                {
                    let is_failed = builder.has_died();
                    let select = builder.ends_in_table(&format!("{outside} and {is_failed}"));
                    selects.push(format!("(select * from {select} o limit {LIMIT})"));
                }
                selects
            }
        };
        if selects.is_empty() {
            let has_all_rows = matches!(source, PastSource::Table(slicer) if slicer.outside().is_none());
            let has_deaths = has_all_rows
                && builder.has_state_in_table(JobState::Failed)
                && self.lack_of(Fact::Failures).is_none();
            return Ok(PastPart { lacks_deaths: !has_deaths, ..PastPart::default() });
        }
        let part = read_part(session, &builder.sums_of(&selects), rows, until, None).await?;
        Ok(PastPart { lacks_deaths: part.ends >= rows || self.lack_of(Fact::Failures).is_some(), ..part })
    }
}

async fn read_part(
    session: &Session,
    sums: &Statement,
    rows: u64,
    until: DateTime<Utc>,
    slice: Option<&Slice>,
) -> Result<PastPart, Error> {
    let limit = i64::try_from(rows).unwrap_or(i64::MAX);
    let until = until.timestamp_micros() as f64 / 1e6;
    let (low, high) = (slice.map(|slice| &slice.low), slice.map(|slice| &slice.high));
    let values = [LIMIT.is(&limit), ENDED_BY.is(&until), SLICE_LOW.is(&low), SLICE_HIGH.is(&high)];
    let found = sums.rows(session, &values).await?;
    let mut is_cut = false;
    let found = Limited::new(found, MOST_SUMS).into_items(&mut is_cut);
    let Some(first) = found.first() else { return Ok(PastPart::default()) };
    Ok(PastPart {
        is_cut,
        lacks_deaths: false,
        ends: column::<i64>(first, "ends")?.unsigned_abs(),
        oldest_success: column(first, "oldest_success")?,
        oldest_end: column(first, "oldest_end")?,
        sums: found.iter().map(type_sums).collect::<Result<_, _>>()?,
    })
}

fn type_sums(row: &Row) -> Result<TypeSums, Error> {
    let jobs = |name: &str| Ok::<_, Error>(column::<i64>(row, name)?.unsigned_abs());
    let seconds =
        |name: &str| Ok::<_, Error>(column::<Option<f64>>(row, name)?.filter(|it| it.is_finite()));
    let times = |jobs: u64, first: &str, last: &str| {
        Ok::<_, Error>(Times {
            jobs,
            first: seconds(first)?.unwrap_or(0.0),
            last: seconds(last)?.unwrap_or(0.0),
        })
    };
    let (successes, deaths) = (jobs("successes")?, jobs("deaths")?);
    Ok(TypeSums {
        key: column::<Option<String>>(row, "key")?.unwrap_or_default(),
        job_type: clean(&text_column(row, "kind")?.unwrap_or_default()),
        named_queue: text_column(row, "queue")?.as_deref().map(clean),
        start: seconds("start")?.map(|start| start as i64),
        sums: EndSums {
            successes: times(successes, "first_success", "last_success")?,
            deaths: times(deaths, "first_death", "last_death")?,
            added: times(successes + deaths, "first_added", "last_added")?,
            last_known_added: seconds("last_known_added")?,
            by_due_time: jobs("by_due_time")?,
            by_creation: jobs("by_creation")?,
            runs: jobs("runs")?,
            run_s: seconds("run_s")?.unwrap_or(0.0),
        },
    })
}

impl Times {
    pub(crate) fn one(at: f64) -> Self {
        Self { jobs: 1, first: at, last: at }
    }

    pub(crate) fn add(&mut self, other: Self) {
        if self.jobs == 0 {
            *self = other;
        } else if other.jobs > 0 {
            *self = Self {
                jobs: self.jobs + other.jobs,
                first: self.first.min(other.first),
                last: self.last.max(other.last),
            };
        }
    }

    /// Those after this time. If it lies among them, they're taken to be evenly spread.
    pub(crate) fn after(self, at: f64) -> u64 {
        if self.jobs == 0 || self.last <= at {
            0
        } else if self.first > at {
            self.jobs
        } else {
            ((self.jobs - 1) as f64 * (self.last - at) / (self.last - self.first)).ceil() as u64
        }
    }
}

impl EndSums {
    pub(crate) fn add(&mut self, other: &Self) {
        self.successes.add(other.successes);
        self.deaths.add(other.deaths);
        self.added.add(other.added);
        if other.last_known_added > self.last_known_added {
            self.last_known_added = other.last_known_added;
        }
        self.by_due_time += other.by_due_time;
        self.by_creation += other.by_creation;
        self.runs += other.runs;
        self.run_s += other.run_s;
    }
}
