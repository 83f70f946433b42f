//! Rows and the verdict leave out what all types share: their named queue, and the path of their module. Details, searches and
//! commands keep it.

use std::borrow::Cow;

use super::type_list::TypeLine;
use crate::model::kind_within;
use crate::tui::state::App;

/// What all types have in common. Of `default/shop.tasks.send_mail`, that may be `default/` and `shop.tasks.`.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::tui::state) struct SharedPrefix {
    queue: String,
    module: String,
}

/// A type's name, divided after the slash that ends its named queue.
struct Parts<'n> {
    queue: &'n str,
    kind: &'n str,
}

impl<'n> Parts<'n> {
    fn of(name: &'n str) -> Self {
        let (queue, kind) = name.split_at(name.find('/').map_or(0, |at| at + 1));
        Self { queue, kind }
    }
}

impl SharedPrefix {
    pub(super) fn of(lines: &[TypeLine]) -> Self {
        let all = Vec::from_iter(lines.iter().map(|line| Parts::of(&line.job_type)));
        let [first, _, ..] = all.as_slice() else { return Self::default() };
        let leaves_a_name = |path: &str, it: &Parts<'_>| {
            it.kind.strip_prefix(path).is_some_and(|rest| rest.starts_with(char::is_alphabetic))
        };
        let mut shared = Self::default();
        if all.iter().all(|it| it.queue == first.queue && leaves_a_name("", it)) {
            shared.queue = first.queue.to_owned();
        }
        for (at, _) in first.kind.rmatch_indices(['/', '.', ':', '\\']) {
            let path = &first.kind[..=at];
            if is_module(path) && all.iter().all(|it| leaves_a_name(path, it)) {
                shared.module = path.to_owned();
                break;
            }
        }
        shared
    }

    fn shorten<'n>(&self, name: &'n str) -> Cow<'n, str> {
        let Parts { queue, kind } = Parts::of(name);
        let short = kind.strip_prefix(&self.module).unwrap_or(kind);
        if queue.is_empty() || queue == self.queue {
            short.into()
        } else if short == kind {
            name.into()
        } else {
            format!("{queue}{short}").into()
        }
    }
}

/// One word in lower case before a dot is the subject of an event, as in `order.paid`.
fn is_module(path: &str) -> bool {
    let Some(word) = path.strip_suffix('.') else { return true };
    word.contains(['/', '.', ':', '\\'])
        || word.starts_with(char::is_uppercase)
        || ["tasks", "jobs", "workers"].contains(&word)
}

impl App {
    /// `queue` is the library's queue, if that has a column of its own.
    pub(crate) fn short_type<'n>(&self, name: &'n str, queue: Option<&str>) -> Cow<'n, str> {
        let kind = kind_within(name, queue);
        if kind.len() < name.len() {
            return kind.strip_prefix(&self.type_prefix.module).unwrap_or(kind).into();
        }
        self.type_prefix.shorten(name)
    }

    pub(crate) fn with_short_types(&self, text: &str) -> String {
        let mut text = text.to_owned();
        let SharedPrefix { queue, module } = &self.type_prefix;
        if [queue, module].iter().any(|part| !part.is_empty() && text.contains(*part)) {
            for line in &self.types {
                text = text.replace(&line.job_type, &self.short_type(&line.job_type, None));
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_queue_and_a_module_that_all_types_share_are_left_out() {
        for (names, shown) in [
            (
                &["default/shop.tasks.send_mail", "default/shop.tasks.send_sms"][..],
                &["send_mail", "send_sms"][..],
            ),
            (
                &["default/Shop.Workers.Sync", "mailers/Shop.Workers.Send"],
                &["default/Sync", "mailers/Send"],
            ),
            (&["Shop::Mail", "Shop::Map"], &["Mail", "Map"]),
            (&["App\\Jobs\\Mail", "App\\Jobs\\Map"], &["Mail", "Map"]),
            (&["default/mail", "low/mail"], &["default/mail", "low/mail"]),
            (&["order.paid", "order.shipped"], &["order.paid", "order.shipped"]),
            (&["events/order.paid", "events/order.shipped"], &["order.paid", "order.shipped"]),
            (&["api.v1.1", "api.v1.2"], &["api.v1.1", "api.v1.2"]),
            (&["default/mail"], &["default/mail"]),
        ] {
            let line = |name: &&str| TypeLine { job_type: (*name).to_owned(), ..TypeLine::default() };
            let prefix = SharedPrefix::of(&Vec::from_iter(names.iter().map(line)));
            assert_eq!(Vec::from_iter(names.iter().map(|name| prefix.shorten(name))), shown);
        }
    }
}
