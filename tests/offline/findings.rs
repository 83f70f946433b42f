//! A finding owns what is said about it: no other file spells its name or takes its sentences apart.

use std::fs;
use std::path::{Path, PathBuf};

use pgwake::diagnosis::{FINDINGS, find};

/// The demo's checklists wait for a finding. They're in a lower layer, so they can only spell its name.
const AWAITED: &str = "Sign::Finding(\"";
const AWAITED_WARNING: &str = "Sign::Warning(\"";
/// Workers can be stopped, too, and a drill's promise broken. A fleet counts its critical queues as `broken`.
const PLAIN_WORDS: [&str; 2] = ["stopped", "broken"];

struct Source {
    path: PathBuf,
    /// Without tests and white space.
    code: String,
}

fn sources(folder: &Path) -> Vec<Source> {
    let mut all = Vec::new();
    for entry in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)).unwrap() {
        let path = entry.unwrap().path();
        // `read-only` is also a value in connection strings.
        if path.is_dir() && !path.ends_with("conninfo") && !path.ends_with("tests") {
            all.extend(sources(&path));
        } else if path.extension().is_some_and(|it| it == "rs") {
            let text = fs::read_to_string(&path).unwrap();
            let code = text.split("#[cfg(test)]\nmod tests").next().unwrap().split_whitespace().collect();
            all.push(Source { path, code });
        }
    }
    all
}

#[test]
fn only_its_own_file_spells_the_name_of_a_finding() {
    let mut wrong = Vec::new();
    for Source { path, code } in sources(Path::new("src")) {
        // The configuration is a layer below the findings. A test of theirs keeps its list whole, and its example is parsed.
        if path.ends_with("config/ignore.rs") || path.ends_with("config/limits.rs") {
            continue;
        }
        let code = code.replace(AWAITED_WARNING, AWAITED).replace(AWAITED, "");
        for finding in FINDINGS {
            let is_own = path.ends_with(format!("findings/{}.rs", finding.name.replace('-', "_")));
            let is_plain_word = PLAIN_WORDS.contains(&finding.name) && !code.contains("Finding")
                || finding.name == "broken" && path.ends_with("views/queue_row.rs");
            if !is_own && !is_plain_word && code.contains(&format!("\"{}\"", finding.name)) {
                wrong.push(format!("{}: {}", path.display(), finding.name));
            }
        }
    }
    assert_eq!(wrong, [""; 0], "make it a field of `Finding`");
}

#[test]
fn nothing_searches_the_text_of_a_finding() {
    let mut wrong = Vec::new();
    for Source { path, code } in sources(Path::new("src")) {
        for text in ["judged.figure", ".detail", ".headline", "why.cause", "finding.name"] {
            for search in [".contains(", ".starts_with(", ".ends_with(", ".strip_", "==\""] {
                if code.contains(&format!("{text}{search}")) {
                    wrong.push(format!("{}: {text}{search}", path.display()));
                }
            }
        }
    }
    assert_eq!(wrong, [""; 0], "make it a field of `Judged`");
}

#[test]
fn every_file_of_a_finding_is_in_the_list() {
    for Source { path, .. } in sources(Path::new("src/diagnosis/findings")) {
        let name = path.file_stem().unwrap().to_str().unwrap().replace('_', "-");
        assert!(name == "mod" || find(&name).is_some(), "{name}");
    }
}

#[test]
fn checklists_wait_for_findings_that_exist() {
    for Source { code, .. } in sources(Path::new("src/model")) {
        for rest in code.replace(AWAITED_WARNING, AWAITED).split(AWAITED).skip(1) {
            let (name, _) = rest.split_once('"').unwrap();
            assert!(find(name).is_some(), "{name}");
        }
    }
}
