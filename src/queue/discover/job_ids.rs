//! What the catalog says about the ids of a hand-written table. That decides how a worker claims its jobs.

use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::profile::{Column, Index, Kind, Role, Shape};
use crate::queue::sql::Ids;

impl Queue {
    pub(crate) async fn read_ids(&self, session: &Session) -> Result<Ids, Error> {
        let profile = self.profile();
        let Some(shape) = Shape::of_table(session, &profile.schema, &profile.table).await? else {
            return Ok(Ids::MayRepeat);
        };
        let named = self.work_layout().map_or(&[][..], |layout| layout.all(Role::Id));
        let names = if named.is_empty() { &shape.key } else { named };
        let columns = Vec::from_iter(names.iter().filter_map(|name| shape.column(name)));
        if !are_unique(&shape, &columns) {
            return Ok(Ids::MayRepeat);
        }
        // Of several columns, only the first narrows the search for an id.
        let is_quick = columns.len() == 1 || columns[0].traits.is_serial && columns[0].traits.leads_index;
        // The claims of pgwake's own queue skip what they have passed, if they have their indexes.
        let reads_backlog = self.inner.completed.work.sql().is_some()
            || !self.missing_claim_indexes(session).await?.is_empty();
        Ok(if is_quick && reads_backlog { Ids::Listed } else { Ids::Unique })
    }
}

fn are_unique(shape: &Shape, columns: &[&Column]) -> bool {
    let is_of_id = |name: &String| columns.iter().any(|column| column.name == *name);
    let covers =
        |index: &Index| index.is_unique && index.predicate.is_none() && index.columns.iter().all(is_of_id);
    // Slashes join the columns, so `a/b` and `c` give the same id as `a` and `b/c`.
    let texts = columns.iter().filter(|column| matches!(column.kind, Kind::Text | Kind::Other)).count();
    shape.indexes.iter().any(covers) && !shape.has_children && texts < 2
}
