//! In a table without a zone, the server would convert the present to the table's zone again for each row that it reads.

use crate::queue::profile::Library;

/// A copy of a library in which the present is a subquery, which runs once. It's for reads of whole pages.
#[derive(Clone, Debug)]
pub(in crate::queue) struct OneNow {
    pub library: Library,
    pub now: String,
}

impl OneNow {
    /// `None` if the present needs no conversion.
    pub(super) fn of(library: &Library) -> Option<Self> {
        library.zone.as_ref()?;
        let (each_time, mut library) = (library.now(), library.clone());
        let now = format!("(select {each_time})");
        let (job, lease) = (&mut library.job, &mut library.lease);
        let mut for_each_row = vec![&mut job.run_at, &mut lease.until, &mut lease.holder];
        for_each_row
            .extend([&mut job.started_at, &mut job.given_up, &mut job.has_failed].into_iter().flatten());
        for source in library.states.values_mut().flatten() {
            for_each_row.push(&mut source.condition);
            for_each_row.extend(&mut source.due);
        }
        for sql in for_each_row {
            *sql = sql.replace(&each_time, &now);
        }
        Some(Self { library, now })
    }
}
