//! Finds out which of a queue's states can be read by pages, and from which tables.

use std::collections::BTreeSet;

use super::sql::StateSource;
use crate::model::{JobState, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::plans::{AS_MONITOR, Affordable, MissingFigures, flaw, relations, sizes, walk};
use crate::queue::profile::PausesSql;
use crate::queue::sql::LibraryBuilder;

/// One way through the pages of a table, and the jobs that it finds there.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Scan {
    pub(in crate::queue) sources: Vec<StateSource>,
    /// The table's name, or those of its partitions.
    pub(in crate::queue) tables: Vec<String>,
    pub(super) tallies: String,
}

impl Scan {
    pub(crate) fn finds(&self, state: JobState) -> bool {
        self.sources.iter().any(|of| of.state == state)
    }

    /// Whether it reads the job table alone. Other scans find one state by a join or in a table of its own.
    pub(crate) fn is_of_job_table(&self) -> bool {
        self.sources.iter().all(|of| of.source.from.is_none())
    }

    pub(super) fn sources_of(&self, state: JobState) -> Vec<&StateSource> {
        self.sources.iter().filter(|of| of.state == state).collect()
    }
}

/// The scan for all states that the job table has by itself.
fn scan_of_job_table(builder: &LibraryBuilder<'_>, pauses: Option<&PausesSql>) -> Scan {
    let mut sources = Vec::new();
    for state in JobState::ALL {
        let own = builder.l.sources(state).iter().filter(|source| source.from.is_none());
        sources.extend(own.map(|source| StateSource { state, source: source.clone() }));
    }
    // Most rows of a large table are done, so that condition comes first.
    sources.sort_by_key(|of| of.state != JobState::Done);
    Scan { tallies: builder.tallies(&sources, pauses), tables: vec![builder.p.table.clone()], sources }
}

/// The scan for a source with a FROM of its own. `None` if the server wouldn't read it by pages.
async fn scan_of_source(
    session: &Session,
    builder: &LibraryBuilder<'_>,
    of: StateSource,
    pauses: Option<&PausesSql>,
) -> Result<Option<Scan>, Error> {
    let sources = vec![of];
    let tallies = builder.tallies(&sources, pauses);
    let plan = match session.explain(AS_MONITOR, &tallies, &[("int8[]", "'{0}'"), ("int8", "1")]).await {
        Ok(plan) => plan,
        Err(e) if e.is_session_lost() || matches!(e.trouble(), Trouble::Locked | Trouble::TimedOut) => {
            return Err(e);
        }
        Err(_) => return Ok(None),
    };
    let plan = &plan[0]["Plan"];
    let mut tables = BTreeSet::new();
    walk(plan, &mut |node| {
        if node["Node Type"] == "Tid Range Scan" {
            tables.extend(node["Relation Name"].as_str().map(str::to_owned));
        }
    });
    let flaw = flaw(plan, &sizes(session, &relations(plan)).await?, Affordable::now_and_then(builder.l));
    let is_usable = !tables.is_empty() && flaw.is_none();
    Ok(is_usable.then(|| Scan { sources, tables: tables.into_iter().collect(), tallies }))
}

/// The scans that together find all jobs of a state. `None` if some jobs can't be read by pages.
async fn scans_of(
    session: &Session,
    builder: &LibraryBuilder<'_>,
    state: JobState,
    pauses: Option<&PausesSql>,
) -> Result<Option<Vec<Scan>>, Error> {
    let mut scans = Vec::new();
    let sources = builder.l.sources(state);
    if sources.iter().any(|source| source.from.is_none()) {
        scans.push(scan_of_job_table(builder, pauses));
    }
    for source in sources.iter().filter(|source| source.from.is_some()) {
        match scan_of_source(session, builder, StateSource { state, source: source.clone() }, pauses)
            .await?
        {
            Some(scan) => scans.push(scan),
            None => return Ok(None),
        }
    }
    Ok(Some(scans))
}

/// Notes which of the states without an index can be read by pages.
pub(in crate::queue) async fn place_states(
    session: &Session,
    builder: &LibraryBuilder<'_>,
    missing: &mut MissingFigures,
) -> Result<(), Error> {
    for state in JobState::ALL {
        if !missing.lacks_index(state) {
            continue;
        }
        match scans_of(session, builder, state, None).await {
            Ok(Some(_)) => missing.place(state),
            Err(e) if e.is_session_lost() => return Err(e),
            _ => {}
        }
    }
    Ok(())
}

impl Queue {
    /// The scan for all states that the job table has by itself. `None` for a view.
    pub(crate) fn scan_of_job_table(&self, has_pauses: bool) -> Option<Scan> {
        let scan = scan_of_job_table(&self.builder(), self.inner.pauses.as_ref().filter(|_| has_pauses));
        (self.inner.has_pages && !scan.sources.is_empty()).then_some(scan)
    }

    /// The scans that together find all jobs of a state. With `has_pauses`, they keep the paused jobs apart.
    pub(crate) async fn scans(
        &self,
        session: &Session,
        state: JobState,
        has_pauses: bool,
    ) -> Result<Option<Vec<Scan>>, Error> {
        if !self.inner.has_pages {
            return Ok(None);
        }
        scans_of(session, &self.builder(), state, self.inner.pauses.as_ref().filter(|_| has_pauses)).await
    }
}
