//! The list of a queue's statements: their names, who runs them, and examples of their parameters.

use crate::queue::observe::ActivityStatements;
use crate::queue::profile::ActionCase;
use crate::queue::statement::parameters::LIMIT;
use crate::queue::statement::{Example, Statement};
use Usage::{EveryPass, Sometimes, Work};

const FIRST_ROWS: &[Example<'_>] = &[LIMIT.with("20")];
const FEW_ROWS: &[Example<'_>] = &[LIMIT.with("101")];
const MANY_ROWS: &[Example<'_>] = &[LIMIT.with("100000")];

/// When a statement runs, and the values of its parameters that differ from their usual examples.
#[derive(Clone, Copy, Debug)]
pub(in crate::queue) enum Usage {
    /// In the sampler's fast pass.
    EveryPass(&'static [Example<'static>]),
    /// In the slow pass, or when a person asks.
    Sometimes(&'static [Example<'static>]),
    /// In a worker or a producer. Its plan isn't checked.
    Work,
}

pub(in crate::queue) struct Shown<'a> {
    pub name: String,
    pub statement: &'a Statement,
    pub usage: Usage,
}

impl<'a> Shown<'a> {
    fn of(name: &str, statement: &'a Option<Statement>, usage: Usage) -> Option<Self> {
        Some(Self { name: name.to_owned(), statement: statement.as_ref()?, usage })
    }
}

/// Defines [`Statements`]. `pgwake profile check` leaves out the internal ones.
macro_rules! statements {
    (shown { $($shown:ident: $usage:expr,)* } internal { $($internal:ident)* }) => {
        /// A queue's statements. Its profile and its indexes decide which ones it has.
        #[derive(Clone, Debug, Default)]
        pub(in crate::queue) struct Statements {
            $(pub $shown: Option<Statement>,)*
            $(pub $internal: Option<Statement>,)*
            /// Changes jobs. In the order of [`ActionCase::ALL`].
            pub change: [Option<Statement>; ActionCase::ALL.len()],
            /// Finds the jobs that are still as they were shown, and the rules that match them. In the order of [`ActionCase::ALL`].
            pub foresee: [Option<Statement>; ActionCase::ALL.len()],
            /// Finds the jobs for an action. In the order of [`ActionCase::ALL`].
            pub matching: [Option<Statement>; ActionCase::ALL.len()],
            pub activity: ActivityStatements,
        }

        impl Statements {
            /// How many are [`Usage::EveryPass`].
            pub(in crate::queue) const IN_PASS: u32 = 0 $(+ matches!($usage, EveryPass(_)) as u32)*;

            pub(in crate::queue) fn internal(&self) -> Vec<(String, &Statement)> {
                let all = [$((stringify!($internal).to_owned(), &self.$internal)),*];
                all.into_iter().filter_map(|(name, sql)| Some((name, sql.as_ref()?))).chain(self.activity.named()).collect()
            }

            fn listed(&self) -> Vec<Shown<'_>> {
                [$(Shown::of(stringify!($shown), &self.$shown, $usage)),*].into_iter().flatten().collect()
            }
        }
    };
}

statements! {
    shown {
        claim: Work,
        claim_types: Work,
        undo_claim: Work,
        payload: Work,
        earliest: Work,
        earliest_types: Work,
        done: Work,
        done_at_once: Work,
        failed: Work,
        defer: Work,
        give_back: Work,
        renew: Work,
        still: Work,
        still_alive: Work,
        remove: Work,
        remove_at_once: Work,
        prune: Work,
        prune_after: Work,
        find_to_change: Sometimes(&[]),
        counts: EveryPass(&[]),
        oldest_ready: EveryPass(&[]),
        next_scheduled: EveryPass(&[]),
        leases: EveryPass(&[]),
        locked_rows: EveryPass(FIRST_ROWS),
        inconsistent: Sometimes(FEW_ROWS),
        enqueue: Work,
        enqueue_quiet: Work,
        jobs: Sometimes(MANY_ROWS),
        job: Sometimes(&[]),
        job_with_payload: Sometimes(&[]),
    }
    internal {
        claim_waiting claim_waiting_types claim_due_at claim_due_at_types claim_one pick pick_types
        claim_listed claim_listed_types due_types at_limit at_limit_types
        earliest_waiting earliest_waiting_types counts_from_marks mark_scratch tally first_of_type job_lockers ahead
        match_given_up job_log whole_row row_excerpt
    }
}

impl Statements {
    /// Those that this queue has, without the internal ones.
    pub(in crate::queue) fn shown(&self) -> Vec<Shown<'_>> {
        let mut all = self.listed();
        for case in ActionCase::ALL {
            let name = case.key();
            all.extend(Shown::of(
                &format!("match_{name}"),
                &self.matching[case as usize],
                Sometimes(MANY_ROWS),
            ));
            all.extend(Shown::of(name, &self.change[case as usize], Sometimes(&[])));
        }
        all
    }

    pub(in crate::queue) fn named(&self) -> Vec<(String, &str)> {
        self.shown().into_iter().map(|shown| (shown.name, shown.statement.text())).collect()
    }
}
