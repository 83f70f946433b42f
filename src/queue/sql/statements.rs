//! The list of a queue's statements: their names, who runs them, and examples of their parameters.

use super::filter_params::EXAMPLES as MATCHING;
use crate::queue::observe::ActivityStatements;
use crate::queue::profile::ActionCase;
use Usage::{EveryPass, Sometimes, Work};

/// The type of a parameter, and a value for EXPLAIN.
pub(in crate::queue) type Example = (&'static str, &'static str);

/// Stands for an id of whatever type the table has.
pub(in crate::queue) const ANY_ID: Example = ("text", "{id}");
const TEXT: Example = ("text", "'x'");
const HEAD: Example = ("float8", "'-infinity'");
const NO: Example = ("bool", "false");

pub(in crate::queue) const GROUPS: &[Example] = &[
    ("int8", "1000"),
    HEAD,
    HEAD,
    ("int8", "50"),
    ("int8[]", "array_fill(10001, array[7])"),
    ("int8[]", "'{0}'"),
    ("int8", "1"),
    ("int8", "-1"),
];
const CHANGE: &[Example] =
    &[("text[]", "array['(0,1)']"), ("text[]", "array['1 1']"), NO, NO, TEXT, TEXT, TEXT, TEXT];

/// When a statement runs.
#[derive(Clone, Copy, Debug)]
pub(in crate::queue) enum Usage {
    /// In the sampler's fast pass.
    EveryPass(&'static [Example]),
    /// In the slow pass, or when a person asks.
    Sometimes(&'static [Example]),
    /// In a worker or a producer. Its plan isn't checked.
    Work,
}

pub(in crate::queue) struct Shown<'a> {
    pub name: String,
    pub sql: &'a str,
    pub usage: Usage,
}

/// Defines [`Statements`]. `pgwake profile check` leaves out the internal ones.
macro_rules! statements {
    (shown { $($shown:ident: $usage:expr,)* } internal { $($internal:ident)* }) => {
        /// A queue's statements. An empty string means unavailable. The builder methods document the parameters.
        #[derive(Clone, Debug, Default)]
        pub(in crate::queue) struct Statements {
            $(pub $shown: String,)*
            $(pub $internal: String,)*
            /// Changes jobs. In the order of [`ActionCase::ALL`].
            pub change: [String; ActionCase::ALL.len()],
            /// Finds the jobs that are still as they were shown, and the rules that match them. In the order of [`ActionCase::ALL`].
            pub foresee: [String; ActionCase::ALL.len()],
            /// Finds the jobs for an action. In the order of [`ActionCase::ALL`].
            pub matching: [String; ActionCase::ALL.len()],
            pub activity: ActivityStatements,
        }

        impl Statements {
            /// How many are [`Usage::EveryPass`].
            pub(in crate::queue) const IN_PASS: u32 = 0 $(+ matches!($usage, EveryPass(_)) as u32)*;

            pub(in crate::queue) fn internal(&self) -> Vec<(String, &str)> {
                let all = [$((stringify!($internal).to_owned(), self.$internal.as_str())),*];
                all.into_iter().filter(|(_, sql)| !sql.is_empty()).chain(self.activity.named()).collect()
            }

            fn listed(&self) -> Vec<Shown<'_>> {
                vec![$(Shown { name: stringify!($shown).to_owned(), sql: &self.$shown, usage: $usage }),*]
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
        find_to_change: Sometimes(&[ANY_ID]),
        counts: EveryPass(GROUPS),
        oldest_ready: EveryPass(&[HEAD]),
        next_scheduled: EveryPass(&[]),
        leases: EveryPass(&[("int8", "1000"), HEAD]),
        locked_rows: EveryPass(&[("int8", "20"), HEAD]),
        inconsistent: Sometimes(&[("int8", "101")]),
        enqueue: Work,
        enqueue_quiet: Work,
        jobs: Sometimes(MATCHING),
        job: Sometimes(&[ANY_ID]),
        job_with_payload: Sometimes(&[ANY_ID]),
    }
    internal {
        claim_waiting claim_waiting_types claim_due_at claim_due_at_types claim_one pick pick_types
        claim_listed claim_listed_types due_types
        earliest_waiting earliest_waiting_types counts_from_marks mark_scratch tally first_of_type job_lockers ahead
        match_given_up job_log whole_row row_excerpt
    }
}

impl Statements {
    /// Those that this queue has, without the internal ones.
    pub(in crate::queue) fn shown(&self) -> Vec<Shown<'_>> {
        let mut all = self.listed();
        for case in ActionCase::ALL {
            let name = case.key().to_owned();
            all.push(Shown {
                name: format!("match_{name}"),
                sql: &self.matching[case as usize],
                usage: Sometimes(MATCHING),
            });
            all.push(Shown { name, sql: &self.change[case as usize], usage: Sometimes(CHANGE) });
        }
        all.retain(|statement| !statement.sql.is_empty());
        all
    }

    pub(in crate::queue) fn named(&self) -> Vec<(String, &str)> {
        self.shown().into_iter().map(|statement| (statement.name, statement.sql)).collect()
    }
}
