//! Is work getting done, and if not, why? Everything that judges figures is here, and none of it does I/O.
//!
//! Four stages follow each other: the `records` of each named queue, their `harm`, its `cause`, and the `words` for that. `state` and
//! `leases` answer questions about a sample. Each of the `findings` is a `rule` that reads some of that. The `assessment` ranks them and
//! sets the level. `views` and `fleet` show it, and `watch` keeps it all from one sample to the next.

mod assessment;
mod cause;
mod findings;
pub(crate) mod fleet;
pub(crate) mod harm;
pub(crate) mod leases;
pub(crate) mod records;
mod rule;
mod stages;
mod state;
pub(crate) mod views;
mod watch;
mod words;

pub(crate) use assessment::Assessment;
pub use assessment::alerts::{Change, Phase, QueueAlerts, State};
pub(crate) use assessment::blamed::Blamed;
pub(crate) use assessment::headline::{Diagnosis, oldest_text};
pub(crate) use assessment::problem::{Problem, Stage};
pub(crate) use assessment::untroubled::is_untroubled;
pub(crate) use assessment::verdicts::Verdicts;
pub(crate) use findings::is_of_all_databases;
pub use findings::{FINDINGS, describe_notify_lock, find, is_server_wide};
pub use fleet::members::{Fleet, FleetView};
pub(crate) use rule::culprit::{Culprit, fits_pattern};
pub use rule::figures;
pub use rule::finding::{Finding, Judged, Level, Verdict};
pub(crate) use rule::kind::Story;
pub use rule::range::Range;
pub(crate) use rule::remedy::Remedy;
pub use rule::since::Since;
pub(crate) use rule::summary::NextStep;
pub(crate) use rule::summary::StuckJobs;
pub use state::facts::Facts;
pub(crate) use state::jobs::rare::RareJobs;
pub(crate) use state::jobs::schedules::{Schedule, Timing};
pub use state::series;
pub(crate) use state::wake_ups::chain::Break;
pub(crate) use state::wake_ups::missing_link::describe_links;
pub use views::check;
pub use views::runbook;
pub(crate) use views::shown_facts::ShownFacts;
pub use watch::{QueueWatch, Watch};
pub(crate) use watch::{Reconnects, WorkerTotals};
