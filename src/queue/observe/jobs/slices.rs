//! Cuts the job table into slices that each fit one short statement, from the newest rows to the oldest.
//!
//! Numbered ids come first, because a row keeps its id when it changes. Then comes an index on the time at which a job ended
//! or was added. Any other table is read by its pages, from the last to the first, and so is a small one.

use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::observe::progress::activity_plan::sorts;
use crate::queue::plans::AS_MONITOR;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{OFFSET, SLICE_HIGH, SLICE_LOW};

/// A table with no more pages is one slice.
const FEW_PAGES: u64 = 400;
/// The same for a reader that only wants the newest rows, which an index gives much quicker.
const FEW_PAGES_FOR_NEWEST: u64 = 10;
/// For a table that has no statistics yet.
const ROWS_PER_PAGE: u64 = 60;
/// Where ids are far apart, a slice still has this part of its rows.
const SPARSE_PART: i64 = 10;

#[derive(Clone, Debug, PartialEq)]
enum Order {
    Ids(String),
    Time(String),
    Pages,
    /// A view without such a column has one slice.
    None,
}

#[derive(Clone, Debug)]
pub(crate) struct Slicer {
    order: Order,
    /// The type that the bounds of a slice are cast to.
    cast: &'static str,
    /// The lower bound of the last slice. `None` before the first.
    reached: Option<String>,
    is_done: bool,
    /// Of the largest partition.
    pages: u64,
    /// About how many rows the table has, and how many the slices so far had.
    rows: u64,
    rows_read: u64,
}

/// The rows from `low` up to, but not including, `high`.
#[derive(Clone, Debug)]
pub(crate) struct Slice {
    pub(in crate::queue::observe) low: String,
    pub(in crate::queue::observe) high: String,
    is_last: bool,
    pub(in crate::queue::observe) rows: u64,
}

impl Queue {
    pub(crate) async fn slicer(&self, session: &Session, wants_newest: bool) -> Result<Slicer, Error> {
        let extent = match self.extent_of(session, std::slice::from_ref(&self.profile().table)).await {
            Ok(extent) => Some(extent),
            Err(Error::NotApplicable(_)) => None,
            Err(e) => return Err(e),
        };
        let mut slicer = Slicer {
            order: if extent.is_some() { Order::Pages } else { Order::None },
            cast: "tid",
            reached: None,
            is_done: false,
            pages: extent.map_or(0, |extent| extent.pages),
            rows: extent
                .map_or(0, |it| if it.live_rows > 0 { it.live_rows } else { it.all_pages * ROWS_PER_PAGE }),
            rows_read: 0,
        };
        if let Some(small) = extent.filter(|extent| extent.all_pages <= FEW_PAGES) {
            // Statistics may be from when the table was larger.
            slicer.rows = slicer.rows.min(small.all_pages * ROWS_PER_PAGE).min(FEW_PAGES * 25);
            if !wants_newest || small.all_pages <= FEW_PAGES_FOR_NEWEST {
                return Ok(slicer);
            }
        }
        let library = &self.inner.library;
        if self.inner.description.id.is_whole && self.has_index_on(session, &library.job.id).await? {
            return Ok(Slicer { order: Order::Ids(library.job.id.clone()), cast: "int8", ..slicer });
        }
        for time in &self.inner.description.sortable_times {
            if self.has_index_on(session, time).await? {
                let cast = if library.zone.is_some() { "timestamp" } else { "timestamptz" };
                return Ok(Slicer { order: Order::Time(time.clone()), cast, ..slicer });
            }
        }
        Ok(slicer)
    }

    async fn has_index_on(&self, session: &Session, key: &str) -> Result<bool, Error> {
        let relation = self.profile().relation();
        let sql =
            format!("select {key} from {relation} t where {key} is not null order by {key} desc limit 1");
        Ok(!sorts(&session.explain(AS_MONITOR, &sql, &[]).await?[0]["Plan"]))
    }

