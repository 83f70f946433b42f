//! What one run of the statement for groups of jobs is asked for.

use crate::model::JobState;
use crate::queue::profile::RowSource;

/// What the jobs of a state are grouped by. Each has what those before it have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Detail {
    /// Only whether they're paused.
    Count,
    /// Their type, and the holder of running ones.
    Types,
    /// Whether their last attempt failed, and whether they were given up.
    Failures,
    Errors,
}

/// Which jobs of a state are read. A limit holds for each source of rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rows {
    /// In any order.
    UpTo(u64),
    /// As the state's list has them.
    First(u64),
    /// Those that failed last, and the given-up ones after all others. It reads all to find them.
    Newest(u64),
    /// Those in [`Question::ranges`].
    OnPages,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Wanted {
    pub state: JobState,
    pub rows: Rows,
    pub detail: Detail,
}

impl Wanted {
    pub(crate) fn limit(self) -> Option<u64> {
        match self.rows {
            Rows::UpTo(limit) | Rows::First(limit) | Rows::Newest(limit) => Some(limit),
            Rows::OnPages => None,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Ranges {
    /// The first page of each.
    pub starts: Vec<u64>,
    pub length: u64,
    /// Whether the last one reaches to the end of the table, however much that has grown.
    pub is_open_ended: bool,
}

/// One job in so many is read.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Thinning {
    pub given_up: u64,
    pub others: u64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct LeaseLimits {
    pub most: i64,
    /// The number that a screen needs, if there are thousands. `None`: all.
    pub first: Option<i64>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Question {
    pub wanted: Vec<Wanted>,
    pub ranges: Ranges,
    /// Leaves out the sources of rows that this scan doesn't have.
    pub scan: Option<Scan>,
    pub tells_paused: bool,
    /// Whether later passes will probably ask the same.
    pub is_of_pass: bool,
    /// Leaves out the jobs whose last attempt hasn't failed.
    pub only_failures: bool,
    pub thinning: Option<Thinning>,
    /// Also sums up the sizes of the payloads that types are read from, even if no type is read.
    pub weighs_payloads: bool,
    /// Types and named queues that have limits of their own. If there are too many types to list, the longest wait under
    /// each of these is still among them.
    pub named_types: Vec<String>,
    /// Also lists the leases, so that they're of the same moment as the counts.
    pub leases: Option<LeaseLimits>,
}

impl Question {
    pub(crate) fn about(state: JobState, rows: Rows, detail: Detail) -> Self {
        Self { wanted: vec![Wanted { state, rows, detail }], ..Self::default() }
    }

    pub(crate) fn of_state(&self, state: JobState) -> Option<Wanted> {
        self.wanted.iter().copied().find(|wanted| wanted.state == state)
    }
}

/// The rows of one state that have one condition.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::queue::observe) struct StateSource {
    pub state: JobState,
    pub source: RowSource,
}

/// One way through the pages of a table, and the jobs that it finds there.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Scan {
    pub(in crate::queue::observe) sources: Vec<StateSource>,
    /// The table's name, or those of its partitions.
    pub(in crate::queue::observe) tables: Vec<String>,
}

impl Scan {
    pub(crate) fn finds(&self, state: JobState) -> bool {
        self.sources.iter().any(|of| of.state == state)
    }

    pub(in crate::queue::observe) fn has(&self, source: &RowSource) -> bool {
        self.sources.iter().any(|of| of.source == *source)
    }

    /// Whether it reads the job table alone. Other scans find one state by a join or in a table of its own.
    pub(crate) fn is_of_job_table(&self) -> bool {
        self.sources.iter().all(|of| of.source.from.is_none())
    }

    /// Counts all its states in ranges of `length` pages.
    pub(crate) fn tallies(&self, starts: Vec<u64>, length: u64) -> Question {
        let states = JobState::ALL.into_iter().filter(|state| self.finds(*state));
        Question {
            wanted: states
                .map(|state| Wanted { state, rows: Rows::OnPages, detail: Detail::Count })
                .collect(),
            ranges: Ranges { starts, length, is_open_ended: false },
            scan: Some(self.clone()),
            ..Question::default()
        }
    }
}
