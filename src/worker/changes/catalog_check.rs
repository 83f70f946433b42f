//! When the worker looks whether its hand-written tables have changed: after a statement has failed.

use std::time::Instant;

use crate::postgres::Session;
use crate::queue::CatalogStamp;

#[derive(Default)]
pub(crate) struct CatalogCheck {
    /// The catalog as it was before the queues were last opened.
    pub stamp: Option<CatalogStamp>,
    /// Whether a statement has failed since the last look.
    pub is_suspected: bool,
    pub looked_at: Option<Instant>,
}

impl CatalogCheck {
    pub(crate) async fn before_opening(session: &Session) -> Self {
        Self { stamp: CatalogStamp::read(session).await.ok(), ..Self::default() }
    }
}
