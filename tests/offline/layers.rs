//! Modules import only from layers below their own, and files of a module don't import each other in circles. The folders of
//! `queue` use only those that they may.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// From the lowest layer to the highest. Modules in the same layer don't import each other.
const LAYERS: &[&[&str]] = &[
    &["model", "text"],
    &["config", "recording", "postgres", "search"],
    &["queue"],
    &["estimate", "diagnosis"],
    &["sampler", "worker", "operations", "export"],
    &["doctor", "demo", "tui"],
    &["cli"],
];

/// Crates and paths that these modules may not use, because they do no I/O and read no clock.
const PURE: &[(&str, &[&str])] = &[
    ("model", &["tokio", "tokio_postgres", "ratatui", "crossterm", "rustls", "clap", "toml"]),
    ("text", &["tokio", "tokio_postgres", "ratatui", "crossterm", "rustls", "clap", "toml"]),
    ("diagnosis", &["tokio", "tokio_postgres", "ratatui", "std::fs", "std::io", "SystemTime", "Instant"]),
    ("estimate", &["tokio", "tokio_postgres", "std::fs", "std::io", "SystemTime", "Instant", "Utc::now"]),
    ("tui::state", &["tokio", "tokio_postgres", "ratatui", "std::fs", "std::io", "SystemTime", "Instant"]),
    ("tui", &["tokio_postgres"]),
    ("export", &["tokio_postgres"]),
];

/// The parts of `queue` that any code may use.
const SHARED: &[&str] =
    &["profile", "row_security", "statement", "sql", "plans", "mark", "own_schema", "local_reports"];

/// Calls in these modules that mean the method of another type than `Queue`.
const NAMESAKES: &[(&str, &str)] = &[
    ("queue", "query"),
    ("queue::act::sql", "wake"),
    ("sampler::reads::readings::survey::page_map", "tally"),
    ("sampler::reads::readings::survey::results", "next_due"),
    ("worker", "set_paused"),
];

/// The other folders of `queue` that a module may use. `recognize` counts as a folder of its own.
const ROOMS: &[(&str, &[&str])] = &[
    ("queue::profile", &[]),
    ("queue::plans", &[]),
    // It stores the statements on activity.
    ("queue::sql", &["observe"]),
    ("queue::observe", &[]),
    ("queue::discover", &["observe", "recognize"]),
    ("queue::act", &["observe"]),
    ("queue::work", &[]),
    ("queue::schema", &[]),
    ("sampler", &["observe", "discover", "recognize"]),
    ("worker", &["work", "observe", "discover"]),
];

/// The source of each module by its path, such as `tui::state::dialog`, without comments, strings and tests.
type Sources = BTreeMap<String, String>;

fn read(folder: &Path, path: &str, all: &mut Sources) {
    for entry in fs::read_dir(folder).unwrap() {
        let entry = entry.unwrap().path();
        let stem = entry.file_stem().unwrap().to_str().unwrap();
        let inner = if path.is_empty() { stem.to_owned() } else { format!("{path}::{stem}") };
        if entry.is_dir() && stem != "tests" {
            read(&entry, &inner, all);
        } else if entry.extension().is_some_and(|e| e == "rs") && !matches!(stem, "lib" | "main") {
            let name = if stem == "mod" { path.to_owned() } else { inner };
            all.insert(name, code(&fs::read_to_string(&entry).unwrap()));
        }
    }
}

fn code(source: &str) -> String {
    let source = source.split("#[cfg(test)]\nmod tests").next().unwrap();
    let mut code = String::new();
    let mut rest = source;
    while let Some(at) = rest.find(['"', '/']) {
        code.push_str(&rest[..at]);
        rest = &rest[at..];
        let skipped = if rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len())
        } else if rest.starts_with('/') || code.ends_with('\'') {
            1
        } else if code.ends_with("r#") {
            rest[1..].find("\"#").unwrap() + 3
        } else {
            string_length(rest, code.ends_with('r'))
        };
        code.push(' ');
        rest = &rest[skipped..];
    }
    code + rest
}

