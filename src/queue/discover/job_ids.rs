//! What the catalog says about the ids of a hand-written table. That decides how a worker claims its jobs.

use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::profile::{Column, Index, Kind, Role, Shape};
use crate::queue::sql::Ids;

impl Queue {
    pub(crate) async fn read_ids(&self, session: &Session) -> Result<Ids, Error> {
        let profile = self.work_profile();
        let Some(shape) = Shape::of_table(session, &profile.schema, &profile.table).await? else {
            return Ok(Ids::MayRepeat);
        };
        let named = profile.layout.as_ref().map_or(&[][..], |layout| layout.all(Role::Id));
        let names = if named.is_empty() { &shape.key } else { named };
        let columns = Vec::from_iter(names.iter().filter_map(|name| shape.column(name)));
        Ok(if are_unique(&shape, &columns) { Ids::Unique } else { Ids::MayRepeat })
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
