//! Finds out how each column keeps its times: in which zone, or in which unit since 1970.
//!
//! A time without a zone is in UTC or in the server's zone. Read in the wrong one, it's off by hours, and that shows:
//! rows that were created in the future, or jobs that ran before they were due.

use std::collections::BTreeMap;

use super::names::{fits, has_epoch_default, is_aside, may_hold_times_in};
use super::sample::{Group, Sample, ServerTime, latest_of};
use crate::model::JobState;
use crate::queue::profile::{Clock, Clocks, Column, Kind, Layout, Role, Shape, UNITS};

/// The clocks of the server and the application may be this many seconds apart.
const SKEW: f64 = 120.0;
/// A newest time that's this close to the present, in one zone, is hardly an accident.
const RECENT: f64 = 300.0;
/// Smaller numbers aren't times: this is the year 1973, in seconds.
const FIRST_EPOCH: f64 = 1e8;

/// A value for `[times]`, and the evidence for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Settled {
    pub value: String,
    pub why: &'static str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Zone {
    Utc,
    Server,
    Neither,
}

/// The columns whose clock the evidence shows. `trusts_defaults` lets `default now()` count as the server's zone.
pub(super) fn settle(
    shape: &Shape,
    layout: &Layout,
    sample: &Sample,
    trusts_defaults: bool,
) -> BTreeMap<String, Settled> {
    let mut zones = Zones { shape, layout, sample, found: BTreeMap::new() };
    zones.settle(trusts_defaults);
    let named = zones.found.into_iter().map(|(name, (zone, why))| {
        let value = match zone {
            Zone::Utc => "UTC",
            Zone::Server => &sample.time.zone,
            Zone::Neither => "unknown",
        };
        (name.to_owned(), Settled { value: value.to_owned(), why })
    });
    let units = layout.roles().filter(|(role, _)| role.is_time()).filter_map(|(_, name)| {
        let column = shape.column(name).filter(|column| column.kind.is_number())?;
        Some((name.to_owned(), unit(column, shape, layout, sample)?))
    });
    let is_used = |(name, _): &(String, Settled)| layout.roles().any(|(_, used)| used == name);
    named.filter(is_used).chain(units).collect()
}

/// Whether the catalog or the rows show the zone of the times without one. Old rows look the same in any western zone.
pub(super) fn is_zone_shown(shape: &Shape, layout: &Layout, sample: &Sample) -> bool {
    let zones = Zones { shape, layout, sample, found: BTreeMap::new() };
    if zones.columns().any(|column| zones.is_in_third_zone(column)) {
        return false;
    }
    zones.columns().any(|column| {
        // A trigger may write this one in the server's zone.
        let is_written_now = !layout.is(&column.name, &[Role::UpdatedAt]) && zones.is_present(column);
        is_written_now || is_utc_default(column) || zones.is_of_utc_framework(column)
    })
}

/// Whether a default or the application's framework shows the zone.
pub(in crate::queue) fn is_zone_in_catalog(shape: &Shape, layout: &Layout) -> bool {
    is_zone_shown(shape, layout, &Sample::default())
}

/// Whether there's evidence for the zone in which a column is read, whatever the zone of the column `other` is.
pub(super) fn shows_own_zone(
    shape: &Shape,
    layout: &Layout,
    sample: &Sample,
    name: &str,
    other: &str,
) -> bool {
    let zones = Zones { shape, layout, sample, found: BTreeMap::new() };
    let Some((column, other)) = shape.column(name).zip(shape.column(other)) else { return false };
    // With one writer, both would be in the future, or the other would follow closely.
    let is_left_to_server = layout.is(name, &[Role::CreatedAt])
        && has_now_default(column)
        && layout.times.get(name) != layout.times.get(&other.name)
        && sample.latest(&other.name).is_some()
        && !zones.lags_by(other, 0.0);
    is_left_to_server || is_utc_default(column) || zones.is_present(column) && !zones.is_present(other)
}

/// Whether a value of the column is in the future, in whatever zone it is.
pub(super) fn is_in_future(time: &ServerTime, group: &Group, column: &Column) -> bool {
    let seconds = group.latest.get(&column.name).and_then(|value| match column.kind {
        Kind::Timestamptz => Some(*value),
        Kind::Timestamp | Kind::Date => Some(value - time.offset.max(0.0)),
        _ => units_of(*value).map(|(_, units)| value / units as f64),
    });
    seconds.is_some_and(|seconds| seconds > time.now + 1.0)
}

