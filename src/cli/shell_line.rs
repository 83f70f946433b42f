//! Turns a command line into a program and its arguments.

use std::ffi::OsString;

use crate::worker::Exec;

/// A plain line needs no shell, so a missing program is noticed before any job has failed.
fn in_shell(shell: &[&str], line: &str) -> Vec<OsString> {
    let sets_variable = line.split_whitespace().next().is_some_and(|word| word.contains('='));
    if sets_variable || line.contains(|c| "|&;<>()$`\\\"'*?[#~{!\n".contains(c)) {
        return shell.iter().chain(&["-c", line]).map(OsString::from).collect();
    }
    line.split_whitespace().map(OsString::from).collect()
}

/// The words of a line from `--command` or the dashboard. It fails if one of its commands does.
pub(super) fn words_of(line: &str) -> Result<Vec<OsString>, &'static str> {
    strict_words(line, Exec::new("bash", &[]).is_ok())
}

fn strict_words(line: &str, has_bash: bool) -> Result<Vec<OsString>, &'static str> {
    if line.trim_end().ends_with('&') {
        return Err("With & at its end, a job would be marked as done before it has run. Remove the &.");
    }
    if has_bash {
        return Ok(in_shell(&["bash", "-e", "-o", "pipefail"], line));
    }
    if line.contains('|') {
        return Err(
            "Without bash, a failure before a | would count as done. Remove the |, or install bash.",
        );
    }
    Ok(in_shell(&["sh", "-e"], line))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn succeeds(words: Vec<OsString>) -> bool {
        std::process::Command::new(&words[0]).args(&words[1..]).output().unwrap().status.success()
    }

    #[test]
    fn a_line_fails_with_any_of_its_commands() {
        for (line, with_bash, without_bash) in [
            ("false | cat", Some(false), None),
            ("true | cat", Some(true), None),
            ("false; echo ok", Some(false), Some(false)),
            ("true 2>&1 && echo ok", Some(true), Some(true)),
            ("false & ", None, None),
        ] {
            assert_eq!(strict_words(line, true).ok().map(succeeds), with_bash, "{line}");
            assert_eq!(strict_words(line, false).ok().map(succeeds), without_bash, "{line}");
        }
    }
}
