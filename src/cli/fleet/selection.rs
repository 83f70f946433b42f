//! Chooses the targets of a fleet, and resolves their connection settings. It never waits for one of
//! several targets.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use tokio::sync::watch;
use wildmatch::WildMatch;

use super::FleetArgs;
use crate::cli::options::settings;
use crate::cli::{Connect, Failure, Options, print_warnings};
use crate::config::{Settings, Target};
use crate::diagnosis::fleet::pattern::GivenPattern;
use crate::model::{FleetEvent, FleetSink, Member, MemberKind, Outage, OutageKind};
use crate::postgres::Conninfo;
use crate::queue::profile::Profile;
use crate::sampler::{Crowdings, FleetSetup, Origin, Patterns};
use crate::text::{clean, did_you_mean};

/// Who looks decides whether guessed tables count as queues, as it does for one database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Purpose {
    Screen,
    Status,
    Monitoring,
    /// Monitoring that also logs when a member begins or ceases to fail.
    Metrics,
}

pub(in crate::cli) struct Selection {
    /// The pattern or the server. Empty: all targets.
    pub title: String,
    /// `None` in the demo, which takes no pattern.
    pub(super) pattern: Option<GivenPattern>,
    pub setup: FleetSetup,
    /// One for each origin of `setup`.
    pub(super) chosen: Vec<Chosen>,
    /// Targets whose settings can't be used.
    broken: Vec<(Member, Outage)>,
    pub fallback_s: f64,
    pub(super) purpose: Purpose,
}

/// What it takes to open the dashboard of an origin's member.
pub(super) struct Chosen {
    pub target: Option<Target>,
    pub conninfo: watch::Sender<Conninfo>,
}

/// A target, and the databases that are wanted if it stands for a whole server.
struct Wanted {
    target: Option<Target>,
    databases: Option<Patterns>,
    prefix: String,
}

impl Selection {
    pub(in crate::cli) fn find(
        options: &Options,
        args: &FleetArgs,
        purpose: Purpose,
    ) -> Result<Self, Failure> {
        let pattern = args.fleet.as_deref().unwrap_or("*");
        if parts(pattern).next().is_none() {
            return Err(Failure::usage(
                "--fleet: the pattern is empty; leave out the = to watch all targets",
            ));
        }
        let mut selection = Self::empty(options.settings(), purpose);
        selection.title = if pattern == "*" { String::new() } else { clean(pattern) };
        selection.pattern = Some(GivenPattern { text: clean(pattern), names_targets: !args.each_database });
        if args.each_database {
            let target = options.target.clone();
            let profiles = options.profiles()?.into();
            let conninfo = options.conninfo()?;
            let name = target.as_ref().map_or_else(|| conninfo.server(), |target| target.name.clone());
            selection.title = format!("{name} {}", selection.title).trim_end().to_owned();
            let databases = Some(Patterns {
                wanted: wanted_parts(pattern).into_iter().map(WildMatch::new).collect(),
                excluded: excluded_parts(pattern).map(WildMatch::new).collect(),
            });
            selection.add(Wanted { target, databases, prefix: String::new() }, conninfo, profiles);
            return Ok(selection);
        }
        ensure_no_place(&options.connect, options.text.as_deref())?;
        let mut known: HashMap<_, Arc<[Profile]>> =
            HashMap::from([(Vec::new(), options.profiles()?.into())]);
        for wanted in matching_targets(&options.config, pattern)? {
            let Some(target) = wanted.target.clone() else { continue };
            let options = Options { target: Some(target.clone()), ..options.clone() };
            let resolved = options.quiet_conninfo().and_then(|conninfo| {
                if !known.contains_key(&target.profiles) {
                    known.insert(target.profiles.clone(), options.profiles()?.into());
                }
                Ok((conninfo, known[&target.profiles].clone()))
            });
            match resolved {
                Ok((conninfo, profiles)) => selection.add(wanted, conninfo, profiles),
                Err(failure) => selection.broken.push(broken(target, &failure)),
            }
        }
        let warnings = selection.chosen.iter().flat_map(|it| it.conninfo.borrow().warnings.clone());
        print_warnings(&Vec::from_iter(warnings.collect::<BTreeSet<_>>()));
        Ok(selection)
    }

    /// All databases of the demo's server.
    pub(in crate::cli) fn of_demo(settings: &Settings, conninfo: Conninfo) -> Result<Self, Failure> {
        let target =
            Target { name: "demo".to_owned(), label: Some("DEMO".to_owned()), ..Target::default() };
        let mut selection =
            Self { title: target.name.clone(), ..Self::empty(settings, Purpose::Monitoring) };
        let databases = Some(Patterns { wanted: vec![WildMatch::new("*")], excluded: Vec::new() });
        let wanted = Wanted { target: Some(target), databases, prefix: String::new() };
        let profiles = [Profile::find("jobs")?, Profile::find("outbox")?];
        selection.add(wanted, conninfo, profiles.map(|it| Profile { optional: true, ..it }).into());
        Ok(selection)
    }

    fn empty(settings: &Settings, purpose: Purpose) -> Self {
        let setup = FleetSetup {
            origins: Vec::new(),
            settings: settings.fleet,
            sampling: settings.sampling,
            thresholds: settings.thresholds,
            limits: settings.limits.clone(),
            guesses: matches!(purpose, Purpose::Screen | Purpose::Status),
            crowdings: Crowdings::default(),
        };
        let fallback_s = settings.worker.fallback.as_secs_f64();
        Self {
            title: String::new(),
            pattern: None,
            setup,
            chosen: Vec::new(),
            broken: Vec::new(),
            fallback_s,
            purpose,
        }
    }

