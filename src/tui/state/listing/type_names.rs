//! A prefix that all types share says nothing, so rows and the verdict leave it out. Details, searches and commands keep it.

use super::type_list::TypeLine;
use crate::model::kind_within;
use crate::tui::state::App;

/// `default/shop.tasks.`. It ends where a part of the names does, and leaves each of them something.
pub(super) fn shared_prefix(lines: &[TypeLine]) -> String {
    let [first, _, ..] = lines else { return String::new() };
    for (at, _) in first.job_type.rmatch_indices(['/', '.', ':', '\\']) {
        let prefix = &first.job_type[..=at];
        let has_more = |line: &TypeLine| {
            line.job_type.strip_prefix(prefix).is_some_and(|rest| rest.starts_with(char::is_alphabetic))
        };
        if lines.iter().all(has_more) {
            return prefix.to_owned();
        }
    }
    String::new()
}

impl App {
    /// `queue` is the library's queue, if that has a column of its own.
    pub(crate) fn short_type<'n>(&self, name: &'n str, queue: Option<&str>) -> &'n str {
        let short = name.strip_prefix(&self.type_prefix).unwrap_or(name);
        std::cmp::min_by_key(short, kind_within(name, queue), |name| name.len())
    }

    pub(crate) fn with_short_types(&self, text: &str) -> String {
        let mut text = text.to_owned();
        if !self.type_prefix.is_empty() && text.contains(&self.type_prefix) {
            for line in &self.types {
                text = text.replace(&line.job_type, self.short_type(&line.job_type, None));
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_parts_that_all_types_share_are_left_out() {
        for (names, prefix) in [
            (&["default/shop.tasks.send_mail", "default/shop.tasks.send_sms"][..], "default/shop.tasks."),
            (&["Shop::Mail", "Shop::Map"], "Shop::"),
            (&["default/mail", "low/mail"], ""),
            (&["api.v1.1", "api.v1.2"], "api."),
            (&["default/mail"], ""),
        ] {
            let line = |name: &&str| TypeLine { job_type: (*name).to_owned(), ..TypeLine::default() };
            assert_eq!(shared_prefix(&Vec::from_iter(names.iter().map(line))), prefix);
        }
    }
}
