//! What's left to do before this role sees the workers' statements in `pg_stat_statements`.

use super::{Error, Session, column};

const STATE: &str = "\
select exists (select from pg_settings where name = 'pg_stat_statements.max') as is_loaded,
       exists (select from pg_extension where extname = 'pg_stat_statements') as is_created,
       pg_has_role('pg_read_all_stats', 'usage') as sees_all";

impl Session {
    /// `None` if nothing is missing.
    pub(crate) async fn steps_to_statement_statistics(&self) -> Result<Option<String>, Error> {
        let row = self.query_catalog_one(STATE, &[]).await?;
        let mut steps = Vec::new();
        if !column::<bool>(&row, "is_loaded")? {
            steps.push("add pg_stat_statements to shared_preload_libraries and restart the server");
        }
        if !column::<bool>(&row, "is_created")? {
            steps.push("run `create extension pg_stat_statements` in this database");
        }
        if !column::<bool>(&row, "sees_all")? {
            steps.push("grant pg_read_all_stats to this role");
        }
        Ok((!steps.is_empty()).then(|| steps.join(", then ")))
    }
}
