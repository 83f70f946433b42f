//! Recognizes the column that records when a job was created. It belongs to the application, so no update writes it.

use super::{Profile, Role, Shape, WorkTable};
use crate::text::clean;

/// Names that mean the time of creation, in lower case and without underscores.
const CREATED: &str = "created createdat createdon createdtime createddate createtime createdate creationtime \
                       creationdate datecreated timecreated";
/// Names that mean the time of creation unless the profile names another column for that.
const ADDED: &str = "insertedat insertedon inserted enqueuedat enqueuedon queuedat addedat";

/// `named` is the profile's column for the time of creation.
pub(in crate::queue) fn records_creation(column: &str, named: Option<&str>) -> bool {
    let plain = column.replace('_', "").to_lowercase();
    let is_among = |names: &str| names.split(' ').any(|name| name == plain);
    named.map_or_else(|| is_among(ADDED), |name| name == column) || is_among(CREATED)
}

pub(super) fn why_fixed(run_at: &str) -> String {
    format!("the due time is the column {}, which records when a job was created", clean(run_at))
}

impl Profile {
    /// The time of creation of the row `t`, in SQL that depends on no setting of the session.
    pub(in crate::queue) fn stored_creation(&self, shape: &Shape) -> Option<String> {
        let layout = self.layout()?;
        let is_fixed = |name: &str| {
            let is_kept =
                |role| matches!(role, Role::Id | Role::CreatedAt | Role::RunAt | Role::RunAtUnset);
            layout.roles().all(|(role, column)| column != name || is_kept(role))
        };
        let named = layout.column(Role::CreatedAt).and_then(|name| shape.column(name));
        let by_name = shape.columns.iter().filter(|c| c.kind.is_time() && records_creation(&c.name, None));
        let column = named.into_iter().chain(by_name).find(|column| is_fixed(&column.name))?;
        let value = column.stored_sql();
        Some(if column.kind.is_time() { format!("extract(epoch from {value})") } else { value })
    }
}

impl WorkTable<'_> {
    pub(super) fn records_creation(self, column: &str) -> bool {
        records_creation(column, self.column(Role::CreatedAt))
    }

    /// The reason for refusing to set a due time, if that's the time of creation.
    pub(in crate::queue) fn why_run_at_is_fixed(self) -> Option<String> {
        let run_at = self.required(Role::RunAt);
        self.records_creation(run_at).then(|| why_fixed(run_at))
    }
}
