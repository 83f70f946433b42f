//! Runs one statement with parameters, behind its guard and in as few round trips as possible.

use std::time::Duration;

use futures_util::FutureExt;
use parking_lot::Mutex;
use tokio::join;
use tokio::time::timeout;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Row, Statement};

use super::error::{Error, sqlstate};
use super::guard::Guard;
use super::{DEADLINE, Param, Session};
use crate::model::ErrorDetails;

/// Time limit of a long read that a person waits for.
const PATIENCE: Duration = Duration::from_secs(60);

/// It's dropped when its statement is sent, which may first wait for a check of owners. So another statement can follow it.
pub(crate) type SendSignal = Option<tokio::sync::oneshot::Sender<()>>;

impl Session {
    /// Runs one statement. It's unnamed (unless `plan_once` is in effect), so it works behind poolers. Fails if the
    /// server refuses it, the session ends, or the deadline passes.
    pub async fn query(&self, sql: &str, params: &[Param<'_>]) -> Result<Vec<Row>, Error> {
        self.query_in_turn(sql, params, None).await
    }

    pub(crate) async fn query_in_turn(
        &self,
        sql: &str,
        params: &[Param<'_>],
        turn: SendSignal,
    ) -> Result<Vec<Row>, Error> {
        // Boxed, or every future that runs statements grows by this one, and overflows the stack of a debug build.
        let rows = Box::pin(self.approve_and_run(sql, params, turn)).await;
        if let Err(error) = &rows {
            self.doubts.note_failure(sql, error);
            let is_limit =
                matches!(error.sqlstate(), Some(sqlstate::QUERY_CANCELED | sqlstate::LOCK_NOT_AVAILABLE));
            if !is_limit && let Some(plans) = &self.plans {
                // The table may have changed.
                plans.lock().remove(sql);
            }
        }
        rows
    }

    /// Checks the owners of a statement that will run soon, so that it then takes one round trip. An error waits until then.
    pub(crate) async fn approve_ahead(&self, sql: &str, types: &[&str]) {
        let _ = Box::pin(self.approve(sql, types)).await;
    }

    pub async fn query_one(&self, sql: &str, params: &[Param<'_>]) -> Result<Row, Error> {
        first_row(self.query(sql, params).await?)
    }

    /// Runs a read that may return many rows, and that a person waits for. The server's time limit includes sending the
    /// rows, so a slow link or a busy client uses it up, too. A guest keeps its usual limit, because it holds up its host.
    pub(crate) async fn query_patiently(&self, sql: &str, params: &[Param<'_>]) -> Result<Vec<Row>, Error> {
        if self.is_guest() {
            return self.query(sql, params).await;
        }
        let types: Vec<&str> = params.iter().map(|(_, of)| of.name()).collect();
        let guard = Box::pin(self.approve(sql, &types)).await?;
        let setup = format!("{}set local statement_timeout = {}; ", guard.to_sql(), PATIENCE.as_millis());
        let run = self.run_in_transaction(&setup, None, sql, None, params);
        Box::pin(self.within(PATIENCE + DEADLINE, run)).await
    }

    /// Runs a statement at once, without the check of owners. It must name nothing outside `pg_catalog`, and no part of
    /// its text may come from a profile or a database.
    pub(crate) async fn query_catalog(&self, sql: &str, params: &[Param<'_>]) -> Result<Vec<Row>, Error> {
        let plan = self.known_plan(sql);
        let guard = Guard::default();
        let run = self.run_guarded(&guard, sql, plan.as_ref(), params);
        Box::pin(self.within(DEADLINE, async { join!(biased; run, self.plan(sql, params)).0 })).await
    }

    pub(crate) async fn query_catalog_one(&self, sql: &str, params: &[Param<'_>]) -> Result<Row, Error> {
        first_row(self.query_catalog(sql, params).await?)
    }

    async fn approve_and_run(
        &self,
        sql: &str,
        params: &[Param<'_>],
        turn: SendSignal,
    ) -> Result<Vec<Row>, Error> {
        let types: Vec<&str> = params.iter().map(|(_, of)| of.name()).collect();
        if self.doubts.contains(sql) {
            self.approve(sql, &types).await?;
        }
        // Preparing runs nothing, so it needn't wait for the approval.
        let (guard, plan) =
            join!(biased; self.approve(sql, &types), self.within(DEADLINE, self.plan(sql, params)));
        drop(turn);
        self.within(DEADLINE, self.run_guarded(&guard?, sql, plan?.as_ref(), params)).await
    }

    async fn run_guarded(
        &self,
        guard: &Guard,
        sql: &str,
        plan: Option<&Statement>,
        params: &[Param<'_>],
    ) -> Result<Vec<Row>, tokio_postgres::Error> {
        if !guard.index_setup.is_empty() {
            return self.run_in_transaction(&guard.to_sql(), None, sql, plan, params).await;
        }
        let Some(check) = guard.check() else {
            if self.settings.is_shared() {
                return self.run_in_transaction("", None, sql, plan, params).await;
            }
            return self.send(sql, plan, params).await;
        };
        if let Some(check) = self.known_plan(&check) {
            return self.run_in_transaction(&guard.locks, Some(&check), sql, plan, params).await;
        }
        // The guard goes as text now, and is prepared for later.
        let as_text = guard.to_sql();
        join!(biased; self.run_in_transaction(&as_text, None, sql, plan, params), self.plan(&check, &[])).0
    }

    pub(super) fn within<T>(
        &self,
        deadline: Duration,
        run: impl Future<Output = Result<T, tokio_postgres::Error>>,
    ) -> impl Future<Output = Result<T, Error>> {
        timeout(deadline, run)
            .map(move |done| done.map_err(|_| Error::Deadline(deadline))?.map_err(|e| self.reason(e)))
    }

    /// From now on, prepares each statement once and reuses its plan. Meant for sessions that repeat the same few
    /// statements. Has no effect behind a pooler.
    pub fn plan_once(&mut self) {
        self.keep_statements("force_generic_plan");
    }

    /// From now on, sends the text of each statement only once, but plans it for its values each time.
    pub(crate) fn send_once(&mut self) {
        self.keep_statements("force_custom_plan");
    }

    fn keep_statements(&mut self, plan_cache_mode: &str) {
        if !self.settings.is_shared() {
            self.set_ahead(&[("plan_cache_mode", plan_cache_mode)]);
            self.plans = Some(Mutex::default());
        }
    }

    /// A prepared statement fails once the type of one of its columns has changed.
    pub(crate) fn forget_plans(&self) {
        if let Some(plans) = &self.plans {
            plans.lock().clear();
        }
    }

    fn known_plan(&self, sql: &str) -> Option<Statement> {
        self.plans.as_ref()?.lock().get(sql)?.clone()
    }

    /// Preparing takes a round trip, so a statement is prepared only when it comes for the second time.
    async fn plan(
        &self,
        sql: &str,
        params: &[Param<'_>],
    ) -> Result<Option<Statement>, tokio_postgres::Error> {
        let Some(plans) = &self.plans else { return Ok(None) };
        let known = plans.lock().get(sql).cloned();
        match known {
            Some(Some(plan)) => return Ok(Some(plan)),
            Some(None) => {}
            None => {
                plans.lock().insert(sql.to_owned(), None);
                return Ok(None);
            }
        }
        let types: Vec<Type> = params.iter().map(|(_, of)| of.clone()).collect();
        let plan = self.client.prepare_typed(sql, &types).await?;
        plans.lock().insert(sql.to_owned(), Some(plan.clone()));
        Ok(Some(plan))
    }

    pub(super) async fn send(
        &self,
        sql: &str,
        plan: Option<&Statement>,
        params: &[Param<'_>],
    ) -> Result<Vec<Row>, tokio_postgres::Error> {
        let Some(plan) = plan else {
            return self.stopwatch.time(self.client.query_typed(&self.with_comment(sql), params)).await;
        };
        let values: Vec<&(dyn ToSql + Sync)> = params.iter().map(|(value, _)| *value).collect();
        self.stopwatch.time(self.client.query(plan, &values)).await
    }
}

pub(super) fn first_row(rows: Vec<Row>) -> Result<Row, Error> {
    let no_row = || Error::Statement(ErrorDetails::new(Some("02000"), "no row came back"));
    rows.into_iter().next().ok_or_else(no_row)
}