/// The length of the string literal at the start of `text`, with its quotes.
fn string_length(text: &str, is_raw: bool) -> usize {
    let mut at = 1;
    loop {
        match text.as_bytes()[at] {
            b'"' => return at + 1,
            b'\\' if !is_raw => at += 2,
            _ => at += 1,
        }
    }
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

fn is_within(module: &str, outer: &str) -> bool {
    module == outer || module.starts_with(&format!("{outer}::"))
}

fn room_of(module: &str) -> Option<&str> {
    if is_within(module, "queue::discover::recognize") {
        return Some("recognize");
    }
    module.strip_prefix("queue::").map(top)
}

fn first_word(text: &str) -> &str {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap()
}

/// The name that a line declares, unless it's private.
fn declared(line: &str) -> Option<&str> {
    let line = line.strip_prefix("pub")?;
    let kinds = [" fn ", " struct ", " enum ", " const ", " type ", " trait ", " static "];
    kinds.iter().find_map(|kind| Some(first_word(line.split_once(kind)?.1)))
}

/// A way to reach code in a folder of `queue` without naming the folder.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Door {
    /// An item, which `queue` may export again.
    Item(String),
    /// A method of `Queue` that can talk to the server.
    Method(String),
    /// A field of `Statements`.
    Statement(String),
}

fn statements_run(code: &str) -> impl Iterator<Item = Door> {
    let uses = code.match_indices("sql.").map(|(at, found)| &code[at + found.len()..]);
    let fields = uses.filter(|rest| !rest[first_word(rest).len()..].starts_with('('));
    fields.map(|rest| Door::Statement(first_word(rest).to_owned()))
}

/// The folders behind each door.
fn doors(all: &Sources) -> BTreeMap<Door, BTreeSet<&str>> {
    let mut doors: BTreeMap<Door, BTreeSet<&str>> = BTreeMap::new();
    for (module, code) in all {
        let Some(room) = room_of(module) else { continue };
        let mut is_in_queue = false;
        let mut is_in_statements = false;
        for line in code.lines() {
            let inner = line.trim_start();
            is_in_queue = line == "impl Queue {" || is_in_queue && line != "}";
            is_in_statements = inner == "Statements {" || is_in_statements && !inner.starts_with("..");
            let door = match declared(inner) {
                Some(name) if line == inner && !line.starts_with("pub(super)") => {
                    Door::Item(name.to_owned())
                }
                Some(name) if is_in_queue && line.contains("async fn") => Door::Method(name.to_owned()),
                _ if is_in_statements && line.contains(": ") => {
                    Door::Statement(first_word(inner).to_owned())
                }
                _ => continue,
            };
            doors.entry(door).or_default().insert(room);
        }
    }
    doors
}

/// Methods are known by their name alone, so a method of another type must be listed in [`NAMESAKES`].
fn doors_used(module: &str, code: &str, all: &Sources) -> Vec<Door> {
    let mut used: Vec<Door> = statements_run(code).collect();
    for path in paths(code) {
        if target(module, &path, all).is_some_and(|to| top(&to) == "queue") {
            used.extend(path.split("::").map(|name| Door::Item(name.to_owned())));
        }
    }
    for rest in code.replace("_queue::", "").split("queue::").skip(1) {
        used.push(Door::Item(first_word(rest).to_owned()));
    }
    for rest in code.split("Queue::").skip(1).chain(code.split("Self::").skip(1)) {
        used.push(Door::Method(first_word(rest).to_owned()));
    }
    for rest in code.split('.').skip(1) {
        let (name, after) = rest.split_at(first_word(rest).len());
        if NAMESAKES.iter().any(|(outer, method)| is_within(module, outer) && *method == name) {
            continue;
        }
        // Without arguments, it has no session.
        if after.starts_with('(') && !after.starts_with("()") {
            used.push(Door::Method(name.to_owned()));
        }
    }
    used
}

/// Uses of the folders of `queue` that [`ROOMS`] doesn't allow.
fn trespasses(all: &Sources) -> BTreeSet<String> {
    let doors = doors(all);
    let mut wrong = BTreeSet::new();
    for (module, imported) in imports(all) {
        let Some((outer, allowed)) = ROOMS.iter().find(|(outer, _)| is_within(module, outer)) else {
            continue;
        };
        let may_use =
            |room: &str| SHARED.contains(&room) || allowed.contains(&room) || room_of(outer) == Some(room);
        for room in imported.iter().filter_map(|to| room_of(to)) {
            if !may_use(room) {
                wrong.insert(format!("{module} imports {room}"));
            }
        }
        for door in doors_used(module, &all[module], all) {
            let Some(rooms) = doors.get(&door) else { continue };
            if !rooms.iter().any(|room| may_use(room)) {
                let (Door::Item(name) | Door::Method(name) | Door::Statement(name)) = door;
                wrong.insert(format!("{module} uses {name} of {}", rooms.first().unwrap()));
            }
        }
    }
    wrong
}

