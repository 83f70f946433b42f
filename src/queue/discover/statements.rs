//! Collects the statements of a queue from those who run them.

use super::work_plan::WorkPlan;
use crate::postgres::{Error, Session};
use crate::queue::observe::place_states;
use crate::queue::plans::MissingFigures;
use crate::queue::profile::WorkTable;
use crate::queue::sql::{Builder, Ids, LibraryBuilder, SentRows, Statements, Types};
use crate::queue::{Inner, Queue};

impl Statements {
    pub(super) fn build(builder: &LibraryBuilder<'_>, missing: &MissingFigures, plan: &WorkPlan) -> Self {
        let mut all = builder.with_actions(builder.monitor_statements(missing), missing);
        if let Some(p) = builder.plain_table() {
            let plain = Builder { p, types: builder.types, work: None };
            all = plain.with_work(plain.with_plain_figures(all, missing));
        }
        if let Some(work) = plan.sql() {
            all = Builder {
                p: WorkTable::of(builder.p, &work.layout),
                types: builder.types,
                work: Some(work),
            }
            .with_layout_work(work, all);
        }
        all
    }
}

impl Queue {
    /// The same queue for a table whose indexes are too slow, as they are with a million dead rows.
    pub(crate) async fn without_indexes(&self, session: &Session) -> Result<Self, Error> {
        let (builder, old) = (self.builder(), &*self.inner);
        let mut missing = old.missing.clone();
        let figures = builder.trials().into_iter().map(|(figure, _)| figure);
        missing.avoid_indexes(figures, "counting takes the server too long");
        place_states(session, &builder, &mut missing).await?;
        Ok(self.rebuilt(missing, old.types.clone()))
    }

    /// Stands in for the queue while its profile doesn't fit its table.
    pub(super) fn without_figures(&self, why: &str) -> Self {
        self.rebuilt(MissingFigures::of_misfit(why), self.inner.types.clone())
    }

    /// The same queue, with claims that also return whole rows, or that keep the order.
    pub(crate) fn with_claims(&self, sent_rows: SentRows, keeps_order: bool, ids: Ids) -> Self {
        let mut types = Types { sent_rows, keeps_order, ids, ..self.inner.types.clone() };
        // A child table may have a row with the same id at the same place.
        types.is_partitioned |= ids == Ids::MayRepeat;
        self.rebuilt(self.inner.missing.clone(), types)
    }

    fn rebuilt(&self, missing: MissingFigures, types: Types) -> Self {
        let old = &*self.inner;
        let builder = LibraryBuilder::new(&old.profile, &old.library, &types, &old.description);
        Self::of(Inner {
            last_count: Default::default(),
            channel_of_workers: old.channel_of_workers.clone(),
            sql: Statements::build(&builder, &missing, &old.completed.work),
            missing,
            profile: old.profile.clone(),
            channels: old.channels.clone(),
            library: old.library.clone(),
            description: old.description.clone(),
            records: old.records.clone(),
            pauses: old.pauses.clone(),
            types,
            completed: old.completed.clone(),
            schema_version: old.schema_version.clone(),
            sequence: old.sequence.clone(),
            index_schema: old.index_schema.clone(),
            refused: Default::default(),
            postponed: Default::default(),
            upcoming: Default::default(),
            ..*old
        })
    }
}
