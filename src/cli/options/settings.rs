//! Settings. In order of precedence: options, environment variables, the configuration file, defaults.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Instant;

use etcetera::BaseStrategy;

use crate::cli::screen::event_loop::{Appearance, ScreenOptions};
use crate::cli::{Connect, Failure, Outcome};
use crate::config::{Settings, Target, others_may_change, read_text};
use crate::text::clean;
use crate::tui::Themes;

#[derive(Clone, Debug)]
pub(in crate::cli) struct LoadedSettings {
    pub settings: Settings,
    /// The configuration file, even if it doesn't exist.
    pub path: Option<PathBuf>,
    pub exists: bool,
}

impl LoadedSettings {
    /// A folder next to the configuration file.
    pub(in crate::cli) fn folder(&self, name: &str) -> Option<PathBuf> {
        self.path.as_ref().map(|path| path.with_file_name(name))
    }
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|v| !v.is_empty())
}

/// Path of the configuration file, and whether `--config` or `PGWAKE_CONFIG` set it.
fn config_path(flag: Option<&Path>) -> (Option<PathBuf>, bool) {
    let named = flag.map(Path::to_owned).or_else(|| variable("PGWAKE_CONFIG").map(PathBuf::from));
    match named {
        Some(path) => (Some(path), true),
        None => {
            let base = etcetera::choose_base_strategy().ok();
            (base.map(|b| b.config_dir().join("pgwake").join("config.toml")), false)
        }
    }
}

/// Reads the configuration file. A missing file is an error only if its path was set explicitly.
pub(in crate::cli) fn load(connect: &Connect) -> Result<LoadedSettings, Failure> {
    let (path, named) = config_path(connect.config.as_deref());
    let Some(path) = path else {
        return Ok(LoadedSettings { settings: Settings::default(), path: None, exists: false });
    };
    let shown = path.display().to_string();
    let text = match read_text(&path) {
        Ok(text) => text,
        Err(e) if e.kind() == std::io::ErrorKind::NotFound && !named => {
            return Ok(LoadedSettings { settings: Settings::default(), path: Some(path), exists: false });
        }
        Err(e) => return Err(Failure::usage(format!("{shown}: {e}"))),
    };
    let settings = Settings::parse(&text, &shown).map_err(Failure::usage)?;
    if let Some(target) = settings.targets.iter().find(|t| t.has_password) {
        let mode = std::fs::metadata(&path).map_err(|e| Failure::usage(format!("{shown}: {e}")))?;
        if mode.permissions().mode() & 0o077 != 0 {
            return Err(Failure::usage(format!(
                "{shown}: other users can read this file, but targets.{} contains a password; run: chmod 600 {shown}",
                target.name
            )));
        }
    }
    if !settings.handling.command.is_empty() {
        ensure_private(&path, "worker.command would run with your rights")?;
    }
    if !settings.targets.is_empty() {
        ensure_private(&path, "a target decides who gets your password and whose code you trust")?;
    }
    Ok(LoadedSettings { settings, path: Some(path), exists: true })
}

/// Overrides a setting with the value of the command-line option of the same name.
pub(in crate::cli) fn set_option(
    settings: &mut Settings,
    (table, key): (&str, &str),
    value: Option<&str>,
) -> Outcome {
    let Some(value) = value else { return Ok(()) };
    settings.set(table, key, value).map_err(|why| Failure::usage(format!("--{key}: {why}")))
}

/// Refuses a file that another user may have changed. `danger` says what they could do with it.
pub(in crate::cli) fn ensure_private(path: &Path, danger: &str) -> Outcome {
    let why = others_may_change(path).unwrap_or_else(|e| Some(e.to_string()));
    why.map_or(Ok(()), |why| {
        Err(Failure::usage(clean(&format!(
            "{}: {danger}, but {why}; use a copy that only you can write",
            path.display()
        ))))
    })
}

/// Extracts the target name from an argument such as `@production`.
fn target_name<'a>(connect: &'a Connect, text: Option<&'a str>) -> Option<&'a str> {
    [text, connect.dbname.as_deref()].into_iter().flatten().find_map(|t| t.strip_prefix('@'))
}

