//! Reads jobs by the pages of their table, for figures that no index gives.

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::causes::Failure;
use super::sql::EXTENT;
use crate::model::{Causes, JobState, TypeCount, as_age};
use crate::postgres::{Error, Fields, Param, Session};
use crate::queue::plans::{AS_MONITOR, Affordable, Part, flaw, relations, sizes};
use crate::queue::{Queue, Scan};

/// Rows at each end of the key whose pages are read.
const KEY_ROWS: i64 = 40;

/// What a scan counts a job as.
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

/// How large a scan's table is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Extent {
    /// Pages of the largest partition. A range of pages means that range in every partition.
    pub pages: u64,
    /// Pages of all partitions together.
    pub all_pages: u64,
    /// Changes when the table is rewritten or truncated.
    pub files: i64,
    /// The server's counts of deleted rows, and of those that were deleted or updated. A standby has none.
    pub deleted: Option<i64>,
    pub changed: Option<i64>,
}

/// The jobs of one type on some pages.
#[derive(Clone, Debug)]
pub(crate) struct SampledType {
    pub found: TypeCount,
    /// Half the sum of the squared differences between one page and the next.
    pub unevenness: f64,
    /// The most jobs on one page.
    pub densest: u64,
}

/// The oldest of the ready jobs that an index has first.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FirstJobs {
    pub waited_s: Option<f64>,
    /// Its page in the job table.
    pub page: Option<u64>,
    /// Whether there are no other ready jobs.
    pub is_whole: bool,
}

