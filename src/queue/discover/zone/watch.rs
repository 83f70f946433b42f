//! Chooses the zone in which a queue's times are read, and notices when the rows contradict it.
//!
//! The zone is in doubt if the rows contradict it. While you have named none, one open job among the newest rows is enough
//! for doubt, if it was created 10 minutes to 14 hours ahead. A queue that would be healthy is then unknown. A warning or a
//! page keeps its level, and no alert about waiting jobs ends. Ages are lower bounds: pgwake reads them in the usual zone,
//! or in the western one in which new rows arrive.

use super::assumed::AssumedZone;
use super::evidence::Evidence;
use super::offsets;
use super::probe::Probe;
use crate::config::limits_table;
use crate::model::JobState;
use crate::postgres::{Error, Fields, Session};
use crate::queue::profile::{Clock, Column, Library, Profile, Shape};
use crate::text::{clean, quote_literal};

const UTC: &str = "UTC";
/// PostgreSQL's error for a zone that it doesn't know.
const INVALID_PARAMETER: &str = "22023";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::queue) enum Choice {
    /// A position among the zones in question.
    Zone(usize),
    /// With the reason, and what to set.
    Unknown(String),
}

/// Why a queue can't be called healthy, although its times are read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::queue) struct ZoneDoubt {
    /// The reason, and what to set.
    pub why: String,
    /// The westernmost zone that may apply. A job that's late in that zone is late in all of them.
    pub westernmost: String,
    /// Whether it replaces the usual zone, because rows keep arriving in it or because there is no usual one.
    pub replaces_usual: bool,
}

/// What holds while the rows allow more than one zone.
#[derive(Clone, Debug, PartialEq, Eq)]
enum InDoubt {
    /// The first zone, unless the rows point to the other.
    Usual,
    /// The first zone, because there was other evidence for it.
    First,
    Unknown(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::queue) struct ZoneWatch {
    probe: Probe,
    /// The zones in question.
    zones: Vec<String>,
    in_doubt: InDoubt,
    server_zone: String,
    /// Where a person sets the zone.
    setting: String,
    /// How the queue's statements read times.
    pub choice: Choice,
    pub doubt: Option<ZoneDoubt>,
}

impl ZoneWatch {
    /// `column` never holds a future time.
    pub(in crate::queue) async fn of_library(
        session: &Session,
        profile: &Profile,
        library: &Library,
        shape: &Shape,
        column: &Column,
        server_zone: &str,
    ) -> Result<Self, Error> {
        // Any zone will do for the SQL of the probe, because it takes times as they're stored.
        let mut filled = library.clone();
        filled.set_zone(Some(UTC.to_owned()));
        let mut waiting = Vec::new();
        for source in
            [JobState::Ready, JobState::Scheduled].into_iter().flat_map(|state| filled.sources(state))
        {
            if source.from.is_none() && source.only_if.is_none() {
                waiting.push(source.condition.clone());
            }
        }
        let mut finished = Vec::new();
        for (_, sources) in filled.states.iter().filter(|(state, _)| state.is_finished()) {
            let in_table =
                sources.iter().filter(|source| source.from.is_none() && source.only_if.is_none());
            finished.extend(in_table.map(|source| source.condition.clone()));
        }
        let started = filled.job.started_at.filter(|sql| library.job.started_at.as_ref() == Some(sql));
        let time = started
            .map_or_else(|| column.sql(), |started| format!("greatest({}, {started})", column.sql()));
        let mut probe = Probe::new(shape, &time);
        Box::pin(probe.add_waiting(session, shape, &time, &waiting)).await?;
        let is_named = library.is_zone_configured || library.is_of_application() && library.zone.is_some();
        if !is_named {
            probe.add_open_jobs(shape, &column.sql(), &finished);
        }
        if let Some(workers) = filled.workers
            && holds(session, workers.only_if.as_deref()).await?
        {
            probe.add_heartbeats(&workers.select);
        }
        let mut watch = Self::new(profile, probe, server_zone);
        let server = server_zone.to_owned();
        match library.zone.clone() {
            Some(zone) if zone == "server" => watch.zones = vec![server],
            Some(zone) if library.is_zone_configured => watch.zones = vec![zone],
            Some(zone) => watch.zones = vec![zone, server],
            None => {
                let name = clean(&column.name);
                let why = format!("the time zone of {name} isn't known; set zone {}", watch.setting);
                (watch.zones, watch.in_doubt) = (vec![server, UTC.to_owned()], InDoubt::Unknown(why));
            }
        }
        watch.open(session).await?;
        Ok(watch)
    }

    /// For a column of a profile of columns.
    pub(in crate::queue) async fn of_column(
        session: &Session,
        profile: &Profile,
        shape: &Shape,
        watched: WatchedColumn<'_>,
        assumed: &AssumedZone,
        server_zone: &str,
    ) -> Result<Self, Error> {
        let zone = if let Clock::Zone(zone) = watched.clock { zone } else { server_zone };
        let mut time = watched.column.sql();
        if watched.is_due {
            time =
                format!("case when {time} <= now() at time zone {} then {time} end", quote_literal(zone));
        }
        let mut probe = Probe::new(shape, &time);
        Box::pin(probe.add_waiting(session, shape, &time, &watched.waiting)).await?;
        if !watched.is_stated && !watched.is_due {
            probe.add_open_jobs(shape, &time, &watched.finished);
        }
        let mut watch = Self::new(profile, probe, server_zone);
        watch.zones = vec![zone.to_owned()];
        if !watched.is_stated {
            watch.zones.extend([UTC, server_zone].map(str::to_owned));
        }
        watch.in_doubt = match watched.clock {
            Clock::Unknown => InDoubt::Usual,
            _ => InDoubt::First,
        };
        assumed.confirm(&watch.open(session).await?);
        Ok(watch)
    }

