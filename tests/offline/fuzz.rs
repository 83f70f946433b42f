//! Fuzzes the parsers of outside input with arbitrary text and with slightly damaged valid text. Nothing may panic or
//! take long, each error must be one line that is safe to show, and written values must read back unchanged.

use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::time::Instant;

use crate::effort::effort;
use crate::figures::report_time;
use pgwake::postgres::{Conninfo, Options, Secret};
use pgwake::queue::profile::{BUILTIN, Profile};
use pgwake::recording;
use pgwake::text::{
    clean, clean_block, fit, fit_middle, quote_conninfo, quote_literal, width, without_literals, wrap,
};
use pgwake::tui::Themes;
use proptest::prelude::*;
use unicode_segmentation::UnicodeSegmentation;

/// Measures the parsing of one input, so that the benchmark finds quadratic loops.
fn soon<T>(run: impl FnOnce() -> T) -> T {
    let began = Instant::now();
    let done = run();
    report_time("one input", began.elapsed());
    done
}

/// Whether a terminal acts on `c` instead of showing it. In Unicode's terms: General_Category Cc, Bidi_Control, and the
/// line and paragraph separators.
fn is_obeyed(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Checks that `text` is one non-empty line of limited length that is safe to show on a terminal.
fn is_a_line(text: &str) -> Result<(), TestCaseError> {
    prop_assert!(!text.trim().is_empty());
    prop_assert!(!text.chars().any(is_obeyed), "{:?}", text);
    prop_assert!(text.chars().count() < 4000, "{} characters", text.chars().count());
    Ok(())
}

/// Pieces that parsers trip over.
fn pieces() -> impl Strategy<Value = String> {
    prop_oneof![
        4 => any::<String>(),
        2 => "[ -~]{0,20}",
        1 => Just("\u{1b}]0;x\u{7}\u{9b}31m\u{202e}\u{2066}".to_owned()),
        1 => Just("\u{0}".to_owned()),
        1 => "[=:@/?#\\[\\]%'\"\\\\ \n\r\t]{1,12}",
        1 => "[a-z]{1,3}".prop_map(|s| s.repeat(3000)),
        1 => Just("[[[[[[[[{{{{{{{{".repeat(300)),
    ]
}

/// A valid text with a few pieces removed, doubled, reversed or replaced.
fn damaged(good: &'static str) -> impl Strategy<Value = String> {
    let edits = prop::collection::vec((any::<prop::sample::Index>(), 0_usize..40, pieces(), 0_u8..4), 1..4);
    edits.prop_map(move |edits| {
        let mut text: Vec<char> = good.chars().collect();
        for (at, len, piece, how) in edits {
            let at = at.index(text.len() + 1);
            let end = (at + len).min(text.len());
            let part: Vec<char> = match how {
                0 => Vec::new(),
                1 => text[at..end].iter().chain(&text[at..end]).copied().collect(),
                2 => piece.chars().collect(),
                _ => text[at..end].iter().rev().copied().collect(),
            };
            text.splice(at..end, part);
        }
        text.into_iter().collect()
    })
}

/// A valid TOML text with one line replaced by a well-formed but meaningless key, value or table.
fn unknown_words(good: &'static str) -> impl Strategy<Value = String> {
    (pieces(), any::<prop::sample::Index>(), 0_u8..3).prop_map(move |(word, at, how)| {
        let quoted = toml::Value::String(word).to_string();
        let mut lines: Vec<String> = good.lines().map(str::to_owned).collect();
        let at = at.index(lines.len());
        let line = match how {
            0 => format!("{quoted} = 1"),
            1 => format!("[{}]", quoted),
            _ => match lines[at].split_once('=') {
                Some((key, _)) => format!("{key} = {quoted}"),
                None => format!("name = {quoted}"),
            },
        };
        lines[at] = line;
        lines.join("\n")
    })
}

/// SQL tokens, each paired with how it is shown. `§` stands for a secret, in every kind of token that can hold one.
const TOKENS: &[(&str, &str)] = &[
    ("'§'", "'…'"),
    ("'it''s §'", "'…'"),
    (r"E'\\\'§'", "E'…'"),
    ("N'§'", "N'…'"),
    (r"U&'\0061§'", "U&'…'"),
    ("$$'§$$", "'…'"),
    ("$a_1$ $$§\"/* $a$ $a_1$", "'…'"),
    ("7$é$§$é$", "7'…'"),
    ("/* don't /* § */ \"§ */", " "),
    ("-- don't § $$ /*\n", " \n"),
    ("\"o'clock $$ -- /*\"\"\"", "\"o'clock $$ -- /*\"\"\""),
    ("a$b$", "a$b$"),
    ("$1", "$1"),
    ("-7.5e3", "-7.5e3"),
    ("(t.é)", "(t.é)"),
];

fn resolve(text: &str, env: &[(&str, &str)]) -> Result<Conninfo, String> {
    let given = (!text.is_empty()).then(|| text.to_owned());
    let options = Options { conninfo: given, ..Options::default() };
    let of = |name: &str| env.iter().find(|(k, _)| *k == name).map(|(_, v)| (*v).to_owned());
    soon(|| Conninfo::resolve(&options, &of)).map_err(|e| e.to_string())
}

fn file(bytes: &[u8]) -> tempfile::NamedTempFile {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(bytes).unwrap();
    std::fs::set_permissions(file.path(), std::fs::Permissions::from_mode(0o600)).unwrap();
    file
}

const URI: &str = "postgresql://me:p%40ss%3Aw%2F@db-1:6000,[::1]:6001/shop?sslmode=require&connect_timeout=7&options=-c%20a%3Db";
const PAIRS: &str = "host='/tmp/a b' user=u dbname='o\\'s' application_name=x sslmode=verify-full sslrootcert=/r.crt port=1";
const PASSFILE: &str = "# mine\nh:5432:db:u:se\\:cr\\\\et\n*:*:*:u:any\n\\*:1:2:3:star\n";
const SERVICES: &str =
    "[a]\nhost=h\nport=1\n\n# c\n[b]\nhost=other\nuser=u\npassword=hunter2\nsslmode=require\n";
const THEME: &str = include_str!("../../themes/dark.toml");
const RECORDING: &str = include_str!("../recordings/stuck-holder.jsonl");

proptest! {
    #![proptest_config(ProptestConfig { cases: effort(250, 1000), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_damaged_connection_string_gives_a_safe_line_without_the_password(
        text in prop_oneof![damaged(URI), damaged(PAIRS), pieces()],
    ) {
        match resolve(&text, &[]) {
            Err(line) => is_a_line(&line)?,
            Ok(c) => is_a_line(&c.address())?,
        }
        // A well-formed password is never shown, whatever else is wrong with the string.
        let shown = match resolve(&format!("password=hunter2 {text}"), &[]) {
            Err(line) => line,
            Ok(c) => format!("{} {:?} {c:?}", c.address(), c.settings()),
        };
        prop_assert!(!shown.contains("hunter2"), "{}", shown);
    }

    #[test]
    fn quoted_connection_string_fields_survive_a_round_trip(
        user in "[^\u{0}:@]{1,12}", dbname in "[^\u{0}@]{1,12}", password in "[^\u{0}]{1,12}", name in "[^\u{0}@]{1,12}",
    ) {
        let all = format!(
            "host=h user={} dbname={} password={} application_name={}",
            quote_conninfo(&user), quote_conninfo(&dbname), quote_conninfo(&password), quote_conninfo(&name)
        );
        let c = resolve(&all, &[]).unwrap();
        prop_assert_eq!((c.user.clone(), c.dbname.clone()), (user, dbname));
        prop_assert_eq!(c.application_name.clone(), name);
        prop_assert_eq!(c.hosts[0].password.clone(), Some(Secret::from(password)));
    }

    #[test]
    fn a_damaged_profile_is_accepted_or_refused_in_one_line(
        text in prop_oneof![damaged(BUILTIN[0].1), damaged(BUILTIN[1].1), unknown_words(BUILTIN[1].1), pieces()], origin in pieces(),
    ) {
        match soon(|| Profile::parse(&text, &origin)) {
            Err(e) => is_a_line(&e.to_string())?,
            Ok(p) => {
                prop_assert!(!p.name.is_empty() && !p.name.chars().any(is_obeyed));
                let names = p.column_names();
                prop_assert!(p.channel.as_ref().is_none_or(|c| (1..=63).contains(&c.len())));
                prop_assert!(names.len() >= 3);
            }
        }
    }

    #[test]
    fn names_in_a_profile_survive_a_round_trip(
        schema in "[^\u{0}]{1,20}", table in "[^\u{0}]{1,20}", id in "[^\u{0}]{1,20}", ready in "[^\u{0}]{0,20}",
    ) {
        let mut all: toml::Table = BUILTIN[0].1.parse().unwrap();
        all["schema"] = schema.clone().into();
        all["table"] = table.clone().into();
        all["columns"].as_table_mut().unwrap()["id"] = id.clone().into();
        all["states"].as_table_mut().unwrap()["ready"] = ready.clone().into();
        let p = Profile::parse(&all.to_string(), "x").unwrap();
        prop_assert_eq!((p.column("id"), p.word("ready")), (Some(&*id), Some(&*ready)));
        prop_assert_eq!((p.schema, p.table), (schema, table));
    }

    #[test]
    fn a_damaged_theme_is_accepted_or_refused_without_harming_the_others(text in prop_oneof![damaged(THEME), unknown_words(THEME), pieces()]) {
        let mut themes = Themes::built_in();
        let before: Vec<String> = themes.names().map(str::to_owned).collect();
        match soon(|| themes.add(&text)) {
            Err(e) => {
                is_a_line(&e.to_string())?;
                prop_assert_eq!(themes.names().map(str::to_owned).collect::<Vec<_>>(), before);
            }
            Ok(()) => {
                let name = themes.names().next().unwrap().to_owned();
                prop_assert!(themes.get(&name).is_ok());
            }
        }
    }

    #[test]
    fn cleaned_text_is_safe_bounded_and_unchanged_by_cleaning_again(text in pieces()) {
        let line = soon(|| clean(&text));
        prop_assert!(!line.chars().any(is_obeyed) && !line.contains("  "), "{:?}", line);
        prop_assert!(line.chars().count() <= 513 * 9, "a mark is at most <U+10FFFF>");
        prop_assert_eq!(&clean(&line), &line);
        let block = soon(|| clean_block(&text));
        prop_assert!(!block.chars().any(|c| is_obeyed(c) && c != '\n'), "{:?}", block);
        prop_assert_eq!(&clean_block(&block), &block);
        for cells in [0, 1, 7, 80] {
            prop_assert!(width(&fit(&line, cells)) <= cells.max(1));
            prop_assert!(width(&fit_middle(&line, cells)) <= cells.max(1));
            // A single grapheme whose marks take up extra cells can be wider than a narrow line. It then gets a line to
            // itself.
            let alone = |l: &str| l.trim_start().graphemes(true).count() == 1;
            prop_assert!(wrap(&block, cells.max(2)).iter().all(|l| width(l) <= cells.max(2) || alone(l)));
        }
    }

    #[test]
    fn a_statement_cut_off_anywhere_shows_its_names_and_no_secret(
        tokens in prop::collection::vec(prop::sample::select(TOKENS), 0..12), cut in any::<prop::sample::Index>(),
    ) {
        let (sql, shown): (Vec<&str>, Vec<&str>) = tokens.into_iter().unzip();
        let sql = sql.join(" ");
        prop_assert_eq!(without_literals(&sql), shown.join(" "));
        let ends: Vec<usize> = sql.char_indices().map(|(at, _)| at).chain([sql.len()]).collect();
        let shown = without_literals(&sql[..ends[cut.index(ends.len())]]);
        prop_assert!(!shown.contains('§'), "{}", shown);
        prop_assert_eq!(&without_literals(&shown), &shown);
    }

    #[test]
    fn a_literal_is_hidden_whatever_follows_it(secret in "[^\u{0}§']{0,20}", after in pieces()) {
        let sql = format!("select {} {after}", quote_literal(&format!("§{secret}§")));
        let shown = soon(|| without_literals(&sql));
        prop_assert!(!shown.contains(&format!("§{secret}§")), "{}", shown);
        prop_assert_eq!(&without_literals(&shown), &shown);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: effort(125, 500), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_damaged_password_file_is_not_an_error(
        text in prop_oneof![damaged(PASSFILE), pieces()], tail in prop::collection::vec(any::<u8>(), 0..20),
    ) {
        let file = file(&[text.as_bytes(), &tail].concat());
        let path = file.path().to_str().unwrap();
        let c = resolve("host=h port=5432 dbname=db user=u", &[("PGPASSFILE", path)]);
        prop_assert!(c.is_ok(), "a file that is damaged is no reason not to connect: {:?}", c);
        is_a_line(&c.unwrap().address())?;
    }

    #[test]
    fn a_damaged_service_file_gives_a_safe_error_and_hides_the_password(
        text in prop_oneof![damaged(SERVICES), pieces()], service in prop_oneof![Just("b".to_owned()), pieces()],
    ) {
        let file = file(text.as_bytes());
        let path = file.path().to_str().unwrap();
        let shown = match resolve("", &[("PGSERVICE", &service), ("PGSERVICEFILE", path), ("PGSYSCONFDIR", "/nowhere")]) {
            Err(line) => {
                is_a_line(&line)?;
                line
            }
            Ok(c) => format!("{} {:?}", c.address(), c),
        };
        // Check only if the damage left the password line intact and didn't copy the password elsewhere.
        if text.contains("\npassword=hunter2\n") && text.matches("hunter2").count() == 1 {
            prop_assert!(!shown.contains("hunter2"), "{}", shown);
        }
    }
}

/// A recording with a few bytes of it changed, cut or repeated.
fn damaged_recording() -> impl Strategy<Value = Vec<u8>> {
    let good: Vec<u8> = RECORDING.lines().take(40).flat_map(|l| [l.as_bytes(), b"\n"].concat()).collect();
    let edits =
        prop::collection::vec((any::<prop::sample::Index>(), 0_usize..60, any::<[u8; 3]>(), 0_u8..5), 1..6);
    edits.prop_map(move |edits| {
        let mut bytes = good.clone();
        for (at, len, new, how) in edits {
            let at = at.index(bytes.len() + 1);
            let end = (at + len).min(bytes.len());
            match how {
                0 => bytes.truncate(at),
                1 => drop(bytes.splice(at..end, new)),
                2 => drop(bytes.splice(at..end, [])),
                // Extra digits make lengths and times huge.
                3 => drop(bytes.splice(at..at, [b'9'; 25])),
                _ => {
                    let again = bytes[at..end].to_vec();
                    drop(bytes.splice(at..at, again));
                }
            }
        }
        bytes
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: effort(75, 300), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_damaged_recording_is_read_up_to_the_damage_and_says_where_it_is(bytes in damaged_recording()) {
        let lines = bytes.iter().filter(|b| **b == b'\n').count() + 1;
        match soon(|| recording::read(bytes.as_slice())) {
            Err(e) => is_a_line(&e.to_string())?,
            Ok(read) => {
                prop_assert!(read.events.len() <= lines);
                if let Some(why) = &read.broken {
                    is_a_line(why)?;
                    prop_assert!(why.starts_with("line "), "{}", why);
                }
                // The events that were read can be written and read again.
                let mut again = Vec::new();
                let mut writer = recording::Writer::new(&mut again, &read.about).unwrap();
                for event in &read.events {
                    writer.write(event).unwrap();
                }
                let back = recording::read(again.as_slice()).unwrap();
                prop_assert_eq!(back.broken, None);
                prop_assert_eq!(back.events.len(), read.events.len());
            }
        }
    }

    #[test]
    fn random_bytes_are_refused_or_read_as_a_broken_recording(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        let read = recording::read(bytes.as_slice());
        prop_assert!(read.is_err(), "{:?}", read);
        let behind = [b"{\"pgwake_recording\":1}\n", bytes.as_slice()].concat();
        let read = recording::read(behind.as_slice()).unwrap();
        prop_assert_eq!(read.events.len(), 0);
        prop_assert_eq!(read.broken.is_none(), bytes.trim_ascii().is_empty());
    }
}

/// An endless input without a newline.
struct Endless {
    given: u64,
}

impl std::io::Read for Endless {
    fn read(&mut self, to: &mut [u8]) -> std::io::Result<usize> {
        to.fill(b'[');
        self.given += to.len() as u64;
        assert!(self.given < 1 << 30, "it reads on and on");
        Ok(to.len())
    }
}

#[test]
fn a_recording_that_is_one_endless_line_is_not_read_into_memory() {
    let endless = std::io::BufReader::new(Endless { given: 0 });
    assert!(recording::read(endless).is_err());
    let head = std::io::Cursor::new(b"{\"pgwake_recording\":1}\n");
    let read =
        recording::read(std::io::BufReader::new(std::io::Read::chain(head, Endless { given: 0 }))).unwrap();
    assert!(read.broken.is_some_and(|why| why.starts_with("line 2: ")));
}

proptest! {
    /// Sorting may panic if the order has a cycle.
    #[test]
    fn the_order_of_job_ids_has_no_cycle(ids in proptest::collection::vec("[-01a]{1,3}", 3..12)) {
        let is_before = |a: &str, b: &str| pgwake::queue::compare_ids(a, b).is_lt();
        for a in &ids {
            for b in ids.iter().filter(|b| is_before(a, b)) {
                for c in ids.iter().filter(|c| is_before(b, c)) {
                    prop_assert!(is_before(a, c), "{a} < {b} < {c}");
                }
            }
        }
    }
}
