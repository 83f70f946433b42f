//! Installation: shell completions, manual pages, and the contents of the package.

use std::path::Path;
use std::process::{Command, Stdio};

use crate::program::run;
use clap::CommandFactory;
use pgwake::cli::Cli;

/// A folder that is removed when the test ends.
fn folder() -> tempfile::TempDir {
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap()
}

/// Every visible command and subcommand, each with its own and the global options.
fn commands() -> Vec<clap::Command> {
    let mut program = Cli::command();
    program.build();
    with_commands(&program)
}

fn with_commands(command: &clap::Command) -> Vec<clap::Command> {
    let below = command.get_subcommands().flat_map(with_commands);
    std::iter::once(command.clone()).chain(below).collect()
}

/// The words that a user types to run `command`, such as `pgwake job retry`.
fn typed(command: &clap::Command) -> Vec<String> {
    command.get_bin_name().unwrap_or("pgwake").split(' ').map(str::to_owned).collect()
}

fn longs(command: &clap::Command) -> Vec<String> {
    let names = command.get_arguments().flat_map(|a| {
        a.get_long().into_iter().chain(a.get_visible_aliases().unwrap_or_default()).collect::<Vec<_>>()
    });
    names.map(|name| format!("--{name}")).collect()
}

fn names() -> Vec<String> {
    Cli::command().get_subcommands().map(|c| c.get_name().to_owned()).collect()
}

fn completions(shell: &str) -> String {
    let ran = run(&["completions", shell], &[], "");
    assert_eq!((ran.code, ran.err.as_str()), (0, ""), "{shell}");
    assert!(ran.out.ends_with('\n') && !ran.out.contains('\u{1b}'), "{shell}");
    ran.out
}

/// The completions that bash offers for the last of `words`.
fn bash(script: &Path, words: &[&str]) -> Vec<String> {
    const ASK: &str = r#"source "$1"; shift; complete -p pgwake >/dev/null || exit 3
        compopt() { :; }
        COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
        _pgwake pgwake "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD-1]}"
        printf '%s\n' "${COMPREPLY[@]}""#;
    let out = Command::new("bash")
        .args(["--norc", "-uc", ASK, "bash"])
        .arg(script)
        .args(words)
        .stdin(Stdio::null())
        .output()
        .unwrap();
    assert!(out.status.success() && out.stderr.is_empty(), "{out:?}");
    let text = String::from_utf8(out.stdout).unwrap();
    text.lines().filter(|l| !l.is_empty()).map(str::to_owned).collect()
}

#[test]
fn bash_completes_every_command_and_option() {
    let folder = folder();
    let script = folder.path().join("pgwake");
    std::fs::write(&script, completions("bash")).unwrap();
    let offered = bash(&script, &["pgwake", ""]);
    let words: Vec<&String> = offered.iter().filter(|w| !w.starts_with('-')).collect();
    assert_eq!(words, names().iter().collect::<Vec<_>>());
    for command in commands() {
        let line = typed(&command);
        let line: Vec<&str> = line.iter().map(String::as_str).chain(["--"]).collect();
        let mut offered = bash(&script, &line);
        let mut wanted = longs(&command);
        offered.sort();
        wanted.sort();
        assert_eq!(offered, wanted, "{line:?}");
    }
}

#[test]
fn bash_completes_argument_values_and_file_names() {
    let folder = folder();
    let script = folder.path().join("pgwake");
    std::fs::write(&script, completions("bash")).unwrap();
    std::fs::write(folder.path().join("night.jsonl"), "").unwrap();
    let ask = |words: &[&str]| bash(&script, words);
    assert_eq!(ask(&["pgwake", "completions", "z"]), ["zsh"]);
    assert_eq!(ask(&["pgwake", "work", "--handler", ""]), ["simulate", "noop", "exec"]);
    let part = folder.path().join("nig").display().to_string();
    assert_eq!(ask(&["pgwake", "--record", &part]), [format!("{part}ht.jsonl")]);
}

