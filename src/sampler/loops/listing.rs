//! The search for a list of the dashboard, and when the dashboard hears of it.

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};

use crate::model::{JobList, JobMatch, JobQuery, Reading, SearchProgress};
use crate::postgres::{Error, Session};
use crate::queue::{Queue, Search, SearchLimits};
use crate::sampler::reads::server_figures;

/// The jobs of each state in a list, and in a brief one.
const LISTED: usize = 200;
const BRIEF: usize = 30;
const NEWS_EVERY: Duration = Duration::from_millis(150);

pub(super) struct Listing {
    pub queue: String,
    pub search: Search,
    query: JobQuery,
    limit: usize,
    taken_at: DateTime<Utc>,
    told_at: Instant,
}

impl Listing {
    /// A brief list reads about `brief_rows` finished jobs.
    pub(super) async fn begin(
        session: &Session,
        queue: &Queue,
        query: &JobQuery,
        brief_rows: u64,
    ) -> Result<Self, Error> {
        let limits = match query.is_brief {
            true => SearchLimits {
                rows: brief_rows,
                counts_unjudged: false,
                is_repeated: true,
                ..SearchLimits::whole_table(BRIEF)
            },
            false => SearchLimits {
                has_sums: query.goes_by_time(),
                gives_hints: query.text.is_some()
                    || query.goes_by_time()
                    || query.state.is_some() && query.cause.is_none(),
                ..SearchLimits::whole_table(LISTED)
            },
        };
        Ok(Self {
            taken_at: server_figures::clock(session).await?.now,
            search: queue.search(session, &JobMatch::of_query(query), limits).await?,
            queue: queue.name().to_owned(),
            query: query.clone(),
            limit: limits.jobs,
            told_at: Instant::now(),
        })
    }

    /// A failed query returns no server time, so it has the local clock's.
    pub(super) fn failed(queue: &str, query: &JobQuery, error: &Error) -> JobList {
        JobList {
            queue: queue.to_owned(),
            query: query.clone(),
            taken_at: Utc::now(),
            jobs: Reading::unknown(error.trouble()),
            searched: 0,
            limit: LISTED as u64,
            progress: SearchProgress { unread: Some(error.trouble()), ..SearchProgress::default() },
        }
    }

    /// The list, if it's time to show it.
    pub(super) fn news(&mut self) -> Option<JobList> {
        if !self.search.is_over() && self.told_at.elapsed() < NEWS_EVERY {
            return None;
        }
        self.told_at = Instant::now();
        Some(self.list())
    }

    pub(super) fn list(&self) -> JobList {
        let (jobs, progress) = (self.search.jobs(), self.search.progress());
        JobList {
            queue: self.queue.clone(),
            query: self.query.clone(),
            taken_at: self.taken_at,
            jobs: match progress.unread.clone().filter(|_| jobs.is_empty() && !progress.is_running) {
                Some(why) => Reading::unknown(why),
                None => Reading::exact(jobs, self.taken_at),
            },
            searched: self.search.rows_read(),
            limit: self.limit as u64,
            progress,
        }
    }
}