    fn add(&mut self, wanted: Wanted, conninfo: Conninfo, profiles: Arc<[Profile]>) {
        let Wanted { target, databases, prefix } = wanted;
        let server = clean(&conninfo.server());
        let name = target.as_ref().map_or_else(|| server.clone(), |target| target.name.clone());
        let member = Member {
            name: if databases.is_some() { format!("{name}/*") } else { name },
            server,
            origin: self.chosen.len(),
            kind: if databases.is_some() { MemberKind::List } else { MemberKind::Named },
            label: target.as_ref().and_then(|target| target.label.clone()),
            bar: target.as_ref().and_then(|target| target.bar.clone()),
        };
        let (sender, conninfo) = watch::channel(conninfo);
        let mut patterns = databases.unwrap_or_default();
        if let Some(target) = &target {
            patterns.excluded.extend(target.exclude_databases.iter().map(|it| WildMatch::new(it)));
        }
        self.setup.origins.push(Origin { member, conninfo, profiles, prefix, patterns });
        self.chosen.push(Chosen { target, conninfo: sender });
    }

    /// Tells `sink` of all origins, so that it never seems complete before the first answer.
    pub(in crate::cli) fn announce(&self, sink: &dyn FleetSink) {
        for member in self.setup.origins.iter().map(|origin| &origin.member) {
            sink.emit(&member.name, FleetEvent::Joined(member.clone()));
        }
        for (member, outage) in &self.broken {
            sink.emit(&member.name, FleetEvent::Joined(member.clone()));
            sink.emit(&member.name, FleetEvent::Failed(outage.clone()));
        }
    }
}

fn parts(pattern: &str) -> impl Iterator<Item = &str> {
    pattern.split(',').map(str::trim).filter(|part| !part.is_empty())
}

/// A pattern that only excludes wants everything else.
fn wanted_parts(pattern: &str) -> Vec<&str> {
    let wanted: Vec<&str> = parts(pattern).filter(|part| !part.starts_with('!')).collect();
    if wanted.is_empty() { vec!["*"] } else { wanted }
}

fn excluded_parts(pattern: &str) -> impl Iterator<Item = &str> {
    parts(pattern).filter_map(|part| part.strip_prefix('!'))
}

/// Without `--each-database`, the configuration file alone says where to connect.
fn ensure_no_place(connect: &Connect, text: Option<&str>) -> Result<(), Failure> {
    if text.is_some() || [&connect.host, &connect.port, &connect.dbname].iter().any(|it| it.is_some()) {
        return Err(Failure::usage(
            "--fleet takes its targets from the configuration file; write a pattern as --fleet=PATTERN, or add \
             --each-database for all databases of this server",
        ));
    }
    if connect.password {
        return Err(Failure::usage(
            "--password: a fleet has many passwords; use a password file, or open a row to type one",
        ));
    }
    Ok(())
}

/// A part of the pattern is `TARGET`, or `TARGET/DATABASE` for a target with `each_database`.
fn matching_targets(found: &settings::LoadedSettings, pattern: &str) -> Result<Vec<Wanted>, Failure> {
    let targets = &found.settings.targets;
    let place =
        found.path.as_ref().map_or("the configuration file".to_owned(), |it| it.display().to_string());
    if targets.is_empty() {
        return Err(Failure::usage(format!(
            "--fleet: there are no targets in {place}; add some, or watch one server with --each-database"
        )));
    }
    // The databases of `target` that this part asks for.
    let asked = |part: &str, target: &Target| {
        let part = part.strip_prefix('@').unwrap_or(part);
        let (name, databases) =
            part.split_once('/').map_or((part, None), |(name, rest)| (name, Some(rest)));
        let fits =
            WildMatch::new(name).matches(&target.name) && (target.each_database || databases.is_none());
        fits.then(|| WildMatch::new(databases.unwrap_or("*")))
    };
    let mut all_parts = wanted_parts(pattern).into_iter().chain(excluded_parts(pattern));
    if let Some(part) = all_parts.find(|part| targets.iter().all(|it| asked(part, it).is_none())) {
        let near = did_you_mean(part, targets.iter().map(|target| target.name.as_str()));
        let how = "use * for any text, and TARGET/DATABASE for databases of a target with each_database";
        let advice = if near.is_empty() { format!("; {how}") } else { near };
        return Err(Failure::usage(format!(
            "--fleet: no target in {place} matches {}{advice}",
            clean(part)
        )));
    }
    let mut matching = Vec::new();
    for target in targets {
        let databases = Patterns {
            wanted: wanted_parts(pattern).into_iter().filter_map(|part| asked(part, target)).collect(),
            excluded: excluded_parts(pattern).filter_map(|part| asked(part, target)).collect(),
        };
        if databases.wanted.is_empty() || databases.excluded.contains(&WildMatch::new("*")) {
            continue;
        }
        matching.push(Wanted {
            target: Some(target.clone()),
            databases: target.each_database.then_some(databases),
            prefix: format!("{}/", target.name),
        });
    }
    if matching.is_empty() {
        return Err(Failure::usage(
            "--fleet: the pattern excludes every target; remove a part that starts with !",
        ));
    }
    Ok(matching)
}

fn broken(target: Target, failure: &Failure) -> (Member, Outage) {
    let Target { name, label, bar, .. } = target;
    let member = Member { name, origin: usize::MAX, label, bar, ..Member::default() };
    let reason = "its settings are wrong".to_owned();
    (member, Outage { kind: OutageKind::Database, reason, detail: clean(&failure.line), retry_in: None })
}
