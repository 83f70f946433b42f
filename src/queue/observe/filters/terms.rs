//! The terms of a search as conditions in SQL, each with the words that say how it was read.

use super::conditions::Conditions;
use super::field_pattern::{Sought, Value};
use super::filter_columns::Column;
use super::filter_values::FilterValues;
use crate::model::jobs::search_terms::{Bound, SearchTerms, Term, after_number_sign, is_number, is_one_of};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::observe::capabilities::records::Fact;
use crate::queue::observe::sql::{RunsTest, TermTest};
use crate::queue::profile::squash;
use crate::text::{clean, quote_ident, quote_literal};

const NUMBER: &str = "-?[0-9]{1,30}(?:[.][0-9]{1,30})?";

/// The ways in which a job can meet one term.
#[derive(Default)]
struct Ways {
    anywhere: Vec<String>,
    in_job_table: Vec<String>,
    elsewhere: Vec<String>,
    runs: Option<RunsTest>,
}

struct Writer<'a> {
    queue: &'a Queue,
    columns: &'a [Column],
    reads_payload: bool,
    values: &'a mut FilterValues,
    ways: Ways,
}

impl Queue {
    pub(super) async fn add_terms(
        &self,
        session: &Session,
        text: &str,
        to: &mut Conditions,
    ) -> Result<(), Error> {
        let SearchTerms { states, has_failed, terms } = SearchTerms::parse(text);
        if !states.is_empty() {
            let words: Vec<&str> = states.iter().map(|state| state.word()).collect();
            let failure = if has_failed { ", after a failure" } else { "" };
            to.read_as.push(format!("the state is {}{failure}", words.join(" or ")));
            to.values.has_failed |= has_failed;
            to.keep_states(states);
        }
        let mut columns = self.columns_to_choose_by(session).await?;
        let of_payload = &self.inner.description.columns.of_payload;
        let is_denied =
            columns.iter().any(|column| !column.is_readable && of_payload.contains(&column.name));
        let reads_payload = !is_denied && self.lack_of(Fact::Payload).is_none();
        columns.retain(|column| column.is_readable);
        for term in &terms {
            let mut writer = Writer {
                queue: self,
                columns: &columns,
                reads_payload,
                values: &mut to.values,
                ways: Ways::default(),
            };
            let mut facts: &[Fact] = if is_denied {
                &[Fact::Type, Fact::Error]
            } else {
                &[Fact::Type, Fact::Error, Fact::Payload]
            };
            let reading = match term {
                Term::Word(word) => writer.word(word),
                Term::Label(word) => writer.label(word),
                Term::Field { name, value, as_word } => {
                    let own = writer.own_field(name, value);
                    let has_column = writer.column(name, value);
                    writer.payload_field(name, value);
                    if let Some(word) = as_word {
                        writer.word(word);
                    }
                    to.has_column |= has_column;
                    facts = &[];
                    let is_compared = writer.compare(name, value);
                    match own {
                        Some((needed, meaning)) => {
                            facts = needed;
                            format!("the {meaning} {value}, or the payload field {name} is {value}")
                        }
                        None if has_column => format!("the column or payload field {name} is {value}"),
                        None => {
                            if !is_denied {
                                facts = &[Fact::Payload];
                                to.fields.push((name.clone(), value.clone()));
                            }
                            let or_text = as_word
                                .as_ref()
                                .map_or(String::new(), |word| format!(", or the job has the text {word}"));
                            let or_text = if is_compared { ", in JSON" } else { &or_text };
                            format!("the payload field {name} is {value}{or_text}")
                        }
                    }
                }
            };
            let Ways { anywhere, in_job_table, elsewhere, runs } = writer.ways;
            let any =
                |own: Vec<String>| [vec!["false".to_owned()], own, anywhere.clone()].concat().join(" or ");
            // Most jobs meet a label, so it's tested last.
            let at = if matches!(term, Term::Label(_)) { to.additions.terms.len() } else { 0 };
            to.additions.terms.insert(
                at,
                TermTest { facts, in_job_table: any(in_job_table), elsewhere: any(elsewhere), runs },
            );
            to.read_as.push(clean(&reading));
        }
        if is_denied && !terms.is_empty() {
            to.read_as.push("this role may not read payloads, so they weren't searched".to_owned());
        }
        Ok(())
    }
}

