//! Chooses the profiles of a command, and applies the limits of the configuration file to them.

use super::Options;
use super::settings::{self, LoadedSettings};
use crate::cli::{Failure, Outcome};
use crate::model::Limits;
use crate::queue;
use crate::queue::profile::{Profile, builtin_where};

pub(super) fn choose(options: &Options) -> Result<Vec<Profile>, Failure> {
    let Options { connect, config, target, .. } = options;
    let of_target = target.as_ref().map(|t| t.profiles.clone()).unwrap_or_default();
    let asked =
        if connect.profile.is_empty() && connect.table.is_empty() { &of_target } else { &connect.profile };
    let saved = saved_profiles(config)?;
    let named = with_saved(builtin_where(|name| asked.iter().any(|asked| asked == name)), &saved);
    let mut found: Vec<Profile> = asked
        .iter()
        .map(|name| match named.iter().find(|p| p.name == *name) {
            Some(profile) => Ok(Profile { optional: false, ..profile.clone() }),
            None => load_profile(name),
        })
        .collect::<Result<_, _>>()?;
    let limits = &config.settings.limits;
    for table in &connect.table {
        let builtin = with_limits(queue::profile::all_builtin(), limits);
        found.push(Profile::to_guess(table, with_limits(saved.clone(), limits), builtin));
    }
    if found.is_empty() {
        found = with_saved(queue::profile::all_builtin(), &saved);
    } else {
        // The profile of an older release has a longer name that begins with its library's.
        let is_related = |name: &str| found.iter().any(|p| name != p.name && name.starts_with(&p.name));
        let related = with_saved(builtin_where(is_related), &saved);
        queue::profile::add_older_releases(&mut found, &related);
    }
    let limits = &spelled_like(limits, found.iter().chain(&saved));
    set_rescue_times(&mut found, limits)?;
    set_zones(&mut found, limits)?;
    set_own_columns(&mut found, limits);
    if let Some(queue) = &connect.queue {
        keep_queue(&mut found, queue)?;
    }
    for (i, profile) in found.iter().enumerate() {
        if found[..i].iter().any(|p| p.name == profile.name) {
            return Err(Failure::usage(format!("--profile: two profiles are named {}", profile.name)));
        }
    }
    Ok(found)
}

/// Applies `--queue`. A profile that has that name only as its table's stays for [`Profile::is_chosen_by_table`].
fn keep_queue(profiles: &mut Vec<Profile>, queue: &str) -> Outcome {
    let is_named = |profile: &Profile| profile.name == queue || profile.usual_name() == queue;
    for profile in profiles.iter_mut() {
        if profile.has_named_queues() || !is_named(profile) && profile.table == queue {
            profile.only_queue = Some(queue.to_owned());
        } else if !profile.optional && !is_named(profile) {
            return Err(Failure::usage(format!(
                "--queue: the table of profile {} doesn't hold several queues",
                profile.name
            )));
        }
    }
    profiles.retain(|profile| profile.only_queue.is_some() || is_named(profile));
    Ok(())
}

/// Reads a profile from a file that nobody else can write: its SQL runs with the rights of the connected role.
pub(in crate::cli) fn load_profile(file: &str) -> Result<Profile, Failure> {
    let profile = Profile::find(file)?;
    settings::ensure_private(file.as_ref(), "its SQL would run with your rights")?;
    Ok(profile)
}

/// The profiles in the folder `profiles` next to the configuration file.
fn saved_profiles(config: &LoadedSettings) -> Result<Vec<Profile>, Failure> {
    settings::profile_files(config)?.iter().map(|path| load_profile(&path.display().to_string())).collect()
}

/// The built-in profiles and the saved ones. A file replaces a built-in profile of the same name.
pub(in crate::cli) fn known_profiles(config: &LoadedSettings) -> Result<Vec<Profile>, Failure> {
    Ok(with_saved(queue::profile::all_builtin(), &saved_profiles(config)?))
}

fn with_saved(mut known: Vec<Profile>, saved: &[Profile]) -> Vec<Profile> {
    // A table goes to the first profile that fits, so saved ones come before those of the libraries.
    let mut next = known.iter().take_while(|known| !known.is_written_in_sql()).count();
    for own in saved.iter().cloned() {
        match known.iter_mut().find(|p| p.name == own.name) {
            Some(place) => *place = own,
            None => {
                known.insert(next, own);
                next += 1;
            }
        }
    }
    for profile in &mut known {
        profile.optional = true;
    }
    known
}

/// Profiles that may not be used at all, so that a setting that doesn't fit one is no error.
fn with_limits(mut profiles: Vec<Profile>, limits: &[Limits]) -> Vec<Profile> {
    for limits in spelled_like(limits, &profiles).chunks(1) {
        let _ = set_rescue_times(&mut profiles, limits);
        let _ = set_zones(&mut profiles, limits);
        set_own_columns(&mut profiles, limits);
    }
    profiles
}

fn spelled_like<'a>(limits: &[Limits], profiles: impl IntoIterator<Item = &'a Profile>) -> Vec<Limits> {
    Limits::spelled_like(limits, &Vec::from_iter(profiles.into_iter().map(Profile::usual_name)))
}

/// Leaves out the sections of saved profiles that weren't chosen, or a queue whose name differs only in case would get them.
pub(super) fn limits_for(config: &LoadedSettings, chosen: &[Profile]) -> Result<Vec<Limits>, Failure> {
    let mut limits = config.settings.limits.clone();
    if limits.is_empty() {
        return Ok(limits);
    }
    let saved = saved_profiles(config)?;
    limits.retain(|own| {
        let is_named = |profile: &Profile| own.is_for_queue(&profile.name);
        let has_twin = |profile: &Profile| profile.name.to_lowercase() == own.queue.to_lowercase();
        !saved.iter().any(is_named) || chosen.iter().any(is_named) || !chosen.iter().any(has_twin)
    });
    Ok(limits)
}

/// Applies `rescue_after` from the configuration file.
fn set_rescue_times(profiles: &mut [Profile], limits: &[Limits]) -> Outcome {
    for limits in limits {
        let Some(seconds) = limits.rescue_after_s else { continue };
        let of_queue = profiles.iter_mut().filter(|profile| profile.usual_name() == limits.queue);
        let is_set: Vec<bool> = of_queue.map(|p| p.set_rescue_after(seconds.ceil() as u64)).collect();
        if is_set.first() == Some(&false) {
            return Err(Failure::usage(format!(
                "limits.{}.rescue_after: this queue's leases don't end after a time that can be set; remove the key",
                limits.queue
            )));
        }
    }
    Ok(())
}

/// Applies `zone` from the configuration file.
fn set_zones(profiles: &mut [Profile], limits: &[Limits]) -> Outcome {
    for limits in limits {
        let Some(zone) = &limits.zone else { continue };
        for profile in profiles.iter_mut().filter(|profile| limits.is_for_queue(profile.usual_name())) {
            if !profile.configure_zone(zone) {
                return Err(Failure::usage(format!(
                    "limits.{}.zone: this queue's times don't depend on a zone; remove the key",
                    limits.queue
                )));
            }
        }
    }
    Ok(())
}

/// Applies `own_columns` from the configuration file.
fn set_own_columns(profiles: &mut [Profile], limits: &[Limits]) {
    for limits in limits.iter().filter(|limits| !limits.own_columns.is_empty()) {
        for profile in profiles.iter_mut().filter(|profile| limits.is_for_queue(profile.usual_name())) {
            profile.set_own_columns(&limits.own_columns);
        }
    }
}
