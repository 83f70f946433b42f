//! What has become of a batch of results.

use std::collections::HashMap;

use super::batch::ChangedRow;
use crate::model::ErrorDetails;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Finished {
    pub recorded: Vec<String>,
    /// Recorded jobs that have now failed for good.
    pub gave_up: Vec<String>,
    /// Unchanged, because another worker has the lease.
    pub lost: Vec<String>,
    /// Unchanged, because another session has the row locked. Try again.
    pub busy: Vec<String>,
    /// Unchanged, because the server rejects this row (a constraint or a trigger).
    pub refused: Vec<(String, ErrorDetails)>,
    /// The new tokens by id, in a table where a renewal changes them.
    pub new_tokens: HashMap<String, String>,
}

impl Finished {
    /// The code of a refusal without an error: the statement has left the row as it was. It's "no data".
    pub(crate) const SKIPPED: &str = "02000";

    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.recorded.extend(other.recorded);
        self.gave_up.extend(other.gave_up);
        self.lost.extend(other.lost);
        self.busy.extend(other.busy);
        self.refused.extend(other.refused);
        self.new_tokens.extend(other.new_tokens);
        self
    }

    pub(super) fn record(&mut self, changed: &[ChangedRow<'_>]) {
        for ChangedRow { claim: (id, _), gave_up, new_token } in changed {
            self.recorded.push(id.clone());
            if *gave_up {
                self.gave_up.push(id.clone());
            }
            if let Some(token) = new_token {
                self.new_tokens.insert(id.clone(), token.clone());
            }
        }
    }

    pub(super) fn refuse(&mut self, id: &str, why: ErrorDetails) {
        self.busy.retain(|other| other != id);
        self.lost.retain(|other| other != id);
        self.refused.push((id.to_owned(), why));
    }

    pub(super) fn refuse_as_skipped(&mut self, id: &str) {
        self.refuse(id, ErrorDetails::new(Some(Self::SKIPPED), "a trigger or policy skipped the update"));
    }
}