    /// The next slice, with about this many rows. `None` after the last. It stays the next until [`Slicer::pass`].
    pub(crate) async fn next_slice(
        &self,
        session: &Session,
        slicer: &Slicer,
        rows: u64,
    ) -> Result<Option<Slice>, Error> {
        if slicer.is_done {
            return Ok(None);
        }
        let size = i64::try_from(rows).unwrap_or(i64::MAX);
        let (first, last) = slicer.ends();
        let high = slicer.reached.clone().unwrap_or(last);
        let low = match &slicer.order {
            Order::Ids(id) => {
                let top = match &slicer.reached {
                    Some(reached) => Some(reached.clone()),
                    None => self.key_below(session, slicer, id, &high, 0).await?,
                };
                let top: i64 = top.and_then(|id| id.parse().ok()).unwrap_or(i64::MIN);
                let below = top.saturating_sub(size).to_string();
                self.key_below(session, slicer, id, &below, size / SPARSE_PART).await?
            }
            Order::Time(time) => self.key_below(session, slicer, time, &high, size).await?,
            Order::Pages => {
                let left = slicer.rows.saturating_sub(slicer.rows_read + rows);
                let page = (slicer.pages as f64 * left as f64 / slicer.rows.max(1) as f64) as u64;
                (page > 0).then(|| format!("({page},0)"))
            }
            Order::None => None,
        };
        Ok(Some(Slice { is_last: low.is_none(), low: low.unwrap_or(first), high, rows }))
    }

    /// The key of the row that has `offset` others between it and `high`.
    async fn key_below(
        &self,
        session: &Session,
        slicer: &Slicer,
        key: &str,
        high: &str,
        offset: i64,
    ) -> Result<Option<String>, Error> {
        let sql = format!(
            "select b.key::text as key from (\n  \
                 select {key} as key from {table} t where {key} < {SLICE_HIGH}::{cast} order by {key} desc offset {OFFSET} limit 1\n\
                 ) b",
            table = self.profile().relation(),
            cast = slicer.cast
        );
        let rows = Statement::new(&sql).rows(session, &[SLICE_HIGH.is(&high), OFFSET.is(&offset)]).await?;
        rows.first().map(|row| column(row, "key")).transpose()
    }
}

impl Slicer {
    /// The slice has been read.
    pub(crate) fn pass(&mut self, slice: Slice) {
        self.is_done = slice.is_last;
        self.rows_read += slice.rows;
        self.reached = Some(slice.low);
    }

    pub(crate) fn is_done(&self) -> bool {
        self.is_done
    }

    pub(crate) fn rows(&self) -> u64 {
        self.rows
    }

    pub(crate) fn rows_read(&self) -> u64 {
        self.rows_read
    }

    /// About this share of the table has been read.
    pub(crate) fn share(&self) -> f64 {
        if self.is_done { 1.0 } else { (self.rows_read as f64 / self.rows.max(1) as f64).min(0.99) }
    }

    /// Whether the rows of later slices are older.
    pub(crate) fn goes_back_in_time(&self) -> bool {
        matches!(self.order, Order::Ids(_) | Order::Time(_))
    }

    /// Whether a row stays in its slice when it changes.
    pub(super) fn keeps_rows(&self) -> bool {
        matches!(self.order, Order::Ids(_) | Order::None)
    }

    /// The rows that are left have lower ids than this, if the slices follow the ids.
    pub(crate) fn reached_id(&self) -> Option<i64> {
        self.id()?;
        self.reached.as_ref().map_or(Some(i64::MAX), |id| id.parse().ok())
    }

    /// The id, if the slices follow it.
    pub(in crate::queue::observe) fn id(&self) -> Option<&str> {
        if let Order::Ids(id) = &self.order { Some(id) } else { None }
    }

    /// The condition for the rows of a slice, whose bounds are parameters.
    pub(in crate::queue::observe) fn condition(&self) -> String {
        let (low, high) = (SLICE_LOW, SLICE_HIGH);
        let cast = self.cast;
        let key = match &self.order {
            Order::Ids(key) => key,
            Order::Pages => "t.ctid",
            // The first slice ends at infinity, which a row may have, too.
            Order::Time(key) => {
                let (low, high) = (format!("{low}::{cast}"), format!("{high}::{cast}"));
                return format!(
                    "{key} >= {low} and {key} <= {high} and ({key} <> {high} or {high} = 'infinity')"
                );
            }
            Order::None => return format!("{low} <> {high}"),
        };
        format!("{key} >= {low}::{cast} and {key} < {high}::{cast}")
    }

    /// The condition for the rows that are in no slice.
    pub(in crate::queue::observe) fn outside(&self) -> Option<String> {
        match &self.order {
            Order::Time(time) => Some(format!("{time} is null")),
            _ => None,
        }
    }

    /// The bounds below and above all rows.
    fn ends(&self) -> (String, String) {
        match self.order {
            Order::Ids(_) => (i64::MIN.to_string(), i64::MAX.to_string()),
            Order::Time(_) => ("-infinity".to_owned(), "infinity".to_owned()),
            Order::Pages | Order::None => ("(0,0)".to_owned(), "(4294967294,0)".to_owned()),
        }
    }
}