/// The target that the command line names, if any.
pub(super) fn find_target(
    found: &LoadedSettings,
    connect: &Connect,
    text: Option<&str>,
) -> Result<Option<Target>, Failure> {
    let Some(name) = target_name(connect, text) else { return Ok(None) };
    if let Some(target) = found.settings.targets.iter().find(|t| t.name == name) {
        return Ok(Some(target.clone()));
    }
    let place = found.path.as_ref().map(|p| p.display().to_string()).unwrap_or_default();
    let names: Vec<String> = found.settings.targets.iter().map(|t| format!("@{}", t.name)).collect();
    let known = match (found.exists, names.is_empty()) {
        (false, _) => "the file doesn't exist".to_owned(),
        (true, true) => "it has no targets".to_owned(),
        (true, false) => format!("it has {}", names.join(", ")),
    };
    Err(Failure::usage(format!("there is no such target in {place}: {known}")))
}

/// Files in the folder `profiles` next to the configuration file, sorted by name.
pub(in crate::cli) fn profile_files(found: &LoadedSettings) -> Result<Vec<PathBuf>, Failure> {
    toml_files(found, "profiles")
}

/// The `.toml` files in a folder next to the configuration file, sorted by name. Empty if the folder doesn't exist.
fn toml_files(found: &LoadedSettings, folder: &str) -> Result<Vec<PathBuf>, Failure> {
    found.folder(folder).map_or(Ok(Vec::new()), |folder| toml_files_in(&folder))
}

pub(in crate::cli) fn toml_files_in(folder: &Path) -> Result<Vec<PathBuf>, Failure> {
    let unreadable = |error: std::io::Error| {
        let folder = folder.display();
        Failure::usage(clean(&format!("{folder}: {error}; make it a folder that this user can read")))
    };
    let entries = match std::fs::read_dir(folder) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(unreadable)?,
    };
    let mut files = Vec::new();
    for entry in entries {
        files.push(entry.map_err(unreadable)?.path());
    }
    files.sort();
    // Editors and macOS leave hidden files beside the real ones.
    files.retain(|p| !p.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b".")));
    files.retain(|p| p.extension().is_some_and(|e| e.eq_ignore_ascii_case("toml")));
    Ok(files)
}

/// The themes for a command that needs no other setting, and the errors of their files.
pub(in crate::cli) fn all_themes(connect: &Connect) -> (Themes, Vec<String>) {
    let (path, _) = config_path(connect.config.as_deref());
    load_themes(&LoadedSettings { settings: Settings::default(), path, exists: false })
}

/// Loads the built-in themes and those in the folder `themes` next to the configuration file. Also returns their errors.
fn load_themes(found: &LoadedSettings) -> (Themes, Vec<String>) {
    let mut themes = Themes::built_in();
    let mut left = match toml_files(found, "themes") {
        Ok(files) => files,
        Err(failure) => return (themes, vec![failure.line]),
    };
    loop {
        let (before, mut errors) = (left.len(), Vec::new());
        left.retain(|path| {
            let text = read_text(path).map_err(|e| e.to_string());
            let added = text.and_then(|text| themes.add(&text).map_err(|e| e.to_string()));
            errors.extend(added.as_ref().err().map(|why| format!("{}: {why}", path.display())));
            added.is_err()
        });
        // Themes can inherit from each other, so failed ones are tried again after the others.
        if left.is_empty() || left.len() == before {
            return (themes, errors);
        }
    }
}

pub(in crate::cli) fn screen_options(
    found: &LoadedSettings,
    appearance: &Appearance,
    start: Instant,
) -> ScreenOptions {
    let settings = &found.settings;
    let mut options = ScreenOptions::from_env(start);
    (options.themes, options.notes) = load_themes(found);
    let theme = appearance.theme.clone().or_else(|| variable("PGWAKE_THEME"));
    options.theme = theme.unwrap_or_else(|| settings.theme.clone());
    options.filled = settings.theme_background;
    options.ascii |= appearance.ascii || settings.ascii;
    options.mouse = appearance.mouse || settings.mouse;
    options.bell = settings.bell;
    options.keys = settings.keys.clone();
    options
}
