//! Hand-written pages of the manual: their links lead somewhere, and they name every column and field.

use std::fs;
use std::path::{Path, PathBuf};

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

fn read(name: &str) -> String {
    fs::read_to_string(path(name)).unwrap()
}

/// The text below the heading `## title`.
fn section<'a>(page: &'a str, title: &str) -> &'a str {
    let (_, rest) =
        page.split_once(&format!("\n## {title}\n")).unwrap_or_else(|| panic!("no section {title}"));
    rest.split("\n## ").next().unwrap()
}

#[test]
fn every_column_of_the_tables_that_people_read_is_described() {
    let (schema, page) = (read("docs/reference/sql/schema.sql"), read("docs/reference/tables.md"));
    for table in ["jobs", "outbox", "releases", "actions", "pauses"] {
        let (_, body) = schema.split_once(&format!("CREATE TABLE pgwake.{table} (\n")).unwrap();
        let names = body.lines().map(|line| line.split_whitespace().next().unwrap());
        for column in names.take_while(|name| *name != "CONSTRAINT") {
            assert!(section(&page, table).contains(&format!("`{column}`")), "{table}.{column}");
        }
    }
}

#[test]
fn every_field_of_a_queue_in_json_is_described() {
    let (keys, page) = (read("tests/promises/interface/json.txt"), read("docs/reference/status-json.md"));
    let of_queue: Vec<&str> =
        keys.lines().filter_map(|line| line.strip_prefix("status: .queues[].")).collect();
    assert!(!of_queue.is_empty());
    for key in of_queue {
        let field = key.split(['.', '[']).next().unwrap();
        assert!(page.contains(&format!("`{field}`")), "{field}");
    }
}

/// The anchors of a page's headings, as GitHub makes them, and those that it sets itself.
fn has_anchor(page: &str, anchor: &str) -> bool {
    let slug = |line: &str| {
        let title = line.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        title.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect::<String>()
    };
    page.lines().any(|line| line.starts_with('#') && slug(line) == anchor)
        || page.contains(&format!("=\"{anchor}\""))
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let tops = [
        "README.md",
        "ARCHITECTURE.md",
        "CONTRIBUTING.md",
        "CHANGELOG.md",
        "benches/RESULTS.md",
        "src/queue/profile/builtin/README.md",
    ];
    let folders = ["docs", "docs/reference"].map(|name| fs::read_dir(path(name)).unwrap());
    let docs = folders.into_iter().flatten().map(|entry| entry.unwrap().path());
    let pages = docs.filter(|it| it.extension().is_some_and(|it| it == "md")).chain(tops.map(path));
    let mut broken = Vec::new();
    for page in pages {
        let text = fs::read_to_string(&page).unwrap();
        let links = text.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
        for link in links.filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            let has_it = || has_anchor(&fs::read_to_string(&target).unwrap(), anchor);
            if !target.exists() || !anchor.is_empty() && !has_it() {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert_eq!(broken, [""; 0]);
}

#[test]
fn every_path_in_the_architecture_exists() {
    let text = fs::read_to_string(path("ARCHITECTURE.md")).unwrap();
    let is_path = |code: &&str| code.contains('/') && !code.contains(char::is_whitespace);
    let paths: Vec<&str> = text.split('`').skip(1).step_by(2).filter(is_path).collect();
    assert!(paths.len() > 50, "{paths:?}");
    let is_missing = |name: &&str| !path(name).exists() && !path("src").join(name).exists();
    assert_eq!(paths.into_iter().filter(is_missing).collect::<Vec<_>>(), [""; 0]);
}
