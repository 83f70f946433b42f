//! Finds `pg_stat_statements`, and what's left to do before this role sees the workers' statements there.

use super::{Error, Session, Used, column};
use crate::text::clean;

/// The function is the extension's own, wherever that's installed.
const STATE: &str = "\
select exists (select from pg_settings where name = 'pg_stat_statements.max') as is_loaded,
       exists (select from pg_settings where name = 'pg_stat_statements.track' and reset_val = 'none') as is_off,
       pg_has_role('pg_read_all_stats', 'usage') as sees_all, quote_ident(current_user) as role,
       f.pronamespace::regnamespace::text as schema, has_schema_privilege(f.pronamespace, 'usage') as may_use,
       has_function_privilege(f.oid, 'execute') as may_call
from (select) one left join (
  select p.oid, p.pronamespace from pg_extension e
  join pg_proc p on p.proname = 'pg_stat_statements' and p.pronamespace = e.extnamespace
  join pg_language l on l.oid = p.prolang and l.lanname = 'c'
  where e.extname = 'pg_stat_statements' limit 1
) f on true";

#[derive(Debug)]
pub(crate) struct StatementStatistics {
    /// `None` if the extension isn't created in this database.
    function: Option<String>,
    is_loaded: bool,
    sees_all: bool,
    /// Whether the server counts no statement, though it could.
    pub is_off: bool,
    /// The statements that would let this role call the function.
    pub grants: Vec<String>,
}

impl StatementStatistics {
    pub(crate) async fn find(session: &Session) -> Result<Self, Error> {
        let row = session.query_catalog_one(STATE, &[]).await?;
        let schema: Option<String> = column(&row, "schema")?;
        let role = clean(column(&row, "role")?);
        let mut grants = Vec::new();
        if let Some(schema) = schema.as_deref().map(clean) {
            if !column::<bool>(&row, "may_use")? {
                grants.push(format!("grant usage on schema {schema} to {role};"));
            }
            if !column::<bool>(&row, "may_call")? {
                grants.push(format!(
                    "grant execute on function {schema}.pg_stat_statements(boolean) to {role};"
                ));
            }
        }
        Ok(Self {
            function: schema.map(|schema| format!("{schema}.pg_stat_statements")),
            is_loaded: column(&row, "is_loaded")?,
            sees_all: column(&row, "sees_all")?,
            is_off: column(&row, "is_off")?,
            grants,
        })
    }

    /// `None` if nothing is missing.
    pub(crate) fn steps(&self) -> Option<String> {
        let mut steps = Vec::new();
        if !self.is_loaded {
            steps.push("add pg_stat_statements to shared_preload_libraries and restart the server");
        }
        if self.function.is_none() {
            steps.push("run `create extension pg_stat_statements` in this database");
        }
        if self.is_off {
            steps.push("set pg_stat_statements.track = top on the server");
        }
        if !self.grants.is_empty() {
            steps.push("let this role use the extension, with the grant that pgwake doctor prints");
        }
        if !self.sees_all {
            steps.push("grant pg_read_all_stats to this role");
        }
        (!steps.is_empty()).then(|| steps.join(", then "))
    }

    /// The function's name in SQL, if this role may call it, and that's safe.
    pub(crate) async fn usable_function(&self, session: &Session) -> Result<&str, Error> {
        let unusable = |why: &str| Err(Error::NotApplicable(why.to_owned()));
        let Some(name) = &self.function else { return unusable("needs the extension pg_stat_statements") };
        if !self.grants.is_empty() {
            return unusable("this role may not use pg_stat_statements; pgwake doctor prints the grant");
        }
        // The owner of the schema could replace the function.
        if !session.untrusted_owners(Used::Function(&format!("{name}(boolean)"))).await?.is_empty() {
            return unusable(
                "another role could replace pg_stat_statements; connect as a role that can only monitor",
            );
        }
        Ok(name)
    }
}