#[test]
fn the_scripts_for_other_shells_have_every_command_and_every_option() {
    for shell in ["zsh", "fish", "elvish", "powershell"] {
        let script = completions(shell);
        for command in commands() {
            let name = command.get_name();
            assert!(script.contains(name), "{shell}: {name}");
            for long in longs(&command) {
                let long = if shell == "fish" { format!("-l {}", &long[2..]) } else { long };
                assert!(script.contains(&long), "{shell}: {name} {long}");
            }
        }
    }
    // fish treats an unquoted `?` as a wildcard and then skips the whole line.
    assert!(!completions("fish").contains('?'));
    // If a positional argument came first, zsh would mistake the subcommand for its value.
    assert!(!completions("zsh").contains("CONNINFO|@NAME"));
}

#[test]
fn an_unknown_shell_is_refused_with_the_list_of_shells() {
    let ran = run(&["completions", "ksh"], &[], "");
    assert_eq!((ran.code, ran.err.lines().count(), ran.out.as_str()), (2, 1, ""), "{ran:?}");
    assert!(ran.err.contains("bash, elvish, fish, powershell, zsh"), "{ran:?}");
}

#[test]
fn a_closed_output_pipe_is_not_an_error() {
    for args in [&["completions", "bash"][..], &["man"]] {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        let program = env!("CARGO_BIN_EXE_pgwake");
        let out = Command::new(program).args(args).stdin(Stdio::null()).stdout(writer).output().unwrap();
        assert!(out.status.success() && out.stderr.is_empty(), "{args:?}: {out:?}");
    }
}

/// A manual page without roff's font changes and escaped hyphens (`\-`).
fn shown(page: &str) -> String {
    let mut text = page.replace("\\-", "-");
    for font in ["\\fB", "\\fI", "\\fR"] {
        text = text.replace(font, "");
    }
    text
}

#[test]
fn there_is_a_page_for_each_command_with_all_its_options() {
    let folder = folder();
    let to = folder.path().join("share/man/man1");
    let ran = run(&["man", "--to", to.to_str().unwrap()], &[], "");
    assert_eq!(ran.code, 0, "{ran:?}");
    let mut files: Vec<String> =
        std::fs::read_dir(&to).unwrap().map(|e| e.unwrap().file_name().into_string().unwrap()).collect();
    let mut wanted: Vec<String> = commands().iter().map(|c| format!("{}.1", typed(c).join("-"))).collect();
    files.sort();
    wanted.sort();
    assert_eq!(files, wanted);
    for command in commands() {
        let name = command.get_display_name().unwrap_or("pgwake").to_owned();
        let page = std::fs::read_to_string(to.join(format!("{name}.1"))).unwrap();
        assert!(page.is_ascii() && page.contains(&format!(".TH {name} 1")), "{name}");
        for section in ["NAME", "SYNOPSIS", "DESCRIPTION", "OPTIONS"] {
            assert!(page.contains(&format!("\n.SH {section}\n")), "{name}: {section}\n{page}");
        }
        let text = shown(&page);
        let is_options = |section: &&str| section.lines().next().is_some_and(|l| l.contains("OPTIONS"));
        let options: String = text.split("\n.SH ").filter(is_options).collect();
        // A page has the options of the command's help.
        let words = name.replace("give-up", "give_up").replace("run-now", "run_now");
        let words = words.split('-').map(|word| word.replace('_', "-"));
        let help = Cli::read(words.chain(["--help".to_owned()]).map(Into::into)).unwrap_err().to_string();
        for arg in command.get_arguments().filter(|arg| !arg.is_hide_set()) {
            if arg.get_long().is_some_and(|long| !help.contains(&format!("--{long}"))) {
                assert!(!options.contains(&format!("\n--{}\n", arg.get_long().unwrap())), "{name}: {arg}");
                continue;
            }
            let what = match (arg.get_long(), arg.get_value_names()) {
                (Some(long), _) => format!("--{long}"),
                (None, Some(values)) => values.join(" "),
                (None, None) => unreachable!("{arg:?}"),
            };
            assert!(options.contains(&what), "{name}: {what} in\n{options}");
            let help = arg.get_help().unwrap_or_else(|| panic!("{name}: {what} has no help")).to_string();
            let first: String = help.chars().take_while(|c| c.is_ascii() && *c != '\'').take(20).collect();
            assert!(options.contains(&first), "{name}: {first}");
        }
    }
    let whole = shown(&std::fs::read_to_string(to.join("pgwake.1")).unwrap());
    for name in names() {
        assert!(whole.contains(&format!("\npgwake-{name}(1)\n")), "{name}");
    }
}

