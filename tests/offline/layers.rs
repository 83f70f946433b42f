//! Modules import only from layers below their own, and files of a module don't import each other in circles.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// From the lowest layer to the highest. Modules in the same layer don't import each other.
const LAYERS: &[&[&str]] = &[
    &["model", "text"],
    &["config", "recording", "postgres"],
    &["queue", "diagnosis"],
    &["sampler", "worker", "operations", "export"],
    &["doctor", "demo", "tui"],
    &["cli"],
];

/// Crates and paths that these modules may not use, because they do no I/O and read no clock.
const PURE: &[(&str, &[&str])] = &[
    ("model", &["tokio", "tokio_postgres", "ratatui", "crossterm", "rustls", "clap", "toml"]),
    ("text", &["tokio", "tokio_postgres", "ratatui", "crossterm", "rustls", "clap", "toml"]),
    ("diagnosis", &["tokio", "tokio_postgres", "ratatui", "std::fs", "std::io", "SystemTime", "Instant"]),
    ("tui::state", &["tokio", "tokio_postgres", "ratatui", "std::fs", "std::io", "SystemTime", "Instant"]),
    ("tui", &["tokio_postgres"]),
    ("export", &["tokio_postgres"]),
];

/// The source of each module by its path, such as `tui::state::dialog`, without comments, strings and tests.
type Sources = BTreeMap<String, String>;

fn read(folder: &Path, path: &str, all: &mut Sources) {
    for entry in fs::read_dir(folder).unwrap() {
        let entry = entry.unwrap().path();
        let stem = entry.file_stem().unwrap().to_str().unwrap();
        let inner = if path.is_empty() { stem.to_owned() } else { format!("{path}::{stem}") };
        if entry.is_dir() {
            read(&entry, &inner, all);
        } else if entry.extension().is_some_and(|e| e == "rs") && !matches!(stem, "lib" | "main") {
            let name = if stem == "mod" { path.to_owned() } else { inner };
            all.insert(name, code(&fs::read_to_string(&entry).unwrap()));
        }
    }
}

fn code(source: &str) -> String {
    let source = source.split("#[cfg(test)]\nmod tests").next().unwrap();
    let lines = source.lines().map(|line| line.split("//").next().unwrap());
    // After splitting at quotes, every second piece is a string literal.
    lines.collect::<Vec<_>>().join("\n").split('"').step_by(2).collect::<Vec<_>>().join("\"\"")
}

/// All paths that begin with `crate`, `super` or `self`. Grouped imports are expanded to one path each.
fn paths(code: &str) -> Vec<String> {
    let mut found = Vec::new();
    for root in ["crate::", "super::", "self::"] {
        for (at, _) in code.match_indices(root) {
            let before = code[..at].chars().next_back();
            if before.is_none_or(|c| !c.is_alphanumeric() && !matches!(c, '_' | ':')) {
                expand("", &code[at..], &mut found);
            }
        }
    }
    found
}

/// Adds the paths of one `use` tree to `found`, and returns the text that follows the tree.
fn expand<'a>(prefix: &str, text: &'a str, found: &mut Vec<String>) -> &'a str {
    let end = text.find(|c: char| !c.is_alphanumeric() && !matches!(c, '_' | ':')).unwrap_or(text.len());
    let path = format!("{prefix}{}", &text[..end]);
    let Some(mut rest) = text[end..].strip_prefix('{').filter(|_| path.ends_with("::")) else {
        found.push(path);
        return &text[end..];
    };
    while !rest.trim_start().starts_with('}') && !rest.is_empty() {
        rest = expand(&path, rest.trim_start(), found).trim_start();
        rest = rest.strip_prefix(',').unwrap_or(rest);
    }
    rest.trim_start().strip_prefix('}').unwrap_or_default()
}

