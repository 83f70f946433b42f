//! Completes the profile of an application's table from the table itself, when its queue is opened.

use super::profile::{Clock, JOB_ID, Layout, LayoutSql, Library, NO_TIME, Profile, Role, UnknownTimes};
use super::profile::{identity, unclear_clock};
use super::recognize::{ServerTime, clocks_of, find_channel, name_state_column, settle_clocks};
use super::shape::{Kind, Shape};
use crate::model::{JobState, Trouble};
use crate::postgres::{Error, Purpose, Session};
use crate::text::clean;

/// What opening a queue has found out, beyond the profile.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Completed {
    /// Nothing shows that producers use the profile's default channel.
    pub is_channel_assumed: bool,
    /// The table is for any application, and its state column doesn't take the profile's word for ready.
    pub has_other_words: bool,
}

/// `has_zoneless_times` says whether the table has a `timestamp` column.
pub(super) async fn complete(
    session: &Session,
    profile: &mut Profile,
    has_zoneless_times: bool,
) -> Result<Completed, Error> {
    let is_simple =
        |layout: &Layout| !has_zoneless_times && layout.times.is_empty() && !layout.channel_is_default;
    let needs_shape = match (&profile.library, &profile.layout) {
        (Some(library), _) => library.job.by_id.is_empty() || library.zone_by.is_some(),
        (None, Some(layout)) => !profile.is_plain() || !is_simple(layout),
        (None, None) => false,
    };
    let shape = if needs_shape { Shape::find(session, &profile.relation()).await? } else { None };
    if let Some(library) = profile.library.as_deref_mut() {
        complete_sql(session, library, shape.as_ref()).await?;
        return Ok(Completed::default());
    }
    match shape.zip(profile.layout.as_deref().cloned()) {
        Some((shape, layout)) => complete_layout(session, profile, &shape, layout).await,
        None => Ok(Completed::default()),
    }
}

async fn complete_layout(
    session: &Session,
    profile: &mut Profile,
    shape: &Shape,
    mut layout: Layout,
) -> Result<Completed, Error> {
    // A worker and a producer use the zone that the profile names, or else their own, as they always have.
    let watches = matches!(session.purpose(), Purpose::Stats | Purpose::Fleet | Purpose::Operator);
    let mut completed = Completed::default();
    name_state_column(&mut layout, shape);
    if !layout.states.is_empty() && !layout.has(Role::Status) {
        let why = format!("{} has no column status or state; name it as columns.status", shape.relation());
        return Err(Error::NotApplicable(clean(&why)));
    }
    if layout.channel_is_default {
        completed.has_other_words = has_other_words(&layout, shape);
        match find_channel(session, shape).await?.filter(|_| watches) {
            Some(channel) => {
                let default = profile.channel.replace(channel.clone());
                profile.also.extend(default.filter(|default| *default != channel));
            }
            None => completed.is_channel_assumed = true,
        }
    }
    let time = ServerTime::read(session).await?;
    if !watches {
        layout.zone.get_or_insert_with(|| time.zone.clone());
    }
    let is_open =
        |(name, clock): (&String, &Clock)| *clock == Clock::Unknown && !layout.times.contains_key(name);
    if clocks_of(&layout, shape, &time).iter().any(is_open) {
        settle_clocks(session, shape, &mut layout).await?;
    }
    let clocks = clocks_of(&layout, shape, &time);
    if !profile.is_plain() || clocks.values().any(|clock| *clock != Clock::Native) {
        let sql = LayoutSql { layout: &layout, shape, clocks: &clocks };
        let mut library = sql.library();
        sql.add_actions(&mut library);
        (profile.columns, profile.states) = Default::default();
        profile.library = Some(Box::new(library));
    }
    Ok(completed)
}

fn has_other_words(layout: &Layout, shape: &Shape) -> bool {
    let Some(status) = layout.column(Role::Status).and_then(|name| shape.column(name)) else {
        return false;
    };
    let is_ready = |word: &String| layout.words(JobState::Ready).contains(word);
    !status.labels.is_empty() && !status.labels.iter().any(is_ready)
        || status.default_value().is_some_and(|word| !is_ready(&word))
}

async fn complete_sql(
    session: &Session,
    library: &mut Library,
    shape: Option<&Shape>,
) -> Result<(), Error> {
    if library.zone_by.is_some() {
        find_zone(session, library, shape).await?;
    }
    if library.job.run_at == NO_TIME {
        library
            .unknown_times
            .due
            .get_or_insert(Trouble::NotApplicable("the profile has no job.run_at".to_owned()));
    }
    if library.lease.until == NO_TIME {
        library.unknown_times.lease_end.get_or_insert_with(UnknownTimes::no_lease_end);
    }
    match (shape, &mut library.job) {
        (Some(shape), job) if job.id.is_empty() => (job.id, job.by_id) = identity(shape, &shape.key),
        (_, job) if job.by_id.is_empty() => job.by_id = format!("({})::text = {JOB_ID}", job.id),
        _ => {}
    }
    Ok(())
}

async fn find_zone(session: &Session, library: &mut Library, shape: Option<&Shape>) -> Result<(), Error> {
    let column = shape.and_then(|shape| Some((shape, shape.column(library.zone_by.as_deref()?)?)));
    let Some((shape, column)) = column else {
        library.set_zone(library.zone.clone());
        return Ok(());
    };
    let (mut layout, time) = (Layout::default(), ServerTime::read(session).await?);
    layout.add(Role::CreatedAt, &column.name);
    if column.kind == Kind::Timestamp && (time.offset != 0.0 || library.zone.is_none()) {
        settle_clocks(session, shape, &mut layout).await?;
    }
    // Values in the future show that the library's usual zone is wrong, too.
    let has_usual_zone = library.zone.is_some() && layout.times.is_empty();
    match clocks_of(&layout, shape, &time).remove(&column.name) {
        Some(Clock::Native) => library.set_zone(None),
        Some(Clock::Zone(zone)) => library.set_zone(Some(zone)),
        _ if has_usual_zone => library.set_zone(library.zone.clone()),
        _ => {
            library.set_zone(library.zone.clone());
            library.forget_times(&unclear_clock(column));
        }
    }
    Ok(())
}