#[test]
fn the_pages_name_every_variable_that_the_program_reads_or_sets() {
    let page = |args: &[&str]| shown(&run(args, &[], "").out);
    let (whole, work) = (page(&["man"]), page(&["man", "work"]));
    let source = |file: &str| {
        let text = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("src").join(file));
        let text = text.unwrap();
        let quoted: Vec<String> =
            text.split('"').filter(|t| t.starts_with("PGWAKE_")).map(str::to_owned).collect();
        assert!(!quoted.is_empty(), "{file}");
        quoted
    };
    for (file, page) in
        [("cli/options/settings.rs", &whole), ("cli/logging.rs", &whole), ("worker/running/exec.rs", &work)]
    {
        for name in source(file) {
            assert!(page.contains(&name), "{name} of {file}");
        }
    }
}

#[test]
fn man_prints_a_single_page_to_standard_output() {
    let whole = run(&["man"], &[], "");
    assert!(whole.code == 0 && whole.out.contains(".TH pgwake 1"), "{whole:?}");
    let one = run(&["man", "job-give-up"], &[], "");
    assert!(one.code == 0 && one.out.contains(".TH pgwake-job-give-up 1"), "{one:?}");
    let none = run(&["man", "give-pu"], &[], "");
    assert_eq!((none.code, none.err.lines().count()), (2, 1), "{none:?}");
    assert!(none.err.contains("give-pu") && none.err.contains("give-up"), "{none:?}");
}

#[test]
fn an_unwritable_folder_is_reported_in_one_line() {
    let folder = folder();
    let file = folder.path().join("file");
    std::fs::write(&file, "").unwrap();
    let ran = run(&["man", "--to", file.join("man1").to_str().unwrap()], &[], "");
    assert_eq!((ran.code, ran.err.lines().count()), (1, 1), "{ran:?}");
    assert!(ran.err.contains("file/man1"), "{ran:?}");
}

#[test]
fn the_package_contains_the_sources_but_no_tests_or_screenshots() {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let out = Command::new(cargo)
        .args(["package", "--list", "--allow-dirty", "--offline", "--locked", "--quiet"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .unwrap();
    assert!(out.status.success(), "{out:?}");
    let list = String::from_utf8(out.stdout).unwrap();
    let files: Vec<&str> = list.lines().collect();
    let folder = |name: &str| {
        let mut found: Vec<String> = Vec::new();
        below(&Path::new(env!("CARGO_MANIFEST_DIR")).join(name), name, &mut found);
        assert!(!found.is_empty(), "{name}");
        found
    };
    for file in ["src", "themes", "migrations"].into_iter().flat_map(folder) {
        assert!(files.contains(&file.as_str()), "{file} is missing");
    }
    for file in ["build.rs", "README.md", "CHANGELOG.md", "LICENSE-MIT", "LICENSE-APACHE", "Cargo.lock"] {
        assert!(files.contains(&file), "{file} is missing");
    }
    let page = include_str!("../../packaging/README.md");
    assert!(files.contains(&"packaging/README.md"));
    assert!(!page.contains("]("), "a package's page can't follow a link into the source");
    for file in files.into_iter().filter(|file| *file != "packaging/README.md") {
        let top = file.split('/').next().unwrap();
        assert!(
            !["screenshots", ".ci", "tests", "benches", "packaging", "target"].contains(&top),
            "{file}"
        );
    }
}

fn below(folder: &Path, name: &str, found: &mut Vec<String>) {
    for entry in std::fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let name = format!("{name}/{}", entry.file_name().to_str().unwrap());
        if entry.path().is_dir() { below(&entry.path(), &name, found) } else { found.push(name) }
    }
}