/// Whether a number that's named like a time holds something else, such as a duration.
pub(super) fn is_too_small(sample: &Sample, column: &Column) -> bool {
    column.kind.is_number()
        && !column.is_number_flag()
        && sample.latest(&column.name).is_some_and(|n| n > 0.0 && n < FIRST_EPOCH)
}

/// Units in a second, by the size of a number.
pub(super) fn units_of(value: f64) -> Option<(&'static str, i64)> {
    UNITS.into_iter().find(|(_, units)| (FIRST_EPOCH..FIRST_EPOCH * 1e3).contains(&(value / *units as f64)))
}

/// Go and .NET write the year 1 for a time that isn't set.
fn unit_of_zero_time(value: f64) -> Option<&'static str> {
    const YEAR_ONE_S: f64 = -62_135_596_800.0;
    UNITS.into_iter().find(|(_, units)| (value / *units as f64).round() == YEAR_ONE_S).map(|(unit, _)| unit)
}

fn unit(column: &Column, shape: &Shape, layout: &Layout, sample: &Sample) -> Option<Settled> {
    let settled = |value: &str, why| Settled { value: value.to_owned(), why };
    let by_size = |name: &str| {
        let values = sample.groups.iter().filter_map(|group| group.latest.get(name));
        values.filter_map(|value| units_of(*value)).map(|(unit, _)| unit).next()
    };
    if let Some(unit) = by_size(&column.name) {
        return Some(settled(unit, "the size of its values"));
    }
    if let Some(unit) = sample.latest(&column.name).and_then(unit_of_zero_time) {
        return Some(settled(unit, "its value for a time that isn't set"));
    }
    if column.is_number_flag() {
        return None;
    }
    if column.type_name == "integer" {
        return Some(settled("seconds", "its type is too small for anything else"));
    }
    if fits(&column.name, "ms$ millis")
        || column.default.as_deref().is_some_and(|sql| sql.contains("(1000)"))
    {
        return Some(settled("milliseconds", "its name or default"));
    }
    if has_epoch_default(column) && column.default.as_deref().is_some_and(|sql| !sql.contains(['*', '/'])) {
        return Some(settled("seconds", "its default"));
    }
    let is_number = |name: &&str| shape.column(name).is_some_and(|other| other.kind.is_number());
    let others = layout.roles().filter(|(role, _)| role.is_time()).map(|(_, name)| name);
    others.filter(is_number).find_map(by_size).map(|unit| settled(unit, "as in the other columns"))
}

struct Zones<'a> {
    shape: &'a Shape,
    layout: &'a Layout,
    sample: &'a Sample,
    found: BTreeMap<&'a str, (Zone, &'static str)>,
}

impl<'a> Zones<'a> {
    fn settle(&mut self, trusts_defaults: bool) {
        self.each("the other zone would put past events in the future", Self::by_contradiction);
        if self.sample.time.offset == 0.0 {
            return;
        }
        self.each("its default", |_, column| is_utc_default(column).then_some(Zone::Utc));
        self.by_shift();
        self.each("as in the other columns", Self::by_neighbour);
        self.each("its newest value is the present in this zone", Self::by_recency);
        self.each("as in the other columns", Self::by_neighbour);
        self.each("Prisma and Rails write UTC", |zones, column| {
            (zones.is_of_utc_framework(column) && !zones.has(Zone::Server)).then_some(Zone::Utc)
        });
        if trusts_defaults && !self.has(Zone::Utc) && self.columns().any(has_now_default) {
            self.each("the table's defaults use the server's zone", |_, _| Some(Zone::Server));
        }
    }

    fn columns(&self) -> impl Iterator<Item = &'a Column> + use<'a> {
        self.shape.columns.iter().filter(|column| column.kind == Kind::Timestamp)
    }

    fn has(&self, zone: Zone) -> bool {
        self.found.values().any(|(found, _)| *found == zone)
    }

    /// Applies a rule to the columns that aren't settled.
    fn each(&mut self, why: &'static str, rule: impl Fn(&Self, &Column) -> Option<Zone>) {
        let open = self.columns().filter(|column| !self.found.contains_key(column.name.as_str()));
        let new: Vec<_> = open.filter_map(|c| Some((c.name.as_str(), (rule(self, c)?, why)))).collect();
        self.found.extend(new);
    }