impl Writer<'_> {
    fn word(&mut self, word: &str) -> String {
        let builder = self.queue.builder();
        let value = Value::by_type(word).in_any_case();
        for whole in [builder.id(), self.queue.inner.library.lease.holder.clone()] {
            let test = self.equals(&whole, &value);
            self.ways.anywhere.push(test);
        }
        self.contains(
            &format!("concat_ws(' ', {}, ({})::text)", builder.kind(), builder.error()),
            singular(word),
        );
        // Attempts and the like would match every small number.
        let read = &self.queue.inner.description.columns;
        let is_searched = |name: &String| !read.of_page.contains(name) || read.of_key.contains(name);
        for column in self.columns.iter().filter(|it| it.is_plain && is_searched(&it.name)) {
            let test = self.equals(&format!("t.{}", quote_ident(&column.name)), &value);
            self.ways.in_job_table.push(test);
        }
        self.in_payload(&Sought::anywhere(&value));
        if singular(word) != word {
            return format!(
                "jobs with {word} in their payload, or {} in their type or error",
                singular(word)
            );
        }
        format!("jobs with {word} as their id, or in their payload, type or error")
    }

    fn label(&mut self, word: &str) -> String {
        self.word(word);
        let name = squash(word);
        if is_one_of(word, "id type error worker")
            || self.columns.iter().any(|it| squash(&it.name) == format!("{name}id") || it.name == word)
        {
            self.ways.anywhere = vec!["true".to_owned()];
            return format!("{word} only names the next word");
        }
        self.in_payload(&Sought::start_of_name(word));
        format!("jobs with {word} as a field, or in their payload, type or error")
    }

    /// A name that means the same in every table: the facts that it goes by, and how it's compared.
    fn own_field(&mut self, name: &str, value: &str) -> Option<(&'static [Fact], &'static str)> {
        let builder = self.queue.builder();
        match squash(name).as_str() {
            "id" | "job" | "jobid" => {
                let test = self.equals(&builder.id(), &Value::by_type(value));
                self.ways.anywhere.push(test);
                Some((&[], "id is"))
            }
            "type" | "jobtype" | "class" | "task" => {
                self.contains(&builder.kind(), value);
                Some((&[Fact::Type], "type contains"))
            }
            "error" | "err" | "exception" | "cause" => {
                self.contains(&format!("({})", builder.error()), value);
                Some((&[Fact::Error], "error has"))
            }
            "worker" | "holder" => {
                let test = self.equals(&self.queue.inner.library.lease.holder, &Value::by_type(value));
                self.ways.anywhere.push(test);
                Some((&[Fact::Worker], "worker is"))
            }
            "queue" => {
                self.in_queue(value);
                Some((&[], "queue is"))
            }
            "attempts" | "attempt" | "tries" if self.queue.inner.library.job.attempts.is_some() => {
                let bound = Bound::parse(value)
                    .or(is_number(value).then_some(Bound { sign: "=", number: value }))?;
                let comparison = format!("{} {}", bound.sign, bound.number);
                self.ways.runs = Some(RunsTest { counting: self.queue.counting(), comparison });
                Some((&[], "number of attempts is"))
            }
            "payload" | "args" if self.reads_payload => {
                self.in_payload(&Sought::anywhere(&Value::by_type(value)));
                Some((&[Fact::Payload], "payload has"))
            }
            _ => None,
        }
    }

    /// A name that `--queue` takes, or that of a library's own queue.
    fn in_queue(&mut self, name: &str) {
        let queue = self.queue;
        let mut own_names = queue.name().split(':').chain([queue.name(), queue.profile().usual_name()]);
        if own_names.any(|own| own.eq_ignore_ascii_case(name)) {
            return self.ways.anywhere.push("true".to_owned());
        }
        // Some libraries, such as pg-boss, call a type a queue.
        let is_type = queue.inner.library.job.queue.is_none() && queue.library_name().is_some();
        let sql = if is_type { queue.builder().kind() } else { queue.builder().queue() };
        let test = self.equals(&sql, &Value::by_type(name));
        self.ways.anywhere.push(test);
    }

    /// Returns whether the table has this column.
    fn column(&mut self, name: &str, value: &str) -> bool {
        let Some(column) = self.columns.iter().find(|column| column.name == name) else { return false };
        self.ways.in_job_table.push(column.is(&self.values.bind(value.to_owned())));
        let value = Value::by_type(value);
        if column.is_in_job_table {
            let test = self.equals(&format!("t.{}", quote_ident(name)), &value);
            self.ways.in_job_table.push(test);
        }
        let test = self.equals(&column.text_elsewhere(), &value);
        self.ways.elsewhere.push(test);
        true
    }

    /// For a column, or a key of JSON at any depth. Returns whether the value is a bound.
    fn compare(&mut self, name: &str, value: &str) -> bool {
        let Some(Bound { sign, number }) = Bound::parse(value) else { return false };
        let test = |text: &str, pattern: &str| {
            format!(
                "exists (select from regexp_matches(({text})::text collate \"C\", {pattern}, 'g') pgwake_number(parts) \
                 where parts[1]::numeric {sign} {number})"
            )
        };
        if let Some(column) = self.columns.iter().find(|column| column.name == name) {
            let whole = quote_literal(&format!("^({NUMBER})\\Z"));
            if column.is_in_job_table {
                self.ways.in_job_table.push(test(&format!("t.{}", quote_ident(name)), &whole));
            }
            self.ways.elsewhere.push(test(&column.text_elsewhere(), &whole));
        }
        let key = name.strip_prefix("payload.").unwrap_or(name);
        let is_key = key.chars().all(|c| c.is_alphanumeric() || "_-".contains(c));
        if self.reads_payload && is_key {
            let pattern = self.values.bind(format!(r#""{key}\\*"\s*:\s*\\*"?({NUMBER})\\*"?\s*[,}}]"#));
            for text in self.queue.builder().searched_texts() {
                self.ways.anywhere.push(test(&text, &pattern));
            }
        }
        is_key
    }

    fn payload_field(&mut self, name: &str, value: &str) {
        let value = Value::by_type(value);
        // A name may have dots of its own.
        self.in_payload(&Sought::field(&[], name, &value));
        let Some((path, field)) = name.rsplit_once('.') else { return };
        let parents: Vec<&str> = path.split('.').collect();
        let of_payload = &self.queue.inner.description.columns.of_payload;
        let starts_at_root = is_one_of(parents[0], "payload $")
            || self.columns.iter().any(|it| it.name == parents[0] && of_payload.contains(&it.name));
        self.in_payload(&Sought::field(&parents[usize::from(starts_at_root)..], field, &value));
    }

    fn in_payload(&mut self, sought: &Sought) {
        if self.reads_payload {
            self.ways.anywhere.push(self.queue.payload_has(sought, self.values));
        }
    }

    fn contains(&mut self, sql: &str, part: &str) {
        let part = after_number_sign(part).unwrap_or(part);
        let pattern = part.replace('\\', r"\\").replace('%', r"\%").replace('_', r"\_").replace('*', "%");
        let pattern = self.values.bind(format!("%{pattern}%"));
        self.ways.anywhere.push(format!("lower(({sql})::text) collate \"C\" like lower({pattern})"));
    }

    fn equals(&mut self, sql: &str, value: &Value<'_>) -> String {
        let rough = value.rough().test(&format!("({sql})::text"), self.values);
        format!("({rough} and ({sql})::text collate \"default\" ~ {})", self.values.bind(value.whole()))
    }
}

/// People ask for `receipts` and `timeouts`.
fn singular(word: &str) -> &str {
    match word.strip_suffix('s') {
        Some(stem)
            if stem.len() > 3
                && stem.chars().all(|c| c.is_ascii_lowercase())
                && !stem.ends_with(['s', 'u', 'i']) =>
        {
            stem
        }
        _ => word,
    }
}