    fn new(profile: &Profile, probe: Probe, server_zone: &str) -> Self {
        let setting = zone_setting(profile);
        let server_zone = server_zone.to_owned();
        Self {
            probe,
            zones: Vec::new(),
            in_doubt: InDoubt::Usual,
            server_zone,
            setting,
            choice: Choice::Zone(0),
            doubt: None,
        }
    }

    async fn open(&mut self, session: &Session) -> Result<Evidence, Error> {
        let evidence = match self.look(session).await {
            Ok(evidence) => evidence,
            Err(e) if e.sqlstate() == Some(INVALID_PARAMETER) => {
                let zone = clean(&self.zones[0]);
                return Err(Error::NotApplicable(format!(
                    "the server doesn't know the time zone {zone}; set zone {} to a name such as Europe/Berlin",
                    self.setting
                )));
            }
            Err(e) => return Err(e),
        };
        self.choice = self.choose(&evidence);
        self.doubt = self.find_doubt(&evidence);
        Ok(evidence)
    }

    /// The zone for the queue's statements. `None`: that of the session.
    pub(in crate::queue) fn zone(&self) -> Option<String> {
        let at = if let Choice::Zone(at) = self.choice { at } else { 0 };
        self.zones.get(at).filter(|zone| *zone == UTC || **zone != self.server_zone).cloned()
    }

    pub(super) fn is_stated(&self) -> bool {
        self.zones.len() == 1
    }

    pub(super) async fn look(&self, session: &Session) -> Result<Evidence, Error> {
        self.probe.look(session, &self.zones).await
    }

    pub(super) fn choose(&self, evidence: &Evidence) -> Choice {
        let is_first_wrong = evidence.offsets.first().is_none_or(|offset| evidence.contradicts(*offset));
        match (&self.in_doubt, evidence.possible().as_slice()) {
            (InDoubt::First, _) if !is_first_wrong => Choice::Zone(0),
            (InDoubt::First, _) | (_, []) => Choice::Unknown(self.contradiction(evidence)),
            (InDoubt::Unknown(why), [_, _, ..]) => Choice::Unknown(why.clone()),
            (_, [at, ..]) => Choice::Zone(*at),
        }
    }

    pub(super) fn find_doubt(&self, evidence: &Evidence) -> Option<ZoneDoubt> {
        let choice = self.choose(evidence);
        let why = match &choice {
            Choice::Unknown(why) => why.clone(),
            Choice::Zone(at) if evidence.has_open_job_ahead_of(*evidence.offsets.get(*at)?) => format!(
                "an open job was created in the future, so the time zone may not be {}; set zone {}",
                clean(&self.zones[*at]),
                self.setting
            ),
            Choice::Zone(_) => return None,
        };
        let usual = *evidence.offsets.first()?;
        let arriving = evidence.arriving_offset().filter(|offset| *offset < usual);
        let offset = arriving.or(evidence.offsets.iter().copied().min())?;
        let has_no_usual = matches!(self.in_doubt, InDoubt::Unknown(_));
        Some(ZoneDoubt {
            why,
            westernmost: self.name_of(evidence, offset),
            replaces_usual: matches!(choice, Choice::Unknown(_)) && (arriving.is_some() || has_no_usual),
        })
    }

    fn name_of(&self, evidence: &Evidence, offset: i32) -> String {
        let known = evidence.offsets.iter().position(|other| *other == offset);
        known.and_then(|at| self.zones.get(at)).cloned().unwrap_or_else(|| offsets::zone_name(offset))
    }

    fn contradiction(&self, evidence: &Evidence) -> String {
        match evidence.fitting_offset() {
            Some(offset) => {
                format!("the newest rows fit another time zone; {}", self.advice(evidence, offset))
            }
            None => "rows were created in the future, in any time zone; check the application's clock"
                .to_owned(),
        }
    }

    /// The setting for an application that writes times with this offset.
    pub(super) fn advice(&self, evidence: &Evidence, offset: i32) -> String {
        let name = clean(&self.name_of(evidence, offset));
        format!(
            "if the application writes {}, set zone = \"{name}\" {}",
            offsets::describe(offset),
            self.setting
        )
    }
}

/// The column that shows the zone of a profile of columns.
pub(in crate::queue) struct WatchedColumn<'a> {
    pub column: &'a Column,
    pub clock: &'a Clock,
    /// Whether the profile names its zone.
    pub is_stated: bool,
    /// Whether it holds due times, which may be in the future.
    pub is_due: bool,
    /// Conditions for the jobs that wait, whether or not they're due.
    pub waiting: Vec<String>,
    /// Conditions for the jobs that have ended.
    pub finished: Vec<String>,
}

async fn holds(session: &Session, condition: Option<&str>) -> Result<bool, Error> {
    let Some(condition) = condition else { return Ok(true) };
    session.query_one(&format!("select ({condition}) is true"), &[]).await?.field(0)
}

/// Where a person sets the zone of this profile.
pub(in crate::queue) fn zone_setting(profile: &Profile) -> String {
    let name = clean(profile.usual_name().split(':').next().unwrap_or_default());
    if profile.is_guessed() {
        return "in a saved profile".to_owned();
    }
    format!("under {}", limits_table(&name, None))
}
