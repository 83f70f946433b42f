//! Reads single facts from beside the job table.

use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;
use crate::queue::profile::LookupSql;
use crate::text::clean;

impl Queue {
    /// The name of the leader, if there is one. `Ok(None)`: the library elects none, or it can't be read here.
    pub(crate) async fn leader(&self, session: &Session) -> Result<Option<Option<String>>, Error> {
        let Some(lookup) = &self.inner.library.leader else { return Ok(None) };
        Ok(Some(look_up(session, lookup).await?.as_deref().map(clean)))
    }

    /// Why the table doesn't have all jobs. `None` if it does.
    pub(crate) async fn why_elsewhere(&self, session: &Session) -> Result<Option<String>, Error> {
        let Some(lookup) = &self.inner.library.elsewhere else { return Ok(None) };
        Ok(look_up(session, lookup).await?.as_deref().map(clean))
    }

    /// Seconds since a person last gave up a job. `None` if nothing shows that.
    pub(crate) async fn last_give_up_s(&self, session: &Session) -> Result<Option<f64>, Error> {
        let Some(lookup) = &self.inner.library.last_give_up else { return Ok(None) };
        Ok(look_up(session, lookup).await?.and_then(|seconds| seconds.parse().ok()))
    }
}

pub(in crate::queue) async fn look_up(
    session: &Session,
    lookup: &LookupSql,
) -> Result<Option<String>, Error> {
    let sql = format!("select left(l.answer::text, 200) from ({}) l(answer) limit 1", lookup.select);
    session.doubt(&sql);
    match session.query(&sql, &[]).await?.first() {
        Some(row) => row.text(0),
        None => Ok(None),
    }
}
