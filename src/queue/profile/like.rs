//! The keys `like` and `without`: a library's profile that starts as a copy of a built-in one.
//!
//! The two files are merged as TOML, before anything is checked. Values keep their places in the text, so that a mistake
//! is reported with its line.

use serde::Deserialize;
use serde::de::Error as _;
use toml::Spanned;
use toml::de::{DeTable, DeValue, Deserializer, Error};

use super::{BUILTIN, Library, Profile};
use crate::text::did_you_mean;

/// Sections whose keys are replaced one by one. Any other section is replaced whole, so that an action never inherits
/// the effect or the `compared` of another statement.
const MERGED: &[&str] = &["sql", "job", "states", "lease", "unknown", "index", "partner"];

/// Reads a library's profile, with everything that it takes from a built-in one.
pub(super) fn read_library(keys: Spanned<DeTable<'_>>) -> Result<Library, Error> {
    Library::deserialize(Deserializer::from(expand(keys)?))
}

fn expand(mut own: Spanned<DeTable<'_>>) -> Result<Spanned<DeTable<'_>>, Error> {
    let without = own.get_mut().remove("without");
    let Some(like) = own.get_ref().get("like") else {
        return match without {
            Some(_) => Err(Error::custom("without: needs like, the name of a built-in profile")),
            None => Ok(own),
        };
    };
    let mut merged = expand(DeTable::parse(builtin_text(like.get_ref())?)?)?.into_inner();
    if !merged.contains_key("library") {
        return Err(Error::custom("like: must name the profile of a library; copy any other profile"));
    }
    let attempts = column_of_attempts(&merged);
    let inherits_columns = !own.get_ref().contains_key("has");
    if let Some(paths) = &without {
        remove_parts(&mut merged, paths.get_ref())?;
    }
    // In a chain of profiles, `like` ends up naming the first one.
    if merged.contains_key("like") {
        own.get_mut().remove("like");
    }
    // Who changes how jobs are given up doesn't want the built-in way for running ones, or its way back.
    if own.get_ref().contains_key("give_up") {
        merged.remove("give_up_running");
        merged.remove("undo");
    }
    if own.get_ref().contains_key("run_now") {
        merged.remove("run_now_blocked");
    }
    let span = own.span();
    for (key, mut value) in own.into_inner() {
        let name: &str = key.get_ref();
        if let Some(DeValue::Table(inherited)) = merged.remove(name).map(Spanned::into_inner)
            && let DeValue::Table(section) = value.get_mut()
            && MERGED.contains(&name)
        {
            for (key, value) in inherited {
                section.entry(key).or_insert(value);
            }
        }
        merged.insert(key, value);
    }
    // Early releases count no attempts. A profile for one of them says so, and then needs no such column.
    if inherits_columns
        && attempts != column_of_attempts(&merged)
        && let Some(DeValue::Array(has)) = merged.get_mut("has").map(Spanned::get_mut)
    {
        *has = has.iter().filter(|name| name.get_ref().as_str() != attempts.as_deref()).cloned().collect();
    }
    Ok(Spanned::new(span, merged))
}

fn column_of_attempts(profile: &DeTable<'_>) -> Option<String> {
    let sql = profile.get("job")?.get_ref().get("attempts")?.get_ref().as_str()?;
    sql.strip_prefix("t.").map(str::to_owned)
}

fn builtin_text(like: &DeValue<'_>) -> Result<&'static str, Error> {
    let name =
        like.as_str().ok_or_else(|| Error::custom("like: must be the name of a built-in profile"))?;
    BUILTIN.iter().find(|(known, _)| *known == name).map(|(_, text)| *text).ok_or_else(|| {
        let nearest = did_you_mean(name, BUILTIN.iter().map(|(known, _)| *known));
        Error::custom(format!("like: {name} isn't among the profiles in `pgwake profile list`{nearest}"))
    })
}

/// Removes keys such as `pauses` and `states.blocked`.
fn remove_parts(profile: &mut DeTable<'_>, paths: &DeValue<'_>) -> Result<(), Error> {
    let not_a_list = || Error::custom("without: must be a list of keys, such as [\"states.blocked\"]");
    for path in paths.as_array().ok_or_else(not_a_list)?.iter() {
        let path = path.get_ref().as_str().ok_or_else(not_a_list)?;
        if remove(profile, path).is_none() {
            return Err(Error::custom(format!("without: the built-in profile has no {path}")));
        }
    }
    Ok(())
}

fn remove(table: &mut DeTable<'_>, path: &str) -> Option<()> {
    let Some((section, rest)) = path.split_once('.') else { return table.remove(path).map(drop) };
    match table.get_mut(section)?.get_mut() {
        DeValue::Table(section) => remove(section, rest),
        _ => None,
    }
}

impl Profile {
    /// The name under which its queues are shown. A built-in profile for older releases uses that of the current one.
    pub(crate) fn usual_name(&self) -> &str {
        let like = self.library().and_then(|library| library.like.as_deref());
        like.filter(|_| BUILTIN.iter().any(|(name, _)| *name == self.name)).unwrap_or(&self.name)
    }

    /// A search names a library's tables `river:shop`. A file with a built-in profile's name counts, too.
    pub(in crate::queue) fn is_builtin(&self) -> bool {
        let name = self.name.split(':').next();
        BUILTIN.iter().any(|(known, _)| Some(*known) == name)
            && (self.is_written_in_sql() || self.is_generic())
    }

    pub(crate) fn is_for_older_releases(&self) -> bool {
        self.usual_name() != self.name
    }
}

/// Adds the `known` profiles for older releases of the `named` libraries. They stay optional: a library's name stands
/// for them only in a database without its current release.
pub(crate) fn add_older_releases(named: &mut Vec<Profile>, known: &[Profile]) {
    let is_named = |name: &str| named.iter().any(|profile| profile.name == name);
    let older = known.iter().filter(|profile| is_named(profile.usual_name()) && !is_named(&profile.name));
    let older: Vec<Profile> = older.map(|profile| Profile { optional: true, ..profile.clone() }).collect();
    named.extend(older);
}
