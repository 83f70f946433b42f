//! The pages on which lists look for the jobs of a state that has no index. The sampler finds them.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::sql::places_param;
use crate::model::JobState;
use crate::postgres::{Error, Param, Session};
use crate::queue::Queue;
use crate::queue::plans::{AS_MONITOR, figures_of};

pub(crate) type Places = BTreeMap<JobState, StatePlaces>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StatePlaces {
    /// The pages with the first jobs of a list come first.
    pub pages: Vec<i64>,
    /// Whether no other page is known to have such jobs, or is still unread.
    pub is_whole: bool,
}

static NO_PAGES: Vec<i64> = Vec::new();

/// The states whose places a statement has as parameters.
fn states_of(sql: &str) -> impl Iterator<Item = JobState> {
    let has_any = sql.contains("pgwake_range");
    let has =
        move |state: &JobState| has_any && sql.contains(&format!("${}::int8[]", places_param(*state)));
    JobState::ALL.into_iter().filter(has)
}

/// Explains a statement that may have places.
pub(in crate::queue) async fn explain_with_places(
    session: &Session,
    sql: &str,
    params: &[(&str, &str)],
) -> Result<Value, Error> {
    let mut params = params.to_vec();
    if let Some(last) = states_of(sql).last() {
        params.resize(places_param(last), ("int8[]", "'{0}'"));
    }
    session.explain(AS_MONITOR, sql, &params).await
}

impl Queue {
    #[must_use]
    pub(crate) fn with_places(&self, places: Places) -> Self {
        Self { places: Arc::new(places), ..self.clone() }
    }

    /// Whether lists need places to find the jobs of this state.
    pub(crate) fn is_placed(&self, state: JobState) -> bool {
        self.inner.missing.placed().contains(&state)
    }

    /// Whether any list needs places.
    pub(crate) fn needs_places(&self) -> bool {
        !self.inner.missing.placed().is_empty()
    }

    /// Whether a list of this state may lack jobs, however short it is.
    pub(crate) fn may_miss(&self, state: JobState) -> bool {
        self.is_placed(state) && self.places.get(&state).is_none_or(|places| !places.is_whole)
    }

    /// Whether the places of this state are worth reading, or show that it has no jobs.
    pub(super) fn has_places(&self, state: JobState) -> bool {
        let places = self.places.get(&state);
        self.is_placed(state) && places.is_some_and(|places| places.is_whole || !places.pages.is_empty())
    }

    /// Fails with the reason why no list can show the jobs of this state.
    pub(super) fn ensure_listed(&self, state: JobState) -> Result<(), Error> {
        if self.has_places(state) {
            return Ok(());
        }
        figures_of(state).first().map_or(Ok(()), |figure| self.ensure_shown(*figure))
    }

    /// Runs a statement that may have places.
    pub(in crate::queue) async fn query(
        &self,
        session: &Session,
        sql: &str,
        params: &[Param<'_>],
    ) -> Result<Vec<Row>, Error> {
        let mut params = params.to_vec();
        for state in states_of(sql) {
            params.resize(places_param(state) - 1, (&NO_PAGES, Type::INT8_ARRAY));
            params.push((
                self.places.get(&state).map_or(&NO_PAGES, |places| &places.pages),
                Type::INT8_ARRAY,
            ));
        }
        session.query(sql, &params).await
    }
}
