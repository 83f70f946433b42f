//! Service files. Manual: "The Connection Service File".

use std::path::{Path, PathBuf};

use super::settings::{ConninfoError, Settings, Source, err};
use crate::model::{KEYWORDS, keyword};
use crate::text::{clean, did_you_mean};

/// Folders for the system's service file if PGSYSCONFDIR isn't set: Debian, Red Hat, and PostgreSQL itself.
const SYSTEM_FOLDERS: [&str; 3] =
    ["/etc/postgresql-common", "/etc/sysconfig/pgsql", "/usr/local/pgsql/etc"];

/// Adds the service's settings, if a service was named. Existing settings aren't overwritten.
pub(super) fn add_service(
    s: &mut Settings,
    env: &dyn Fn(&str) -> Option<String>,
) -> Result<(), ConninfoError> {
    let variable = |name: &str| env(name).filter(|v| !v.is_empty());
    let Some(service) = s.get("service").map(str::to_owned).or_else(|| variable("PGSERVICE")) else {
        return Ok(());
    };
    s.set_missing("service", service.clone(), Source::Variable("PGSERVICE"))?;
    let named = s.get("servicefile").map(str::to_owned).or_else(|| variable("PGSERVICEFILE"));
    let own = match &named {
        Some(file) => Some(PathBuf::from(file)),
        None => variable("HOME").map(|home| Path::new(&home).join(".pg_service.conf")),
    };
    let system = match variable("PGSYSCONFDIR") {
        Some(folder) => Some(PathBuf::from(folder)),
        None => SYSTEM_FOLDERS.into_iter().map(PathBuf::from).find(|f| f.join("pg_service.conf").exists()),
    };
    let mut searched = Vec::new();
    for (file, must) in [(own, named.is_some()), (system.map(|f| f.join("pg_service.conf")), false)] {
        let Some(file) = file else { continue };
        let text = match std::fs::read(&file) {
            Ok(bytes) => bytes,
            Err(e) if e.kind() == std::io::ErrorKind::NotFound && !must => continue,
            Err(e) => return err(format!("service file {}: {e}", clean(&file.display().to_string()))),
        };
        if read_section(&String::from_utf8_lossy(&text), &service, &file, s)? {
            return Ok(());
        }
        searched.push(clean(&file.display().to_string()));
    }
    let service = clean(&service);
    if searched.is_empty() {
        return err(format!(
            "there is no service file for service \"{service}\"; write ~/.pg_service.conf or set PGSERVICEFILE"
        ));
    }
    err(format!("there is no service \"{service}\" in {}", searched.join(" or ")))
}

fn read_section(text: &str, service: &str, file: &Path, s: &mut Settings) -> Result<bool, ConninfoError> {
    let mut inside = false;
    for (at, line) in text.lines().enumerate() {
        let line = line.trim();
        let wrong = |why: &str| {
            err(format!("service file {}, line {}: {why}", clean(&file.display().to_string()), at + 1))
        };
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        if let Some(rest) = line.strip_prefix('[') {
            if inside {
                return Ok(true);
            }
            inside = rest.strip_prefix(service).is_some_and(|rest| rest.starts_with(']'));
            continue;
        }
        if !inside {
            continue;
        }
        if line.starts_with("ldap://") {
            return wrong("pgwake can't look up settings with LDAP; write them here");
        }
        let Some((key, value)) = line.split_once('=') else {
            return wrong("expected keyword=value, without spaces around the sign");
        };
        if key.ends_with(char::is_whitespace) {
            return wrong("remove the space before the =");
        }
        if key == "service" || key == "servicefile" {
            return wrong("a service can't refer to another service");
        }
        if keyword(key).is_none() {
            let near = did_you_mean(key, KEYWORDS.iter().map(|k| k.name));
            return wrong(&format!("there is no keyword \"{}\"{near}", clean(key)));
        }
        let source = Source::Service(service.to_owned(), file.to_owned());
        if let Err(ConninfoError(why)) = s.set_missing(key, value.to_owned(), source.clone()) {
            return wrong(why.trim_start_matches(&format!("{source}: ")));
        }
    }
    Ok(inside)
}
