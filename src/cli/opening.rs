//! Opens the queues of a database for a command, and says why if that fails.

use tokio::join;

use super::{Connect, Failure, first_contact, print_warnings};
use crate::operations::LocalAudit;
use crate::postgres::{Conninfo, Purpose, Session};
use crate::queue::profile::Profile;
use crate::queue::{self, Found, Queue, QueueError};
use crate::sampler::{self, Sampler, SlowSampler};

pub(super) async fn connect_sampler(setup: sampler::Setup) -> Result<Sampler, Failure> {
    let sampler = open_sampler(&setup).await?;
    print_warnings(&sampler.left_out());
    Ok(sampler)
}

pub(super) async fn open_sampler(setup: &sampler::Setup) -> Result<Sampler, Failure> {
    let error = match Sampler::connect(setup.clone()).await {
        Ok(mut sampler) => {
            let mut audit = LocalAudit::new(setup.conninfo.address());
            sampler.follow_deeds(Box::new(move || audit.read_deeds()));
            return Ok(sampler);
        }
        Err(error) => error,
    };
    Err(explain(error, setup).await)
}

/// Connects for a command that takes one sample. Falls back on guessed tables.
pub(super) async fn connect_lister(
    connect: &Connect,
    mut setup: sampler::Setup,
) -> Result<Sampler, Failure> {
    match connect_sampler(setup.clone()).await {
        Ok(sampler) => Ok(sampler),
        Err(failure) => {
            Box::pin(first_contact::add_guesses(connect, &mut setup, failure)).await?;
            Box::pin(connect_sampler(setup)).await
        }
    }
}

/// Connects for a command that reads jobs, and watches nothing. Falls back on guessed tables, which it adds to `setup`.
pub(super) async fn connect_reader(
    connect: &Connect,
    setup: &mut sampler::Setup,
) -> Result<Box<SlowSampler>, Failure> {
    let mut reader = Box::new(SlowSampler::new(setup.clone()));
    if let Err(error) = Box::pin(reader.connect()).await {
        let failure = explain(error, setup).await;
        Box::pin(first_contact::add_guesses(connect, setup, failure)).await?;
        *reader = SlowSampler::new(setup.clone());
        Box::pin(reader.connect()).await?;
    }
    Ok(reader)
}

async fn explain(error: QueueError, setup: &sampler::Setup) -> Failure {
    let mut notes = Vec::new();
    if matches!(error, QueueError::Problem { .. } | QueueError::Resembles { .. })
        && let Ok(session) = Session::connect(&setup.conninfo, Purpose::Stats).await
    {
        notes = queue::release_warnings(&session, &setup.profiles).await;
    }
    let failure = Failure::of_watching(error, setup);
    if notes.is_empty() { failure } else { Failure { notes, ..failure } }
}

/// Opens the queues of these profiles, and warns of those that it can't open. Fails if there are none.
pub(super) async fn open_queues(
    conninfo: &Conninfo,
    session: &Session,
    profiles: &[Profile],
) -> Result<Vec<Queue>, Failure> {
    report(conninfo, session, find(session, profiles).await?)
}

/// Opens the queues that this role can use. A role that changes jobs is often meant to reach only some.
pub(super) async fn open_queues_to_change(
    conninfo: &Conninfo,
    session: &Session,
    profiles: &[Profile],
) -> Result<Vec<Queue>, Failure> {
    report(conninfo, session, Found { skipped: Vec::new(), ..find(session, profiles).await? })
}

async fn find(session: &Session, profiles: &[Profile]) -> Result<Found, QueueError> {
    let (found, warnings) = join!(
        Box::pin(queue::find_queues(session, profiles, &[])),
        queue::release_warnings(session, profiles)
    );
    // If there's no queue, the failure names such releases.
    if !found.as_ref().is_ok_and(|found| found.queues.is_empty()) {
        print_warnings(&warnings);
    }
    found
}

fn report(conninfo: &Conninfo, session: &Session, found: Found) -> Result<Vec<Queue>, Failure> {
    print_warnings(&queue::Skipped::warnings(&found.skipped, session.left_out()));
    print_warnings(crate::model::describe_unlisted(found.unlisted).as_slice());
    if found.queues.is_empty() {
        Err(Failure::of_opening(QueueError::NoQueue(crate::text::clean(&conninfo.dbname)), conninfo))
    } else {
        Ok(found.queues)
    }
}
