//! `[partner]`: a second table of a library, which an application names independently of the job table.

use serde::{Deserialize, Serialize};

use super::{ActionSql, Library};
use super::{Form, Profile};
use crate::text::{qualified, quote_literal};

/// Placeholders until the table is found. No PostgreSQL identifier can contain a NUL.
pub(super) const PARTNER: &str = "\0partner\0";
pub(super) const PARTNER_LITERAL: &str = "\0partner_literal\0";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct Partner {
    /// With `*`, its usual name. Without, its name.
    pub table: String,
    /// The usual name of the job table that belongs to it. `*` stands for the same text in both.
    pub of: String,
    /// The columns by which it's recognized.
    pub has: Vec<String>,
    /// Whether the user has named the job table.
    #[serde(skip)]
    pub is_queue_named: bool,
}

impl Partner {
    /// The name that the partner of this job table usually has.
    pub(in crate::queue) fn usual_for(&self, job_table: &str) -> Option<String> {
        let (before, after) = self.of.split_once('*')?;
        let star = job_table.strip_prefix(before)?.strip_suffix(after)?;
        Some(self.table.replacen('*', star, 1))
    }
}

/// The table that was found for a [`Partner`].
#[derive(Debug, Default, PartialEq, Eq)]
pub(in crate::queue) struct FoundPartner {
    pub table: Option<String>,
    /// Why actions can't rely on it, and what to do.
    pub doubt: Option<String>,
}

impl Profile {
    /// A copy whose SQL names this partner.
    pub(in crate::queue) fn with_partner(&self, found: &FoundPartner) -> Self {
        let mut named = self.clone();
        if let Form::Sql(library) = &mut named.form {
            library.set_partner(&self.schema, found);
        }
        named
    }
}

impl Library {
    /// Fills in the partner's name. If there's doubt about it, the actions that use it are refused.
    pub(in crate::queue) fn set_partner(&mut self, schema: &str, found: &FoundPartner) {
        let Some(partner) = self.partner.take() else { return };
        if let Some(doubt) = &found.doubt {
            for action in self.actions_mut() {
                let as_text = serde_json::to_string(action).unwrap_or_default();
                if as_text.contains("\\u0000partner") {
                    *action = ActionSql { refuse: Some(doubt.clone()), ..ActionSql::default() };
                }
            }
        }
        let name = qualified(schema, found.table.as_ref().unwrap_or(&partner.table));
        let literal = if found.table.is_some() { quote_literal(&name) } else { "null".to_owned() };
        let fill = |text: &str| Some(text.replace(PARTNER, &name).replace(PARTNER_LITERAL, &literal));
        if let Some(filled) = self.with_texts(&fill) {
            *self = filled;
        }
    }
}
