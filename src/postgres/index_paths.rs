//! Tables with an index whose function calls another one without its schema.
//!
//! The planner inlines such a function when it loads the index, so under our search_path no statement on the table can be
//! planned. The backend keeps what it has loaded. So a statement without functions or operators is planned first, with the
//! schema in the path. Our own statements never see that path.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::Session;
use crate::text::quote_ident;

/// The schema for each quoted relation.
#[derive(Debug, Default)]
pub(super) struct IndexPaths(Mutex<BTreeMap<String, String>>);

impl IndexPaths {
    /// The statements that must run before `sql`, in its transaction. They return no rows.
    pub(super) fn setup_for(&self, sql: &str) -> String {
        let mut setup = String::new();
        for (relation, schema) in self.0.lock().iter() {
            if sql.contains(relation) {
                setup += &format!(
                    "set local search_path = pg_catalog, {}, pg_temp; select from {relation} limit 0; \
                     set local search_path = pg_catalog, pg_temp; ",
                    quote_ident(schema)
                );
            }
        }
        setup
    }
}

impl Session {
    /// From now on, the functions of this table's indexes find those of `schema`. `None` ends that.
    pub(crate) fn set_index_schema(&self, relation: &str, schema: Option<&str>) {
        let mut all = self.index_paths.0.lock();
        match schema {
            Some(schema) => all.insert(relation.to_owned(), schema.to_owned()),
            None => all.remove(relation),
        };
    }
}
