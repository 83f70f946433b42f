//! Who owns a queue's table. That decides which changes the checks may advise.
//!
//! A library's schema belongs to the library. Advice for it is an index, a grant or a policy for pgwake's role, vacuum,
//! or the library's own setting.

use crate::queue::Queue;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Owner<'a> {
    /// pgwake's workers can use the table, so it's known what workers need.
    Pgwake,
    /// The user may change the table, but pgwake doesn't know what its workers need.
    Application,
    /// The library of this name. Advice is only an index, a grant or a policy, vacuum, or one of the library's settings.
    Library(&'a str),
}

impl<'a> Owner<'a> {
    pub(super) fn of(queue: &'a Queue) -> Self {
        let profile = queue.profile();
        match queue.library_name() {
            None => Self::Pgwake,
            Some(_) if profile.is_of_application() => Self::Application,
            Some(name) => Self::Library(name),
        }
    }

    pub(super) fn is_library(self) -> bool {
        matches!(self, Self::Library(_))
    }
}
