//! Each read's share of `sampling.budget`, and the bounds of its pauses.

use std::time::Duration;

/// The part of the budget that the pacer hands out. The rest is for small reads that aren't timed.
pub(super) const PACED: f64 = 0.85;

/// Reads that spend one share together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Account {
    Passes,
    Activity,
    Details,
    Past,
    SlowPasses,
    Catalog,
    Glimpses,
}

impl Account {
    /// What it gets even if all others are costly, too.
    pub(super) fn share(self) -> f64 {
        match self {
            Self::Passes => 0.50,
            Self::Activity => 0.12,
            Self::Details | Self::Past => 0.07,
            Self::Catalog => 0.04,
            Self::SlowPasses => 0.03,
            Self::Glimpses => 0.02,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(in crate::sampler) enum Read {
    /// A fast pass. Its time includes that of the next five.
    Pass,
    Counts,
    /// States such as the failed jobs, which no sample has to wait for.
    RestingCounts,
    /// The states that need a scan of the table, while the queue is healthy.
    CalmCounts,
    /// A count that has to pass many dead pages.
    PastDeadRows,
    SurveyPages,
    Activity,
    /// The verdict then needs recent ends.
    ActivityWhileLate,
    ActivityBesideSurvey,
    /// While the queue is healthy. A rate is good for 10 s.
    CalmActivity,
    Unserved,
    /// Whether a table without a profile still gets jobs.
    NewestJob,
    Errors,
    /// The types of a state that's too large to group.
    Types,
    DetailsAfterError,
    Past,
    /// A whole further round through the finished jobs.
    Recount,
    /// Deaths are near a warning, or many were retried or deleted.
    UrgentRecount,
    CalmRecount,
    Schedules,
    SlowPass,
    SlowPassBesideSurvey,
    CatalogStamp,
    Channels,
    /// A search for the named queue that `--queue` chooses, until a job has its name.
    ChosenName,
    /// A search for queues that reads a sample of a large table.
    Search,
    SearchAfterError,
    Glimpse,
}

pub(super) struct Row {
    pub account: Account,
    /// The part of the budget that it takes while the other accounts leave that much.
    pub usual: f64,
    pub shortest: Duration,
    /// Rather than pause for longer than this, it takes all that the others leave.
    pub fresh_for: Duration,
    /// Rather than pause for longer than this, it exceeds the budget.
    pub longest: Duration,
}

impl Read {
    #[rustfmt::skip]
    pub(super) fn row(self) -> Row {
        let row = |account, usual, shortest_s, fresh_s, longest_s| Row {
            account,
            usual,
            shortest: Duration::from_secs_f64(shortest_s),
            fresh_for: Duration::from_secs(fresh_s),
            longest: Duration::from_secs(longest_s),
        };
        match self {
            //                                account              usual shortest fresh longest
            Self::Pass                 => row(Account::Passes,     0.80, 0.0,     30,   30),
            Self::Counts               => row(Account::Passes,     0.60, 0.0,     5,    30),
            Self::RestingCounts        => row(Account::Passes,     0.10, 0.0,     5,    30),
            Self::CalmCounts           => row(Account::Passes,     0.01, 0.0,     5,    5),
            Self::PastDeadRows         => row(Account::Passes,     0.10, 0.0,     600,  600),
            Self::SurveyPages          => row(Account::Passes,     0.08, 0.0,     30,   30),
            Self::Activity             => row(Account::Activity,   0.07, 3.0,     60,   60),
            Self::ActivityWhileLate    => row(Account::Activity,   0.20, 3.0,     60,   60),
            Self::ActivityBesideSurvey => row(Account::Activity,   0.04, 3.0,     60,   60),
            Self::CalmActivity         => row(Account::Activity,   0.01, 0.0,     8,    8),
            Self::NewestJob            => row(Account::Activity,   0.04, 10.0,    120,  120),
            Self::Unserved             => row(Account::Activity,   0.04, 10.0,    120,  120),
            Self::Errors               => row(Account::Details,    0.20, 0.0,     5,    30),
            Self::Types                => row(Account::Details,    0.05, 0.0,     600,  600),
            Self::DetailsAfterError    => row(Account::Details,    0.20, 5.0,     600,  600),
            Self::Past                 => row(Account::Past,       0.30, 0.0,     600,  600),
            Self::Recount              => row(Account::Past,       0.01, 60.0,    3600, 3600),
            Self::UrgentRecount        => row(Account::Past,       0.10, 10.0,    600,  600),
            Self::CalmRecount          => row(Account::Past,       0.002, 60.0,   3600, 3600),
            Self::Schedules            => row(Account::Past,       0.20, 10.0,    30,   60),
            Self::SlowPass             => row(Account::SlowPasses, 0.80, 0.0,     300,  300),
            Self::SlowPassBesideSurvey => row(Account::SlowPasses, 0.05, 0.0,     300,  300),
            Self::CatalogStamp         => row(Account::Catalog,    0.20, 5.0,     30,   30),
            Self::Channels             => row(Account::Catalog,    0.20, 4.0,     30,   30),
            Self::ChosenName           => row(Account::Catalog,    0.10, 4.0,     600,  600),
            Self::Search               => row(Account::Catalog,    0.02, 0.0,     300,  300),
            Self::SearchAfterError     => row(Account::Catalog,    0.80, 0.0,     20,   20),
            // 70 ms don't divide a second, so that the reads don't keep missing jobs that a timer adds.
            Self::Glimpse              => row(Account::Glimpses,   0.80, 0.07,    30,   30),
        }
    }

    /// The least pause after a failure.
    pub(super) fn pause_after_error(self) -> Duration {
        match self {
            Self::Past | Self::Schedules => Duration::from_secs(60),
            _ => Duration::ZERO,
        }
    }

    pub(in crate::sampler) fn shortest_pause(self) -> Duration {
        self.row().shortest
    }

    pub(in crate::sampler) fn longest_pause(self) -> Duration {
        self.row().longest
    }

    pub(in crate::sampler) fn fresh_for(self) -> Duration {
        self.row().fresh_for
    }

    /// For a read that adapts its size instead of its pause.
    pub(in crate::sampler) fn usual_part(self) -> f64 {
        self.row().usual
    }
}

/// Reads that cost too little to be timed.
#[derive(Clone, Copy, Debug)]
pub(in crate::sampler) enum SmallRead {
    /// A table that has grown may need another statement.
    ActivityPlan,
    /// The server couldn't plan one of the statements. It's asked again before that read's last value is stale.
    FlawedActivityPlan,
    /// Whether jobs can be found by their ids. A table that has grown may need an index.
    LookupPlan,
    TableSize,
    /// The sizes of the tables whose states have no index.
    ScanSizes,
    /// The statements for a table whose indexes are too slow.
    PlansWithoutIndexes,
    /// Only after a slow read.
    DeadPages,
    /// Only while there are dead rows. It costs as much as all other figures together.
    VacuumBlockers,
    /// The history remembers what a read of older ends has found. The level may depend on one that has failed.
    OlderEnds,
    /// Only once, unless it fails.
    LastHour,
    WriteAccess,
    /// Before PostgreSQL 15, each read makes the server write a file of statistics.
    LostConnections,
    /// The server copies all entries of pg_stat_statements for each read.
    StatementCounts,
    /// The first few follow each other at once, for commands that look only briefly.
    FirstStatementCounts,
    /// The texts are in a file of up to several megabytes.
    StatementTexts,
    AuditTables,
    AuditEntries,
}

impl SmallRead {
    pub(super) fn pause(self, has_succeeded: bool) -> Duration {
        Duration::from_secs_f64(match self {
            Self::ActivityPlan | Self::LookupPlan | Self::ScanSizes if !has_succeeded => 0.0,
            Self::OlderEnds if !has_succeeded => 30.0,
            Self::ActivityPlan | Self::OlderEnds => 300.0,
            Self::LookupPlan | Self::AuditTables | Self::LastHour | Self::StatementTexts => 60.0,
            Self::DeadPages | Self::FlawedActivityPlan => 30.0,
            Self::LostConnections | Self::StatementCounts => 10.0,
            Self::TableSize | Self::ScanSizes | Self::VacuumBlockers | Self::PlansWithoutIndexes => 5.0,
            Self::AuditEntries | Self::WriteAccess => 4.0,
            Self::FirstStatementCounts => 0.5,
        })
    }
}
