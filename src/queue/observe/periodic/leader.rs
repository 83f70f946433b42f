//! Reads the name of the worker that the others have elected, if there is one.

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::Subject;
use crate::postgres::Error;
use crate::queue::observe::circumstances::lookups::look_up;
use crate::text::clean;

pub(super) const READ: PeriodicRead<Option<String>> = PeriodicRead {
    pace: ReadPace::OfTable,
    subject: Some(Subject::Leader),
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.activity.leader,
};

async fn read(asking: Asking<'_>) -> Result<Option<Option<String>>, Error> {
    match &asking.queue.inner.library.leader {
        Some(lookup) if asking.may_have_open_jobs() => {
            Ok(Some(look_up(asking.session, lookup).await?.as_deref().map(clean)))
        }
        _ => Ok(None),
    }
}
