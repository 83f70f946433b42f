//! Derives a queue's SQL from its profile and its table, when the queue is opened.

use super::channels::Channels;
use super::recognize::{
    ChannelFinder, ServerTime, Waiting, clocks_of, failure_counts, find_forms, last_run, name_state_column,
    out_marks, read_words, settle_clocks,
};
use super::work_plan::WorkPlan;
use super::zone::{AssumedZone, Choice, WatchedColumn, ZoneDoubt, ZoneWatch, zone_setting};
use crate::model::{JobState, Trouble};
use crate::postgres::{Error, Purpose, Session};
use crate::queue::profile::{
    Clock, Clocks, Doubt, JOB_ID, Kind, Layout, LayoutSql, Library, Profile, Role, Shape, UnknownTimes,
    identity,
};
use crate::text::{clean, columns_of_row};

/// What opening a queue has found out, beyond the profile.
#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct Completed {
    pub doubt: Option<Doubt>,
    pub ready_assumption: Option<String>,
    /// The table is for any application, and its state column doesn't take the profile's word for ready.
    pub has_other_words: bool,
    /// `None` if no figure depends on a time without a zone, or no column can show the zone.
    pub zone: Option<ZoneWatch>,
    pub assumed_zone: AssumedZone,
    pub work: WorkPlan,
    /// The profile's layout with what the table has shown, such as its state column and its clocks.
    pub layout: Option<Box<Layout>>,
    /// No answer would let a worker serve the table.
    pub lacks_key: bool,
}

/// What becomes of a table's times if the rows contradict their zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DoubtedTimes {
    Unknown,
    /// Ages are lower bounds.
    Read,
}

/// A queue that's being opened.
#[derive(Clone, Copy)]
pub(super) struct Opening<'a> {
    pub session: &'a Session,
    pub profile: &'a Profile,
    pub finder: &'a ChannelFinder,
    pub doubted: DoubtedTimes,
}

pub(super) struct Derived {
    /// `None` for a plain table, which pgwake's own statements fit.
    pub sql: Option<Library>,
    pub channels: Channels,
    pub completed: Completed,
}

struct Surroundings {
    /// `None` if nothing needs it, or if the table is gone.
    shape: Option<Shape>,
    time: ServerTime,
    channels: Channels,
}

impl Opening<'_> {
    async fn surroundings(self, needs_shape: bool) -> Result<Surroundings, Error> {
        let Self { session, profile, finder, .. } = self;
        let mut shape = None;
        let mut time = ServerTime::default();
        if needs_shape || profile.seeks_channel() {
            (shape, time) = tokio::try_join!(
                Shape::of_table(session, &profile.schema, &profile.table),
                ServerTime::read(session)
            )?;
        }
        let channels = Channels::find(session, profile, shape.as_ref(), finder).await?;
        Ok(Surroundings { shape, time, channels })
    }

    pub(super) async fn with_sql(self, mut library: Library) -> Result<Derived, Error> {
        let needs_shape = library.job.by_id.is_empty()
            || library.has_zone()
            || columns_of_row(&library.job.id) == ["ctid"];
        let Surroundings { shape, time, channels } = self.surroundings(needs_shape).await?;
        let zone = find_zone(self, &mut library, shape.as_ref(), &time).await?;
        complete_sql(&mut library, shape.as_ref());
        Ok(Derived { sql: Some(library), channels, completed: Completed { zone, ..Completed::default() } })
    }

    /// `has_zoneless_times` says whether the table has a `timestamp` column.
    pub(super) async fn with_columns(
        self,
        mut layout: Layout,
        has_zoneless_times: bool,
    ) -> Result<Derived, Error> {
        let is_simple = layout.is_plain()
            && layout.has(Role::LockedUntil)
            && !has_zoneless_times
            && layout.times.is_empty()
            && !layout.channel_is_default
            && !layout.has_own_rules()
            && layout.assumed.words.0.is_empty();
        let Surroundings { shape, time, channels } = self.surroundings(!is_simple).await?;
        let Some(mut shape) = shape.filter(|_| !is_simple) else {
            let completed = Completed { layout: Some(Box::new(layout)), ..Completed::default() };
            return Ok(Derived { sql: None, channels, completed });
        };
        // A guess has looked for them already.
        if !layout.is_guessed && layout.fencing.is_none() {
            Box::pin(find_forms(self.session, &shape, &mut layout)).await?;
        }
        shape.read_as(&layout);
        complete_layout(self, &shape, layout, time, channels).await
    }
}

