//! Checks the plans of the statements that pgwake would run on a queue. EXPLAIN without ANALYZE executes nothing.

use futures_util::future::join_all;
use serde_json::Value;
use tokio::join;

use crate::model::Trouble;
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::plans::{
    AS_MONITOR, Affordable, PresentIndexes, flaw, partial_indexes, relations, scans, sizes,
};
use crate::queue::sql::{Shown, Usage};
use crate::queue::statement::parameters::WANTED_ID;
use crate::queue::statement::{Statement, required};
use crate::text::clean_block;

/// Statements that are explained together. Each of them would wait for a lock on the table.
const TOGETHER: usize = 16;

/// Sample ids. Any type of id column accepts one of them.
const IDS: [&str; 6] = [
    "'1'",
    "'00000000-0000-0000-0000-000000000000'",
    "'a/00000000-0000-0000-0000-000000000000'",
    "'a/1'",
    "'(0,1)'",
    "'2000-01-01'",
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckedStatement {
    pub name: String,
    pub sql: String,
    /// Whether the monitor runs this statement for every sample.
    pub pass: bool,
    pub flaw: Option<String>,
    pub trouble: Option<String>,
    /// Whether no index finds its rows, however small the table is.
    pub scans_table: bool,
    /// Its plan, as EXPLAIN gives it in JSON. Null if it wasn't explained.
    pub(crate) plan: Value,
}

impl CheckedStatement {
    pub(crate) fn refused(name: String, sql: &str, why: String) -> Self {
        let (sql, trouble) = (clean_block(sql), Some(why));
        Self { name, sql, pass: false, flaw: None, trouble, scans_table: false, plan: Value::Null }
    }

    /// A line for each node of the plan.
    pub(crate) fn plan_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        crate::queue::plans::walk(&self.plan, &mut |node| {
            let words = ["Node Type", "Index Name", "Relation Name"].map(|key| node[key].as_str());
            lines.extend(
                words[0].map(|_| clean_block(&words.into_iter().flatten().collect::<Vec<_>>().join(" "))),
            );
        });
        lines
    }
}

impl Queue {
    /// Explains the queue's statements, except those of workers.
    ///
    /// Fails only if the session is lost, or a table is locked. A rejected statement is reported in [`CheckedStatement::trouble`].
    pub async fn check(&self, session: &Session) -> Result<Vec<CheckedStatement>, Error> {
        let mut out = Vec::new();
        for some in self.inner.sql.shown().chunks(TOGETHER) {
            for checked in join_all(some.iter().map(|shown| self.check_one(session, shown))).await {
                out.push(checked?);
            }
        }
        Ok(out)
    }

    async fn check_one(&self, session: &Session, shown: &Shown<'_>) -> Result<CheckedStatement, Error> {
        let mut checked = CheckedStatement {
            sql: clean_block(shown.statement.text()),
            pass: matches!(shown.usage, Usage::EveryPass(_)),
            flaw: None,
            trouble: None,
            scans_table: false,
            plan: Value::Null,
            name: shown.name.clone(),
        };
        match self.explain(session, shown.usage, shown.statement).await {
            Ok(Some(plan)) => {
                let plan = &plan[0]["Plan"];
                let names = relations(plan);
                let (sizes, partial) = join!(sizes(session, &names), partial_indexes(session, plan));
                checked.flaw = flaw(plan, &sizes?, Affordable::every_second(&self.inner.library));
                checked.plan = plan.clone();
                checked.scans_table = scans(plan, &self.profile().table, &partial?);
            }
            Ok(None) => {}
            Err(e) if e.is_session_lost() || e.trouble() == Trouble::Locked => return Err(e),
            Err(e) => checked.trouble = Some(e.to_string()),
        }
        Ok(checked)
    }

    /// Whether the oldest ready job is found without passing over a large table.
    pub(crate) async fn is_oldest_cheap(&self, session: &Session) -> Result<bool, Error> {
        let plan = required(&self.inner.sql.oldest_ready)?.plan(session, AS_MONITOR, &[]).await?;
        let plan = &plan[0]["Plan"];
        let sizes = sizes(session, &relations(plan)).await?;
        Ok(flaw(plan, &sizes, Affordable::every_second(&self.inner.library)).is_none())
    }

    /// The indexes that the profile suggests for its figures, and that the table lacks.
    pub(crate) async fn suggested_indexes(&self, session: &Session) -> Vec<&str> {
        let present = PresentIndexes::read(session, &self.profile().relation()).await;
        let mut missing = Vec::new();
        for figure in ["ready", "running", "failed"] {
            if let Some(sql) = self.inner.library.index_for(figure)
                && !present.has(sql)
            {
                missing.push(sql.as_str());
            }
        }
        missing
    }

    async fn explain(
        &self,
        session: &Session,
        usage: Usage,
        statement: &Statement,
    ) -> Result<Option<Value>, Error> {
        let (Usage::EveryPass(examples) | Usage::Sometimes(examples)) = usage else { return Ok(None) };
        session.doubt(statement.text());
        let mut last = None;
        for id in IDS.into_iter().filter(|id| self.inner.description.id.could_be(id.trim_matches('\''))) {
            let examples = [examples, &[WANTED_ID.with(id)]].concat();
            match statement.plan(session, AS_MONITOR, &examples).await {
                Ok(plan) => return Ok(Some(plan)),
                // The id column has a different type, so try the next sample.
                Err(e) if e.is_about_a_row() => last = Some(e),
                Err(e) => return Err(e),
            }
        }
        last.map_or(Ok(None), Err)
    }
}