impl Queue {
    pub(crate) async fn extent(&self, session: &Session, scan: &Scan) -> Result<Extent, Error> {
        let params: [Param<'_>; 2] =
            [(&self.profile().schema, Type::TEXT), (&scan.tables, Type::TEXT_ARRAY)];
        let row = session.query_one(EXTENT, &params).await?;
        if row.try_get::<_, Option<bool>>("has_pages")? != Some(true) {
            return Err(Error::NotApplicable("the table isn't stored in pages of this server".to_owned()));
        }
        let has_counters: bool = row.try_get("has_counters")?;
        let deleted: i64 = row.try_get("deleted")?;
        let updated: i64 = row.try_get("updated")?;
        Ok(Extent {
            pages: number(&row, "pages")?,
            all_pages: number(&row, "all_pages")?,
            files: row.try_get::<_, Option<i64>>("files")?.unwrap_or(0),
            deleted: has_counters.then_some(deleted),
            changed: has_counters.then_some(deleted + updated),
        })
    }

    /// Counts the jobs in ranges of `length` pages. `starts` has the first page of each.
    pub(crate) async fn tallies(
        &self,
        session: &Session,
        scan: &Scan,
        starts: &[u64],
        length: u64,
    ) -> Result<Vec<PageTally>, Error> {
        let starts = signed(starts);
        let length = length.cast_signed();
        let rows =
            session.query(&scan.tallies, &[(&starts, Type::INT8_ARRAY), (&length, Type::INT8)]).await?;
        let mut tallies: Vec<PageTally> = Vec::new();
        let mut firsts = Vec::new();
        for row in &rows {
            let tally = read_tally(row)?;
            if tally.jobs > 0 { tallies.push(tally) } else { firsts.push(tally) }
        }
        // These rows only add the due time of a source that has its own order.
        for first in firsts {
            let is_same =
                |tally: &&mut PageTally| (tally.start, tally.bucket) == (first.start, first.bucket);
            if let Some(tally) = tallies.iter_mut().find(is_same) {
                tally.due = tally.due.into_iter().chain(first.due).min_by(f64::total_cmp);
            }
        }
        Ok(tallies)
    }

    /// Counts the jobs of a state on these pages by type. The largest `limit` types are returned.
    pub(crate) async fn types_on_pages(
        &self,
        session: &Session,
        scan: &Scan,
        state: JobState,
        pages: &[u64],
        limit: i64,
    ) -> Result<Vec<SampledType>, Error> {
        let sql = self.builder().types_on_pages(&scan.sources_of(state));
        let rows = session.query(&sql, &[(&signed(pages), Type::INT8_ARRAY), (&limit, Type::INT8)]).await?;
        rows.iter().map(read_sampled_type).collect()
    }

    /// Groups one in `thinning` of the failed jobs on these pages by cause. It reads at most `limit` jobs.
    pub(crate) async fn causes_on_pages(
        &self,
        session: &Session,
        scan: &Scan,
        pages: &[u64],
        thinning: u64,
        limit: u64,
    ) -> Result<Causes, Error> {
        let sql = self.builder().failures_on_pages(&scan.sources_of(JobState::Failed));
        let pages = signed(pages);
        let thinning = thinning.cast_signed();
        let limit = limit.cast_signed();
        let params: [Param<'_>; 3] =
            [(&pages, Type::INT8_ARRAY), (&thinning, Type::INT8), (&limit, Type::INT8)];
        let rows = session.query(&sql, &params).await?;
        let failures = rows.iter().map(Failure::read).collect::<Result<Vec<_>, Error>>()?;
        self.group_by_cause(session, &failures).await
    }

    /// Whether an index leads to ready jobs, even if it has them in another order or among other jobs.
    pub(crate) fn has_way_to_ready(&self) -> bool {
        let missing = &self.inner.missing;
        !missing.scans_for_ready() && (missing.is_unindexed(Part::Ready) || !missing.has(Part::Ready))
    }

    /// Finds the oldest of the first `limit` ready jobs of each source, paused or not.
    pub(crate) async fn first_jobs(&self, session: &Session, limit: i64) -> Result<FirstJobs, Error> {
        let sql = self.builder().first_jobs(self.inner.has_pages);
        let row = session.query_one(&sql, &[(&limit, Type::INT8)]).await?;
        Ok(FirstJobs {
            waited_s: row.try_get("waited")?,
            page: row.try_get::<_, Option<i64>>("page")?.map(i64::unsigned_abs),
            is_whole: row.try_get::<_, i64>("jobs")? < limit,
        })
    }

    /// Whether the key's index can show where new jobs are.
    pub(crate) async fn has_ordered_key(&self, session: &Session) -> Result<bool, Error> {
        let Some(sql) = self.builder().pages_by_key() else { return Ok(false) };
        let plan = session.explain(AS_MONITOR, &sql, &[("int8", &KEY_ROWS.to_string())]).await?;
        let plan = &plan[0]["Plan"];
        let most = Affordable::every_second(&self.inner.library);
        Ok(flaw(plan, &sizes(session, &relations(plan)).await?, most).is_none())
    }

    /// The pages of the job table where jobs come and go, by the order of the key.
    pub(crate) async fn pages_by_key(&self, session: &Session) -> Result<Vec<u64>, Error> {
        let Some(sql) = self.builder().pages_by_key() else { return Ok(Vec::new()) };
        let rows = session.query(&sql, &[(&KEY_ROWS, Type::INT8)]).await?;
        rows.iter().map(|row| number(row, "page")).collect()
    }
}

fn signed(pages: &[u64]) -> Vec<i64> {
    pages.iter().map(|page| page.cast_signed()).collect()
}

/// A count or a page. Null is 0.
fn number(row: &Row, column: &str) -> Result<u64, Error> {
    Ok(row.try_get::<_, Option<i64>>(column)?.map_or(0, i64::unsigned_abs))
}

fn read_tally(row: &Row) -> Result<PageTally, Error> {
    let bucket = row.try_get::<_, i32>("bucket")?.unsigned_abs() as usize;
    Ok(PageTally {
        start: number(row, "start")?,
        bucket: JobState::ALL.get(bucket).map_or(Bucket::Paused, |state| Bucket::Of(*state)),
        jobs: number(row, "jobs")?,
        first_page: number(row, "first_page")?,
        last_page: number(row, "last_page")?,
        due: row.try_get::<_, Option<f64>>("due")?.filter(|due| due.is_finite()),
    })
}

fn read_sampled_type(row: &Row) -> Result<SampledType, Error> {
    let text = |name: &str| match row.columns().iter().position(|column| column.name() == name) {
        Some(at) => row.clean_text(at),
        None => Err(Error::Value(format!("the answer has no column {name}"))),
    };
    Ok(SampledType {
        found: TypeCount {
            key: row.try_get("key")?,
            job_type: text("name")?.unwrap_or_default(),
            named_queue: text("queue")?,
            jobs: number(row, "jobs")?,
            edge: as_age(row.try_get("edge")?),
            times: None,
            is_estimate: false,
        },
        unevenness: row.try_get("unevenness")?,
        densest: number(row, "densest")?,
    })
}