    /// The column's newest value that must lie in the past.
    fn newest_past(&self, column: &Column) -> Option<f64> {
        let role = self.layout.roles().find(|(role, name)| *name == column.name && role.is_time());
        let is_created = self.layout.column(Role::CreatedAt) == Some(&column.name);
        let has_run = |group: &&Group| {
            let state = group.word.as_ref().and_then(|word| self.layout.state_of(word));
            let by_marker = || group.has_any(self.layout, &[Role::DoneAt, Role::LockedAt]);
            state.map_or_else(by_marker, |state| matches!(state, JobState::Running | JobState::Done))
        };
        match role.map(|(role, _)| role) {
            // Some applications put a running job off, instead of giving it a lease. That moves it by minutes.
            Some(Role::RunAt) if !is_created => {
                latest_of(self.sample.groups.iter().filter(has_run), &column.name)
            }
            Some(Role::LockedUntil) => None,
            None if !is_aside(&column.name) => None,
            _ => self.sample.latest(&column.name),
        }
        .filter(|value| value.is_finite())
    }

    /// Seconds since the newest past value, if it's read as UTC, and if it's read in the server's zone.
    fn ages(&self, column: &Column) -> Option<[f64; 2]> {
        let age = self.sample.time.now - self.newest_past(column)?;
        Some([age, age + self.sample.time.offset])
    }

    fn by_contradiction(&self, column: &Column) -> Option<Zone> {
        let is_due = self.layout.all(Role::RunAt).contains(&column.name)
            && self.layout.column(Role::CreatedAt) != Some(&column.name);
        let allowed = if is_due { 15.0 * 60.0 } else { SKEW };
        match self.ages(column)?.map(|age| age > -allowed) {
            [true, true] => None,
            [true, false] => Some(Zone::Utc),
            [false, true] => Some(Zone::Server),
            [false, false] => (!is_due).then_some(Zone::Neither),
        }
    }

    fn by_recency(&self, column: &Column) -> Option<Zone> {
        match self.ages(column)?.map(|age| age.abs() < RECENT) {
            [true, false] => Some(Zone::Utc),
            [false, true] => Some(Zone::Server),
            _ => None,
        }
    }

    /// Whether a step of the work precedes the creation of its row, and not by the server's offset.
    fn is_in_third_zone(&self, column: &Column) -> bool {
        const STEPS: [Role; 5] =
            [Role::LockedAt, Role::LockedUntil, Role::StartedAt, Role::FinishedAt, Role::DoneAt];
        let mut lags = self.sample.groups.iter().filter_map(|group| group.least_lag.get(&column.name));
        self.layout.is(&column.name, &STEPS)
            && lags.any(|lag| *lag < -self.sample.time.offset.abs() - RECENT)
    }

    /// Whether its newest value is the present in the zone in which it's read.
    fn is_present(&self, column: &Column) -> bool {
        let Some([in_utc, in_servers]) = self.ages(column) else { return false };
        let age = match self.layout.times.get(&column.name).map(String::as_str) {
            Some("UTC") => in_utc,
            Some(zone) if zone == self.sample.time.zone => in_servers,
            None if self.sample.time.offset == 0.0 => in_utc,
            _ => return false,
        };
        (-SKEW..RECENT).contains(&age)
    }

    /// Whether a column's values follow the creation of their rows by this many seconds, at the least.
    fn lags_by(&self, column: &Column, seconds: f64) -> bool {
        let lags = self.sample.groups.iter().filter_map(|group| group.least_lag.get(&column.name).copied());
        lags.reduce(f64::min).is_some_and(|lag| (lag - seconds).abs() < SKEW)
    }

    /// A time that precedes the creation of its row by just the offset is in the other zone.
    fn by_shift(&mut self) {
        let offset = self.sample.time.offset;
        let [earlier, later] =
            if offset < 0.0 { [Zone::Server, Zone::Utc] } else { [Zone::Utc, Zone::Server] };
        let shifted: Vec<&Column> = self.columns().filter(|c| self.lags_by(c, -offset.abs())).collect();
        let why = "two times of a row differ by the server's offset";
        for column in &shifted {
            self.found.entry(&column.name).or_insert((earlier, why));
        }
        if let Some(created) = self.layout.column(Role::CreatedAt).filter(|_| !shifted.is_empty()) {
            self.found.entry(created).or_insert((later, why));
        }
    }

