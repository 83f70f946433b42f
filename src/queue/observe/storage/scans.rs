//! Finds out which of a queue's states can be read by pages, and from which tables.

use std::collections::BTreeSet;

use crate::model::{JobState, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::observe::counts::question::{Scan, StateSource};
use crate::queue::observe::sql::GroupsOf;
use crate::queue::plans::{AS_MONITOR, Affordable, MissingFigures, flaw, relations, sizes, walk};
use crate::queue::sql::LibraryBuilder;

/// The scan for all states that the job table has by itself.
fn scan_of_job_table(builder: &LibraryBuilder<'_>) -> Scan {
    let mut sources = Vec::new();
    for state in JobState::ALL {
        let own = builder.l.sources(state).iter().filter(|source| source.from.is_none());
        sources.extend(own.map(|source| StateSource { state, source: source.clone() }));
    }
    Scan { tables: vec![builder.p.table.clone()], sources }
}

/// The scan for a source with a FROM of its own. `None` if the server wouldn't read it by pages.
async fn scan_of_source(
    session: &Session,
    builder: &LibraryBuilder<'_>,
    of: StateSource,
) -> Result<Option<Scan>, Error> {
    let scan = Scan { sources: vec![of], tables: Vec::new() };
    let missing = &MissingFigures::default();
    let of = GroupsOf { missing, pauses: None, has_pages: true, has_marks: false };
    let tallies = builder.groups(&scan.tallies(Vec::new(), 1), of).statement;
    let plan = match tallies.plan(session, AS_MONITOR, &[]).await {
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
    Ok(is_usable.then(|| Scan { tables: tables.into_iter().collect(), ..scan }))
}

/// The scans that together find all jobs of a state. `None` if some jobs can't be read by pages.
async fn scans_of(
    session: &Session,
    builder: &LibraryBuilder<'_>,
    state: JobState,
) -> Result<Option<Vec<Scan>>, Error> {
    let mut scans = Vec::new();
    let sources = builder.l.sources(state);
    if sources.iter().any(|source| source.from.is_none()) {
        scans.push(scan_of_job_table(builder));
    }
    for source in sources.iter().filter(|source| source.from.is_some()) {
        match scan_of_source(session, builder, StateSource { state, source: source.clone() }).await? {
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
        match scans_of(session, builder, state).await {
            Ok(Some(_)) => missing.place(state),
            Err(e) if e.is_session_lost() => return Err(e),
            _ => {}
        }
    }
    Ok(())
}

impl Queue {
    /// The scan for all states that the job table has by itself. `None` for a view.
    pub(crate) fn scan_of_job_table(&self) -> Option<Scan> {
        let scan = scan_of_job_table(&self.builder());
        (self.inner.has_pages && !scan.sources.is_empty()).then_some(scan)
    }

    /// The scans that together find all jobs of a state.
    pub(crate) async fn scans(
        &self,
        session: &Session,
        state: JobState,
    ) -> Result<Option<Vec<Scan>>, Error> {
        if !self.inner.has_pages {
            return Ok(None);
        }
        scans_of(session, &self.builder(), state).await
    }
}
