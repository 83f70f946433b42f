//! A payload as text. One in `bytea` is decoded if it's UTF-8, and no value makes a statement fail.

use std::collections::BTreeSet;

use crate::model::JobState;
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::{Statement, fill};
use crate::text::quote_literal;

/// Well-formed UTF-8 without a zero byte, in hexadecimal. See RFC 3629, section 4.
const UTF8: &str = "^(?:0[1-9a-f]|[1-7].|(?:c[2-9a-f]|d.)[89ab].|(?:e0[ab]|ed[89]|e[1-9abcef][89ab]).[89ab].\
                    |(?:f0[9ab]|f[1-3][89ab]|f48).[89ab].[89ab].)*$";

/// The start of a text that only wraps its data: Base64, hexadecimal, or a value that Active Record has encrypted.
const ENCODED: &str =
    r#"^("?[A-Za-z0-9+/_-]{8}[A-Za-z0-9+/_\r\n-]*=*"?\s*$|[{]"p":"[A-Za-z0-9+/=]*($|","h":))"#;

/// An expression that has arguments of a job.
enum Place<'a> {
    Text(&'a str),
    Bytes(&'a str),
}

impl LibraryBuilder<'_> {
    fn argument_places(&self) -> Vec<Place<'_>> {
        let mut all = Vec::new();
        match self.description.payload_bytes.as_deref() {
            Some(bytes) => all.push(Place::Bytes(bytes)),
            None => all.extend(self.l.job.payload.as_deref().map(Place::Text)),
        }
        for more in &self.l.arguments {
            all.push(if more.is_bytea { Place::Bytes(&more.value) } else { Place::Text(&more.value) });
        }
        all
    }

    /// A binary value keeps its ASCII, so that JSON behind a header is found.
    pub(in crate::queue) fn searched_texts(&self) -> Vec<String> {
        let as_text = |place| match place {
            Place::Text(sql) => format!("({sql})::text"),
            Place::Bytes(sql) => format!("coalesce({}, encode({sql}, 'escape'))", decoded(sql)),
        };
        self.argument_places().into_iter().map(as_text).collect()
    }

    /// For each table with jobs, a statement for the start of some payloads.
    pub(in crate::queue) fn payload_samples(&self, id: Option<&str>) -> Vec<Statement> {
        let text = format!("left(concat_ws(chr(10), {}), 4000)", self.searched_texts().join(", "));
        let payload = self.types.excerpt("start", 4000);
        let mut all = BTreeSet::new();
        for source in JobState::ALL.into_iter().flat_map(|state| self.l.sources(state)) {
            let order = match id {
                Some(id) if self.is_in_job_table(source) => format!(" order by {id} desc"),
                _ => String::new(),
            };
            let from = self.from(source);
            all.insert(fill!("payload_sample.sql", text, from, order, payload));
        }
        all.iter().map(|sql| Statement::new(sql)).collect()
    }

    /// The condition that a job has no payload, or one in which a search may miss a field.
    pub(in crate::queue) fn is_payload_unreadable(&self) -> String {
        let encoded = quote_literal(ENCODED);
        let mut ways = Vec::from_iter(self.l.job.is_encrypted.clone());
        let mut nulls = Vec::new();
        for place in self.argument_places() {
            let (Place::Text(sql) | Place::Bytes(sql)) = place;
            nulls.push(format!("({sql}) is null"));
            ways.push(match place {
                // Making text of every jsonb value would double the cost of a search.
                Place::Text(_) => format!(
                    "case when pg_typeof({sql}) <> 'jsonb'::regtype then left(({sql})::text, 200) ~ {encoded} end"
                ),
                Place::Bytes(_) => {
                    format!("({sql}) is not null and (left({}, 200) ~ {encoded}) is not false", decoded(sql))
                }
            });
        }
        ways.push(nulls.join(" and "));
        format!("(({}))", ways.join(") or ("))
    }

    /// A binary value looks as it does in psql.
    pub(super) fn shown_payload(&self) -> Option<String> {
        if self.l.job.payload.is_none() && !self.l.arguments.is_empty() {
            return Some(format!("nullif(concat_ws(chr(10), {}), '')", self.searched_texts().join(", ")));
        }
        let Some(bytes) = self.description.payload_bytes.as_deref() else {
            return self.l.job.payload.clone();
        };
        Some(format!("coalesce({}, {bytes}::text)", decoded(bytes)))
    }
}

/// Null for a binary value.
fn decoded(bytes: &str) -> String {
    // The first case is a quick way for plain ASCII. Another server encoding may lack a character.
    format!(
        "case when octet_length(encode({bytes}, 'escape')) = octet_length({bytes}) then encode({bytes}, 'escape') \
         when encode({bytes}, 'hex') ~ case when current_setting('server_encoding') in ('UTF8', 'SQL_ASCII') \
         then '{UTF8}' else '^(?:0[1-9a-f]|[1-7].)*$' end then convert_from({bytes}, 'UTF8') end"
    )
}