#[test]
fn observing_cant_write_and_the_worker_doesnt_recognize() {
    let wrong = trespasses(&sources());
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_way_into_a_forbidden_folder_is_found() {
    let cases = [
        ("queue::observe::a", "use crate::queue::work::*;", "imports work"),
        ("queue::observe::b", "use crate::queue::{Queue, migrate};", "uses migrate of schema"),
        ("queue::observe::c", "self.set_paused(s, t, by).await", "uses set_paused of act"),
        ("queue::observe::d", "s.query(&self.inner.sql.claim, &[])", "uses claim of work"),
        ("queue::observe::e", "s.query(&sql.change[0], &[])", "uses change of act"),
        ("sampler::a", "queue::drop_database(s)", "uses drop_database of faults"),
        ("sampler::b", "Queue::prune(q, s)", "uses prune of work"),
        ("worker::a", "use crate::queue::Draft;", "uses Draft of recognize"),
    ];
    let mut all = sources();
    all.extend(cases.map(|(module, code, _)| (module.to_owned(), code.to_owned())));
    let wrong = trespasses(&all);
    for (module, _, expected) in cases {
        assert!(wrong.contains(&format!("{module} {expected}")), "{module}: {wrong:#?}");
    }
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

/// The stages of `diagnosis` in their order, each with the method of `Facts` that gives its answer.
const STAGES: &[(&str, &str)] = &[
    ("diagnosis::records", ".records()"),
    ("diagnosis::harm", ".harms()"),
    ("diagnosis::cause", ".causes()"),
];
/// These come after all stages.
const WORDS: &[&str] =
    &["diagnosis::words", "diagnosis::findings", "diagnosis::assessment", "diagnosis::views"];

/// Where a stage uses a later one, or asks for its own answer.
fn stages_out_of_order(all: &Sources) -> Vec<String> {
    let mut wrong = Vec::new();
    for (module, imported) in imports(all) {
        let Some(place) = STAGES.iter().position(|(stage, _)| is_within(module, stage)) else { continue };
        let later = STAGES[place + 1..].iter().map(|(stage, _)| stage).chain(WORDS);
        for stage in later.filter(|stage| imported.iter().any(|to| is_within(to, stage))) {
            wrong.push(format!("{module} imports {stage}"));
        }
        for (_, call) in STAGES[place..].iter().filter(|(_, call)| all[module].contains(call)) {
            wrong.push(format!("{module} calls {call}"));
        }
    }
    for (module, code) in all {
        let is_plain =
            ["harm", "cause", "words"].iter().any(|it| is_within(module, &format!("diagnosis::{it}")));
        if is_plain && code.contains("Facts") {
            wrong.push(format!("{module} reads more than the records"));
        }
    }
    wrong
}

#[test]
fn a_stage_of_the_verdict_reads_only_earlier_ones() {
    let mut all = sources();
    assert_eq!(stages_out_of_order(&all), [""; 0]);
    all.insert(
        "diagnosis::records::a".to_owned(),
        "use crate::diagnosis::harm::Harm; facts.harms()".to_owned(),
    );
    for module in ["diagnosis::harm::b", "diagnosis::cause::c", "diagnosis::words::d"] {
        all.insert(module.to_owned(), "fn judge(facts: Facts)".to_owned());
    }
    assert_eq!(stages_out_of_order(&all).len(), 5);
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

/// Where the sampler makes or changes a sample.
fn samples_written(all: &Sources) -> Vec<&String> {
    const WAYS: [&str; 7] = [
        "mut Sample",
        "mut [Sample",
        "mut Vec<Sample",
        " Sample {",
        "(Sample {",
        "Sample::",
        "mut sample in",
    ];
    let is_assignment = |line: &str| {
        let target = line.trim_start().split_once("= ").map_or("", |(target, _)| target);
        target.starts_with("sample.") && !target.contains('(') && !target.ends_with(['=', '!', '<', '>'])
    };
    let writes = |code: &str| {
        let code = code.replace("-> Sample {", "").replace("PageSample", "").replace("LastSample", "");
        WAYS.iter().any(|way| code.replace("mut Sampler", "").contains(way))
            || code.lines().any(is_assignment)
    };
    Vec::from_iter(
        all.iter().filter(|(module, code)| is_within(module, "sampler") && writes(code)).map(|it| it.0),
    )
}

#[test]
fn only_the_estimator_makes_a_sample() {
    let mut all = sources();
    assert_eq!(samples_written(&all), [""; 0]);
    let cases = [
        "fn patch(it: &mut Sample)",
        "let it = Sample { ..last };",
        "sample.cost = cost;",
        "Sample::empty(name, now)",
    ];
    for (at, code) in cases.into_iter().enumerate() {
        all.insert(format!("sampler::wrong_{at}"), code.to_owned());
    }
    assert_eq!(samples_written(&all).len(), cases.len());
}

#[test]
fn no_rule_asks_who_made_a_table() {
    for (module, code) in sources() {
        let is_rule = is_within(&module, "estimate") || is_within(&module, "diagnosis");
        assert!(!is_rule || !code.contains("is_hand_written"), "{module}");
    }
}

/// Where the findings ask which kind of queue it is, or read one of several sources of the same fact.
fn sources_named(all: &Sources) -> Vec<String> {
    const EVIDENCE: [&str; 14] = [
        ".ways.",
        ".survey",
        ".workers",
        ".library_workers",
        ".record",
        ".report(",
        ".is_alive(",
        ".table_rates",
        ".seen_ends",
        ".last_jobs",
        ".leader",
        "activity.attempts",
        "activity.sessions",
        "pace.runs",
    ];
    let mut found = Vec::new();
    for (module, code) in all.iter().filter(|(module, _)| module.starts_with("diagnosis::findings::")) {
        // That one only adds a remark to a text.
        let code = code.replace(char::is_whitespace, "").replace(".ways.with_lease_assumption", "");
        // The records of the first stage have chosen among the sources already.
        let code = code.replace(".records()", "").replace("cause.record", "");
        found.extend(
            EVIDENCE.iter().filter(|word| code.contains(*word)).map(|word| format!("{module}: {word}")),
        );
    }
    found
}

#[test]
fn no_finding_chooses_its_evidence() {
    let mut all = sources();
    all.insert("diagnosis::findings::wrong".to_owned(), "facts.sample.ways\n.is_foreign".to_owned());
    assert_eq!(sources_named(&all), ["diagnosis::findings::wrong: .ways."]);
}

/// Where anything that's shown asks a worker's row whether it lives.
fn workers_judged(all: &Sources) -> Vec<&String> {
    let is_shown = |module: &str| {
        ["diagnosis", "tui", "export::happenings"].iter().any(|outer| is_within(module, outer))
    };
    all.iter()
        .filter(|(module, code)| is_shown(module) && code.contains(".is_alive("))
        .map(|(module, _)| module)
        .collect()
}

#[test]
fn only_the_roster_judges_a_worker() {
    let mut all = sources();
    all.insert("tui::wrong".to_owned(), "row.is_alive(now)".to_owned());
    assert_eq!(workers_judged(&all), ["tui::wrong"]);
}

/// Where an output judges, instead of reading the assessment.
fn rules_called(all: &Sources) -> Vec<String> {
    let mut found = Vec::new();
    for (module, code) in all {
        if ["export", "tui", "diagnosis::views"].iter().any(|outer| is_within(module, outer)) {
            let calls = [".judge(", "Verdicts::new", "Assessment::new"];
            found.extend(
                calls.iter().filter(|call| code.contains(*call)).map(|call| format!("{module}: {call}")),
            );
        }
    }
    found
}

#[test]
fn no_output_calls_a_rule() {
    let mut all = sources();
    all.insert("tui::wrong".to_owned(), "finding.judge(facts)".to_owned());
    assert_eq!(rules_called(&all), ["tui::wrong: .judge("]);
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
