//! After a search that found nothing: looks at some payloads, and names the field that may have been meant.

use std::collections::BTreeSet;

use super::payload_fields::fields_in;
use super::search_hints::{Hint, as_one_word};
use crate::postgres::{Error, Session, text_column};
use crate::queue::Queue;
use crate::queue::observe::capabilities::records::Fact;
use crate::queue::profile::squash;
use crate::queue::statement::parameters::{FIELD_NAME, FIELD_VALUE};
use crate::text::most_similar;

const NAMED: usize = 8;

pub(in crate::queue::observe) struct Doubt {
    pub fact: String,
    pub hints: Vec<Hint>,
}

impl Queue {
    /// `None` if payloads have the field. With `id`, the sample has the rows with the highest ids.
    pub(super) async fn doubt_field(
        &self,
        session: &Session,
        path: &str,
        value: &str,
        id: Option<&str>,
    ) -> Result<Option<Doubt>, Error> {
        let field = path.rsplit('.').next().unwrap_or(path);
        let mut texts = Vec::new();
        if self.lack_of(Fact::Payload).is_none() {
            for sql in self.builder().payload_samples(id) {
                for row in sql.rows(session, &[FIELD_NAME.is(&field), FIELD_VALUE.is(&value)]).await? {
                    texts.extend(text_column(&row, "payload")?);
                }
            }
        }
        let names: BTreeSet<&str> =
            texts.iter().flat_map(|text| fields_in(text)).map(|field| field.name).collect();
        if names.contains(path) {
            return Ok(None);
        }
        let value = as_one_word(value);
        let Some(unknown) = path.split('.').find(|name| !names.contains(name) && *name != "payload") else {
            let hints = vec![Hint::words("to look at any depth,", format!("{field}={value}"))];
            return Ok(Some(Doubt { fact: format!("no job has that value at the path {path}"), hints }));
        };
        let columns = self.columns_to_choose_by(session).await?;
        let known = names.iter().copied().chain(columns.iter().map(|column| column.name.as_str()));
        let mut fact = format!("no payload in a sample has the field {unknown}");
        let mut hints = vec![Hint::words("for the value in any field,", &value)];
        match meant(unknown, &known.collect::<Vec<_>>()) {
            Some(name) => {
                let parts: Vec<&str> =
                    path.split('.').map(|part| if part == unknown { name } else { part }).collect();
                hints.insert(
                    0,
                    Hint::words(
                        format!("did you mean {name}? Then"),
                        format!("{}={value}", parts.join(".")),
                    ),
                );
            }
            None if texts.is_empty() => return Ok(None),
            None if names.is_empty() || names.len() > NAMED => {}
            None => fact += &format!(", only {}", Vec::from_iter(names).join(", ")),
        }
        Ok(Some(Doubt { fact, hints }))
    }
}

fn meant<'a>(typed: &str, known: &[&'a str]) -> Option<&'a str> {
    let plain = squash(typed);
    let others = || known.iter().copied().filter(|name| *name != typed);
    let overlaps = |name: &&str| {
        let name = squash(name);
        name.len().min(plain.len()) > 2 && (name.contains(&plain) || plain.contains(&name))
    };
    let nearest = others().filter(overlaps).min_by_key(|name| squash(name).len().abs_diff(plain.len()));
    nearest.or_else(|| most_similar(typed, others()))
}
