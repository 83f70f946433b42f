//! What the check of owners puts before a statement.

/// SQL that runs before a statement in the same transaction, and returns no rows. It fails if a name now resolves to
/// another relation, or the relation's owner or triggers changed. Empty for catalog-only reads.
#[derive(Clone, Debug, Default)]
pub(super) struct Guard {
    /// Statements that lock the relations which an untrusted role could change.
    pub locks: String,
    /// A condition for each relation. It's false, or raises an error.
    pub conditions: Vec<String>,
    /// Statements that follow the check, and load the indexes that need a search_path.
    pub index_setup: String,
}

impl Guard {
    /// The select that follows the locks.
    pub(super) fn check(&self) -> Option<String> {
        (!self.conditions.is_empty()).then(|| format!("select where {}", self.conditions.join(" or ")))
    }

    pub(super) fn to_sql(&self) -> String {
        self.check().map(|check| format!("{}{check}; ", self.locks)).unwrap_or_default() + &self.index_setup
    }

    pub(super) fn and(mut self, other: Self) -> Self {
        self.locks.push_str(&other.locks);
        self.conditions.extend(other.conditions);
        self
    }
}