    /// The zone of the settled columns that have the same writer, if they agree. The server writes defaults, and the
    /// application writes the rest.
    fn by_neighbour(&self, column: &Column) -> Option<Zone> {
        let is_created = |c: &Column| self.layout.column(Role::CreatedAt) == Some(&c.name);
        let lag_is = |other: &Column, seconds| {
            is_created(other) && self.lags_by(column, seconds)
                || is_created(column) && self.lags_by(other, seconds)
        };
        let is_alike = |other: &&Column| {
            let has_same_writer = has_now_default(other) == has_now_default(column)
                || self.is_of_utc_framework(other) && self.is_of_utc_framework(column);
            lag_is(other, 0.0) || has_same_writer && !lag_is(other, self.sample.time.offset.abs())
        };
        let mut zones = self.columns().filter(is_alike).filter_map(|c| self.found.get(c.name.as_str()));
        let first = zones.next()?.0;
        zones.all(|(zone, _)| *zone == first).then_some(first)
    }

    /// Prisma gives its columns a default, but writes the values itself.
    fn is_of_utc_framework(&self, column: &Column) -> bool {
        let is_prismas = |c: &Column| c.precision == 3 && c.default.as_deref() == Some("CURRENT_TIMESTAMP");
        self.shape.is_from_utc_framework || column.precision == 3 && self.columns().any(is_prismas)
    }
}

fn is_utc_default(column: &Column) -> bool {
    column.default.as_deref().is_some_and(|sql| fits(sql, "utc"))
}

fn has_now_default(column: &Column) -> bool {
    column
        .default
        .as_deref()
        .is_some_and(|sql| fits(sql, "now timestamp+!without") && !is_utc_default(column))
}

/// The clock of each time column, by what the layout says. On a server in UTC, a time without a zone needs no word.
pub(in crate::queue) fn clocks_of(layout: &Layout, shape: &Shape, time: &ServerTime) -> Clocks {
    let names = layout.roles().filter(|(role, _)| role.is_time()).map(|(_, name)| name);
    clocks_among(names, layout, shape, time)
}

/// The clocks of all columns that may hold times. One whose zone or unit isn't stated is written like another of its type,
/// unless it decides which jobs run.
pub(in crate::queue) fn clocks_to_write(layout: &Layout, shape: &Shape, time: &ServerTime) -> Clocks {
    let known = clocks_of(layout, shape, time);
    let mut clocks = known.clone();
    let type_of = |name: &str| shape.column(name).map(|column| &column.base_type);
    for column in shape.columns.iter().filter(|column| !known.contains_key(&column.name)) {
        if layout.times.contains_key(&column.name)
            || column.kind == Kind::Timestamp && layout.zone.is_some()
        {
            clocks.extend(clocks_among([column.name.as_str()].into_iter(), layout, shape, time));
        } else if may_hold_times_in(layout, column) {
            clocks.insert(column.name.clone(), Clock::Unknown);
        }
    }
    for (name, clock) in &mut clocks {
        if *clock != Clock::Unknown || layout.is(name, &[Role::RunAt, Role::LockedUntil]) {
            continue;
        }
        let like =
            known.iter().find(|(other, its)| **its != Clock::Unknown && type_of(other) == type_of(name));
        if let Some((_, like)) = like {
            *clock = like.clone();
        }
    }
    clocks
}

fn clocks_among<'a>(
    names: impl Iterator<Item = &'a str>,
    layout: &Layout,
    shape: &Shape,
    time: &ServerTime,
) -> Clocks {
    let clock = |name: &str| {
        let kind = shape.column(name)?.kind;
        let mut said = layout.times.get(name);
        if kind == Kind::Timestamp {
            said = said.or(layout.zone.as_ref());
        }
        let clock = match (kind, said.map(|text| Clock::parse(text, &time.zone))) {
            (Kind::Timestamptz | Kind::Date, _) => Clock::Native,
            (Kind::Timestamp, None) if time.offset == 0.0 => Clock::Native,
            (Kind::Timestamp, Some(clock @ (Clock::Native | Clock::Zone(_)))) => clock,
            (Kind::Integer | Kind::Number, Some(clock @ Clock::Epoch(_))) => clock,
            (Kind::Bool, _) => return None,
            (_, None) if shape.column(name)?.is_number_flag() => return None,
            _ => Clock::Unknown,
        };
        Some((name.to_owned(), clock))
    };
    names.filter_map(clock).collect()
}