/// The module that `path` refers to when it appears in module `from`.
fn target(from: &str, path: &str, all: &Sources) -> Option<String> {
    let mut at: Vec<&str> = from.split("::").collect();
    let mut parts = path.split("::").peekable();
    match parts.next()? {
        "crate" => at.clear(),
        "super" => drop(at.pop()),
        _ => {}
    }
    while parts.next_if_eq(&"super").is_some() {
        at.pop();
    }
    for part in parts {
        at.push(part);
        if !all.contains_key(&at.join("::")) {
            at.pop();
            break;
        }
    }
    Some(at.join("::")).filter(|module| !module.is_empty() && module != from)
}

/// The imports of each module.
fn imports(all: &Sources) -> BTreeMap<&str, BTreeSet<String>> {
    let of = |name: &str, code: &str| paths(code).iter().filter_map(|p| target(name, p, all)).collect();
    all.iter().map(|(name, code)| (name.as_str(), of(name, code))).collect()
}

fn sources() -> Sources {
    let mut all = Sources::new();
    read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), "", &mut all);
    assert!(all.len() > 200, "{}", all.len());
    all
}

fn top(module: &str) -> &str {
    module.split("::").next().unwrap()
}

/// Imports that don't lead to a lower layer.
fn upward(imports: &BTreeMap<&str, BTreeSet<String>>) -> Vec<String> {
    let layer = |module: &str| {
        let at = LAYERS.iter().position(|layer| layer.contains(&top(module)));
        at.unwrap_or_else(|| panic!("{module} has no layer: add it to LAYERS"))
    };
    let pairs = imports.iter().flat_map(|(from, to)| to.iter().map(move |to| (*from, to)));
    pairs
        .filter(|(from, to)| top(from) != top(to) && layer(to) >= layer(from))
        .map(|(from, to)| format!("{from} imports {to}"))
        .collect()
}

/// Modules that are part of an import cycle of any length. Imports between a module and its ancestors don't count.
fn circles(imports: &BTreeMap<&str, BTreeSet<String>>) -> Vec<String> {
    let is_parent = |a: &str, b: &str| b.strip_prefix(a).is_some_and(|rest| rest.starts_with("::"));
    let next = |from: &str| -> Vec<String> {
        let to = imports.get(from).into_iter().flatten();
        to.filter(|to| top(to) == top(from) && !is_parent(to, from) && !is_parent(from, to))
            .cloned()
            .collect()
    };
    let reaches_itself = |start: &&str| {
        let (mut seen, mut open) = (BTreeSet::new(), next(start));
        while let Some(module) = open.pop() {
            if module == **start {
                return true;
            }
            if seen.insert(module.clone()) {
                open.extend(next(&module));
            }
        }
        false
    };
    imports.keys().filter(|m| reaches_itself(m)).map(|m| (*m).to_owned()).collect()
}

#[test]
fn modules_import_from_lower_layers_only() {
    let all = sources();
    let wrong = upward(&imports(&all));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn files_dont_import_each_other_in_circles() {
    let all = sources();
    let wrong = circles(&imports(&all));
    assert!(wrong.is_empty(), "part of a circle: {}", wrong.join(", "));
}

#[test]
fn pure_modules_do_no_input_or_output() {
    let all = sources();
    for (module, banned) in PURE {
        let inner = format!("{module}::");
        for (name, code) in all.iter().filter(|(name, _)| *name == module || name.starts_with(&inner)) {
            let found = banned.iter().find(|b| code.contains(&format!("{b}::")));
            assert!(found.is_none(), "{name} names {}", found.unwrap());
        }
    }
}

#[test]
fn wrong_imports_are_found() {
    let all = Sources::from(
        [
            ("model", ""),
            ("queue", "use crate::{model::{Job, Now}, cli};"),
            ("cli", "mod a; use super::queue::Queue;"),
            ("cli::a", "use super::b::B;"),
            ("cli::b", "fn f() { super::c::g() }"),
            ("cli::c", "use super::{a::{self, A}, X};"),
            ("cli::d", "use super::a::A;"),
        ]
        .map(|(name, code)| (name.to_owned(), code.to_owned())),
    );
    let imports = imports(&all);
    assert_eq!(upward(&imports), ["queue imports cli"]);
    assert_eq!(circles(&imports), ["cli::a", "cli::b", "cli::c"]);
}
