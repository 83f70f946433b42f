//! Reads why the table doesn't have all jobs, if it doesn't.

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::Trouble;
use crate::postgres::Error;
use crate::queue::observe::circumstances::lookups::look_up;
use crate::text::clean;

pub(super) const READ: PeriodicRead<String> = PeriodicRead {
    pace: ReadPace::EveryPass,
    subject: None,
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.elsewhere,
};

async fn read(asking: Asking<'_>) -> Result<Option<String>, Error> {
    let Some(lookup) = &asking.queue.inner.library.elsewhere else { return Ok(None) };
    match look_up(asking.session, lookup).await {
        Err(e) if e.trouble() == Trouble::Missing => Ok(None),
        why => Ok(why?.as_deref().map(clean)),
    }
}