async fn complete_layout(
    Opening { session, profile, doubted, .. }: Opening<'_>,
    shape: &Shape,
    mut layout: Layout,
    time: ServerTime,
    channels: Channels,
) -> Result<Derived, Error> {
    // With `fencing`, a worker and a producer use the zone that the profile names, or else their own.
    let watches = matches!(session.purpose(), Purpose::Stats | Purpose::Fleet | Purpose::Operator);
    let mut completed = Completed::default();
    name_state_column(&mut layout, shape);
    layout.out_marks = out_marks(shape, &layout);
    if !layout.states.is_empty() && !layout.has(Role::Status) {
        let why = format!("{} has no column status or state; name it as columns.status", shape.relation());
        return Err(Error::NotApplicable(clean(&why)));
    }
    // A dashboard only needs to know whether a worker can start.
    let mut seen = Vec::new();
    if session.purpose() == Purpose::Work
        && !(layout.usual_words.is_empty() && layout.assumed.words.0.is_empty())
        && let Some(status) = layout.column(Role::Status).and_then(|name| shape.column(name))
    {
        seen = read_words(session, shape, status).await?;
        layout.confirm_words(&seen);
    }
    if layout.channel_is_default {
        completed.has_other_words = has_other_words(&layout, shape);
    }
    if layout.doubt != Some(Doubt::MayKeepRows) || !shape.has_deletes {
        completed.doubt = layout.doubt;
    }
    match Waiting::of(shape, &layout) {
        Waiting::Known => {}
        Waiting::Assumed(assumption) => completed.ready_assumption = Some(assumption),
        Waiting::UnlessSet(column) => {
            completed.ready_assumption =
                Some(clean(&format!("assuming that every row without {column} waits")));
            layout.add(Role::DoneAt, &column);
        }
        Waiting::Open(why) => {
            layout.unknown.extend([JobState::Ready, JobState::Scheduled].map(|state| (state, why.clone())))
        }
    }
    let seeks_zone = watches || !layout.is_plain() && session.purpose() == Purpose::Work;
    let stated = layout.clone();
    if !seeks_zone {
        layout.zone.get_or_insert_with(|| time.zone.clone());
    }
    let is_open =
        |(name, clock): (&String, &Clock)| *clock == Clock::Unknown && !layout.times.contains_key(name);
    if clocks_of(&layout, shape, &time).iter().any(is_open) {
        settle_clocks(session, shape, &mut layout).await?;
    }
    let clocks = clocks_of(&layout, shape, &time);
    let sql = LayoutSql { layout: &layout, shape, clocks: &clocks };
    completed.assumed_zone = AssumedZone::find(sql, &stated, &time.zone, &zone_setting(profile));
    let mut why_unknown = None;
    let writes_zoneless_lease = session.purpose() == Purpose::Work
        && sql.column(Role::LockedUntil).is_some_and(|end| end.kind == Kind::Timestamp);
    if (seeks_zone || writes_zoneless_lease)
        && let Some(column) = column_to_watch(sql, &stated)
    {
        let watch =
            ZoneWatch::of_column(session, profile, shape, column, &completed.assumed_zone, &time.zone)
                .await?;
        if let Choice::Unknown(why) = &watch.choice {
            why_unknown = Some(why.clone());
        }
        if watch.doubt.is_some() {
            completed.assumed_zone.remark = None;
        }
        completed.zone = Some(watch);
    }
    let mut derived = None;
    if !layout.is_plain() || why_unknown.is_some() || clocks.values().any(|clock| *clock != Clock::Native) {
        let doubt = completed.zone.as_ref().and_then(|watch| watch.doubt.as_ref());
        let clocks = match doubt {
            Some(doubt) if doubted == DoubtedTimes::Read => &clocks_in_doubt(sql, doubt, &time),
            _ => &clocks,
        };
        let sql = LayoutSql { clocks, ..sql };
        let mut library = sql.library();
        sql.add_actions(&mut library);
        library.job.last_run = last_run_sql(shape, &layout);
        if let Some(why) = why_unknown.as_ref().filter(|_| doubted == DoubtedTimes::Unknown) {
            library.forget_times(why);
        }
        derived = Some(library);
    }
    let has_fast_claim = derived.is_none() && layout.has(Role::LockedUntil) && !layout.has_own_rules();
    if !has_fast_claim && !layout.is_guessed {
        completed.work = match why_unknown {
            Some(why) => WorkPlan::Refused(why),
            None => WorkPlan::of(session, shape, &layout, &time, &seen).await?,
        };
    }
    completed.lacks_key = !sql.has_key();
    if completed.lacks_key
        && let Err(why) = sql.ensure_workable()
    {
        completed.work = WorkPlan::Refused(why);
    }
    completed.layout = Some(Box::new(layout));
    Ok(Derived { sql: derived, channels, completed })
}

/// The parts of a `LastRun`, as an array. `None` unless the table has a due time, and a column for the last run.
fn last_run_sql(shape: &Shape, layout: &Layout) -> Option<String> {
    let time = last_run(shape).filter(|column| !layout.uses(&column.name))?.sql();
    layout.column(Role::RunAt).filter(|due| layout.column(Role::CreatedAt) != Some(due))?;
    let counts = Vec::from_iter(
        failure_counts(shape, layout).into_iter().map(|it| format!("coalesce({}, 0)::int8", it.sql())),
    );
    let failures = if counts.is_empty() { "null".to_owned() } else { counts.join(" + ") };
    let error = match layout.column(Role::LastError).and_then(|name| shape.column(name)) {
        Some(error) => format!("hashtext(nullif(left({}::text, 1000), ''))", error.sql()),
        None => "null".to_owned(),
    };
    Some(format!("array[hashtext(coalesce({time}::text, '')), {failures}, {error}]::int8[]"))
}

