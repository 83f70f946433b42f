//! The pages on which lists look for the jobs of a state that has no index. The sampler finds them.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio_postgres::Row;

use crate::model::JobState;
use crate::postgres::{Error, Param, Session};
use crate::queue::Queue;
use crate::queue::observe::sql::pages_of;
use crate::queue::plans::figures_of;
use crate::queue::statement::{Named, Statement};

pub(crate) type Places = BTreeMap<JobState, StatePlaces>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StatePlaces {
    /// The pages with the first jobs of a list come first.
    pub pages: Vec<i64>,
    /// Whether no other page is known to have such jobs, or is still unread.
    pub is_whole: bool,
}

static NO_PAGES: Vec<i64> = Vec::new();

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
    pub(in crate::queue::observe) fn has_places(&self, state: JobState) -> bool {
        let places = self.places.get(&state);
        self.is_placed(state) && places.is_some_and(|places| places.is_whole || !places.pages.is_empty())
    }

    /// Fails with the reason why no list can show the jobs of this state.
    pub(in crate::queue::observe) fn ensure_listed(&self, state: JobState) -> Result<(), Error> {
        if self.has_places(state) {
            return Ok(());
        }
        figures_of(state).first().map_or(Ok(()), |figure| self.ensure_shown(*figure))
    }

    /// Runs a statement that may have places.
    pub(in crate::queue) async fn query(
        &self,
        session: &Session,
        statement: &Statement,
        values: &[Named<Param<'_>>],
    ) -> Result<Vec<Row>, Error> {
        statement.rows(session, &self.values_and_places(values)).await
    }

    pub(in crate::queue) fn values_and_places<'a>(
        &'a self,
        values: &[Named<Param<'a>>],
    ) -> Vec<Named<Param<'a>>> {
        let mut values = values.to_vec();
        for state in self.inner.missing.placed() {
            values.push(
                pages_of(*state).is(self.places.get(state).map_or(&NO_PAGES, |places| &places.pages)),
            );
        }
        values
    }
}
