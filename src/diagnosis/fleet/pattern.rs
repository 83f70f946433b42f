//! Suggests the `--fleet` pattern that leaves some databases out.

use wildmatch::WildMatch;

use crate::model::{Member, MemberKind};
use crate::text::{clean, quote_shell};

/// The value of `--fleet`.
#[derive(Clone, Debug)]
pub(crate) struct GivenPattern {
    pub text: String,
    /// Whether a database is written as `TARGET/DATABASE`.
    pub names_targets: bool,
}

impl GivenPattern {
    /// The part of a pattern that excludes a listed database. `None` if it would exclude another of `all`, too.
    pub(in crate::diagnosis) fn excluding<'a>(
        &self,
        member: &Member,
        all: impl Iterator<Item = &'a Member>,
    ) -> Option<String> {
        let MemberKind::Listed(database) = &member.kind else { return None };
        let part = as_pattern(database);
        if part.contains('?') {
            let pattern = WildMatch::new(&part);
            let mut others = all.filter(|it| it.origin == member.origin && it.name != member.name);
            if others.any(|it| matches!(&it.kind, MemberKind::Listed(name) if pattern.matches(name))) {
                return None;
            }
        }
        match member.name.split_once('/') {
            Some((target, _)) if self.names_targets => Some(format!("!{target}/{part}")),
            _ => Some(format!("!{part}")),
        }
    }

    /// Advice with the whole flag, quoted for a shell.
    pub(in crate::diagnosis) fn advice(&self, parts: &[String]) -> String {
        let them = if parts.len() == 1 { "it" } else { "them" };
        let pattern = format!("{},{}", self.text, parts.join(","));
        format!("to leave {them} out, use --fleet={}", quote_shell(&pattern))
    }
}

/// Writes `?` for each character that a pattern or the line of `check` can't hold.
fn as_pattern(name: &str) -> String {
    let mut pattern = String::new();
    for (at, c) in name.char_indices() {
        let text = c.to_string();
        let is_inner_space = c == ' ' && at + 1 < name.len();
        let is_plain = is_inner_space || !",*|".contains(c) && !c.is_whitespace() && clean(&text) == text;
        pattern.push(if is_plain { c } else { '?' });
    }
    pattern
}