/// The clocks by which no job seems later than it is.
fn clocks_in_doubt(sql: LayoutSql<'_>, doubt: &ZoneDoubt, time: &ServerTime) -> Clocks {
    let mut clocks = sql.clocks.clone();
    for (name, clock) in &mut clocks {
        let lacks_zone = sql.shape.column(name).is_some_and(|column| column.kind == Kind::Timestamp);
        if lacks_zone && (doubt.replaces_usual || *clock == Clock::Unknown) {
            *clock = Clock::parse(&doubt.westernmost, &time.zone);
        }
    }
    clocks
}

fn has_other_words(layout: &Layout, shape: &Shape) -> bool {
    let Some(status) = layout.column(Role::Status).and_then(|name| shape.column(name)) else {
        return false;
    };
    let is_ready = |word: &String| layout.words(JobState::Ready).contains(word);
    !status.labels.is_empty() && !status.labels.iter().any(is_ready)
        || status.default_value().is_some_and(|word| !is_ready(&word))
}

fn complete_sql(library: &mut Library, shape: Option<&Shape>) {
    if library.due_time().is_none() {
        library
            .unknown_times
            .due
            .get_or_insert(Trouble::NotApplicable("the profile has no job.run_at".to_owned()));
    }
    if library.lease_end().is_none() {
        library.unknown_times.lease_end.get_or_insert_with(UnknownTimes::no_lease_end);
    }
    match (shape, &mut library.job) {
        (Some(shape), job) if job.id.is_empty() => (job.id, job.by_id) = identity(shape, &shape.key),
        (Some(shape), job) if columns_of_row(&job.id) == ["ctid"] => {
            (job.id, job.by_id) = identity(shape, &[])
        }
        (_, job) if job.by_id.is_empty() => job.by_id = format!("({})::text = {JOB_ID}", job.id),
        _ => {}
    }
}

/// Gives a library's SQL its zone.
async fn find_zone(
    Opening { session, profile, doubted, .. }: Opening<'_>,
    library: &mut Library,
    shape: Option<&Shape>,
    time: &ServerTime,
) -> Result<Option<ZoneWatch>, Error> {
    if !library.has_zone() {
        return Ok(None);
    }
    let column = shape.and_then(|shape| shape.column(library.zone_column()?));
    let mut zone = library.zone.clone().filter(|zone| zone != "server");
    let mut watch = None;
    match shape.zip(column) {
        Some((_, column)) if column.kind == Kind::Timestamptz => zone = None,
        Some((shape, column)) if column.kind == Kind::Timestamp => {
            let found = ZoneWatch::of_library(session, profile, library, shape, column, &time.zone).await?;
            (zone, watch) = (found.zone(), Some(found));
        }
        _ => {}
    }
    if doubted == DoubtedTimes::Read {
        let doubt = watch.as_ref().and_then(|watch| watch.doubt.clone());
        library.set_zone(doubt.filter(|it| it.replaces_usual).map(|it| it.westernmost).or(zone));
        return Ok(watch);
    }
    library.set_zone(zone);
    if let Some(ZoneWatch { choice: Choice::Unknown(why), .. }) = &watch {
        library.forget_times(why);
    }
    Ok(watch)
}

/// The column that can contradict the zone of a layout's ages and lease ends. `None` if those need no zone.
fn column_to_watch<'a>(sql: LayoutSql<'a>, stated: &Layout) -> Option<WatchedColumn<'a>> {
    let zoneless = |role| sql.column(role).filter(|column| column.kind == Kind::Timestamp);
    let due = if sql.layout.has(Role::RunAt) { Role::RunAt } else { Role::CreatedAt };
    zoneless(due).or(zoneless(Role::LockedUntil))?;
    let column = zoneless(Role::CreatedAt).or(zoneless(Role::RunAt))?;
    let is_named = stated.times.get(&column.name).is_some_and(|zone| zone != "unknown");
    let (mut waiting, mut finished) = (Vec::new(), Vec::new());
    for rule in sql.rules() {
        if rule.state == JobState::Ready {
            waiting.push(rule.condition);
        } else if rule.state.is_finished() {
            finished.push(rule.condition);
        }
    }
    Some(WatchedColumn {
        waiting,
        finished,
        column,
        clock: sql.clocks.get(&column.name)?,
        is_stated: stated.zone.is_some() || is_named && !stated.is_guessed,
        is_due: sql.due_columns().any(|due| due == column),
    })
}
