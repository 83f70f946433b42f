//! Replaces the placeholders in a library's profile with the schema and name of a detected table.

use serde_json::Value;

use super::Form;
use super::partner::{PARTNER, PARTNER_LITERAL};
use super::{Library, Profile, RowSource};
use crate::text::{bare_code, change_strings, did_you_mean, qualified, quote_ident, quote_literal};

/// Placeholder for a job's id until a statement is built. No PostgreSQL identifier can contain a NUL.
pub(in crate::queue) const JOB_ID: &str = "\0";

/// Placeholder for the present, until the zone of the table is known.
const NOW: &str = "\0now\0";
/// Placeholder for the name of that zone.
const ZONE: &str = "\0zone\0";

/// The text of `j.escaped`, which was cut out of a JSON string. A cast fails on a broken escape, on a zero, and on a letter that the
/// server's encoding lacks. So those lose their backslash first.
const UNESCAPED: &str = r#"case when strpos(j.escaped, '\') = 0 then j.escaped else ('["' || regexp_replace(
  replace(j.escaped, '\\', '\u005c'),
  '(\\["/bfnrt]|\\u(?!0000)' || case getdatabaseencoding()
    when 'UTF8' then '(?:(?![dD][89a-fA-F])[[:xdigit:]][[:xdigit:]]|[dD][89abAB][[:xdigit:]][[:xdigit:]]\\u[dD][c-fC-F])[[:xdigit:]]'
    else '00[0-7]' end || '[[:xdigit:]])|[\\"\x01-\x1f]',
  '\1', 'g') || '"]')::json ->> 0 end"#;

/// The placeholders that every profile has.
const NAMES: [&str; 11] = [
    "rescue_after",
    "schema",
    "schema_name",
    "schema_literal",
    "table",
    "partner",
    "partner_literal",
    "now",
    "zone",
    "id",
    "unescaped",
];
/// Keys whose texts don't reach the server as SQL. The pieces of `[sql]` count where they're used.
const NOT_SENT: &[&str] = &[
    "sql",
    "library",
    "name",
    "has",
    "lacks",
    "compared_columns",
    "state_words",
    "limits",
    "unknown",
    "late_result",
    "deletes_failed",
    "deletes_given_up",
    "effect",
    "warning",
    "refuse",
    "why",
    "says",
    "assumed",
    "sessions",
];
/// How deep pieces may use other pieces.
const DEEPEST_PIECE: usize = 5;
/// A piece of this many bytes grows no further.
const LONGEST_PIECE: usize = 1 << 16;

impl Profile {
    /// Whether each queue has its own table, named after it.
    pub(crate) fn has_table_per_queue(&self) -> bool {
        let queue = self.library().and_then(|l| l.job.queue.as_deref());
        queue.is_some_and(|q| q.contains("{*}"))
    }

    /// The table's name as a LIKE pattern.
    pub(crate) fn table_pattern(&self) -> String {
        let escaped = self.table.replace('\\', "\\\\").replace('%', "\\%").replace('_', "\\_");
        escaped.replacen('*', "%", 1)
    }

    /// Fills in this profile for a detected table. `None` if the table's name doesn't match.
    pub(crate) fn for_table(&self, schema: &str, table: &str) -> Option<Self> {
        let star = self.find_star(table).or((self.table == table).then_some(""))?;
        // These would end a quoted name or a literal.
        if star.contains(['"', '\'', '\\', '{', '}', '\0']) {
            return None;
        }
        let mut out = self.clone();
        out.schema = schema.to_owned();
        out.table = table.to_owned();
        // A channel isn't SQL, so names aren't quoted.
        let names = [("{schema}", schema.to_owned()), ("{*}", star.to_owned())];
        out.channel = out.channel.map(|channel| fill_placeholders(&channel, &names));
        if let Form::Sql(library) = &mut out.form {
            **library = library.fill_names(schema, table, star)?;
            self.usual_name().clone_into(&mut library.profile_name);
            if let Some(partner) = &mut library.partner {
                partner.is_queue_named = !self.table.contains('*');
            }
        }
        Some(out)
    }

    /// The name that distinguishes `found` from this profile's other tables: the text matched by `*`, or the schema.
    pub(crate) fn distinct_name(&self, found: &Self) -> String {
        let star = self.find_star(&found.table).map(|star| star.trim_end_matches('_'));
        star.unwrap_or(&found.schema).to_owned()
    }

    /// The part of `table` matched by the `*` in this profile's table name.
    fn find_star<'a>(&self, table: &'a str) -> Option<&'a str> {
        let (before, after) = self.table.split_once('*')?;
        table.strip_prefix(before)?.strip_suffix(after)
    }
}

impl Library {
    fn fill_names(&self, schema: &str, table: &str, star: &str) -> Option<Self> {
        let rescue_after = self.rescue.as_ref().and_then(|rescue| rescue.after);
        let rescue_after = rescue_after.map_or("null".to_owned(), |seconds| format!("'{seconds} seconds'"));
        let names = [
            ("{rescue_after}", format!("{rescue_after}::interval")),
            ("{schema}", quote_ident(schema)),
            ("{schema_name}", schema.replace('\'', "''")),
            ("{schema_literal}", quote_ident(schema).replace('\'', "''")),
            ("{table}", qualified(schema, table)),
            ("{partner}", PARTNER.to_owned()),
            ("{partner_literal}", PARTNER_LITERAL.to_owned()),
            ("{*}", star.to_owned()),
            ("{now}", if self.has_zone() { NOW.to_owned() } else { self.now() }),
            ("{zone}", if self.has_zone() { ZONE.to_owned() } else { self.zone_sql() }),
            ("{id}", JOB_ID.to_owned()),
            ("{unescaped}", UNESCAPED.to_owned()),
        ];
        let pieces = self.pieces();
        self.with_texts(&|text| Some(fill_placeholders(&fill_placeholders(text, &pieces), &names)))
    }

    /// The pieces of `[sql]`, with those filled in that they use themselves.
    fn pieces(&self) -> Vec<(String, String)> {
        let mut pieces: Vec<_> =
            self.sql.iter().map(|(name, sql)| (format!("{{{name}}}"), sql.clone())).collect();
        let as_written = pieces.clone();
        for (_, sql) in &mut pieces {
            // A piece that uses itself stays unresolved.
            for _ in 0..DEEPEST_PIECE {
                let filled = fill_placeholders(sql, &as_written);
                if filled == *sql || filled.len() > LONGEST_PIECE {
                    break;
                }
                *sql = filled;
            }
        }
        pieces
    }

    /// Describes the first `{name}` in `text` that stands for nothing, and so would reach the server as it is.
    pub(super) fn unresolved_piece_in(&self, text: &str) -> Option<String> {
        let name =
            placeholders_in(text).find(|name| !NAMES.contains(name) && !self.sql.contains_key(*name))?;
        let near = did_you_mean(name, self.sql.keys().map(String::as_str).chain(NAMES));
        Some(format!("{{{name}}} isn't defined in [sql]{near}"))
    }

    /// The same for all SQL of the profile. Braces in a literal, a quoted name or a comment are valid.
    pub(crate) fn unresolved_piece(&self) -> Option<String> {
        self.unresolved_piece_under(&serde_json::to_value(self).ok()?, &self.pieces())
    }

    fn unresolved_piece_under(&self, value: &Value, pieces: &[(String, String)]) -> Option<String> {
        match value {
            Value::String(sql) => self.unresolved_piece_in(&bare_code(&fill_placeholders(sql, pieces))),
            Value::Array(items) => items.iter().find_map(|item| self.unresolved_piece_under(item, pieces)),
            Value::Object(keys) => {
                let mut with_sql = keys.iter().filter(|(key, _)| !NOT_SENT.contains(&key.as_str()));
                with_sql.find_map(|(_, item)| self.unresolved_piece_under(item, pieces))
            }
            _ => None,
        }
    }

    /// A copy in which `change` has replaced the texts of the profile.
    pub(super) fn with_texts(&self, change: &impl Fn(&str) -> Option<String>) -> Option<Self> {
        let mut all = serde_json::to_value(self).ok()?;
        change_strings(&mut all, change);
        Some(Self {
            is_zone_configured: self.is_zone_configured,
            profile_name: self.profile_name.clone(),
            own_columns: self.own_columns.clone(),
            ..serde_json::from_value(all).ok()?
        })
    }

    /// Gives a profile with `zone` or `zone_by` the zone that was found.
    pub(in crate::queue) fn set_zone(&mut self, zone: Option<String>) {
        self.zone = zone;
        let (now, zone) = (self.now(), self.zone_sql());
        if let Some(filled) = self.with_texts(&|text| Some(text.replace(NOW, &now).replace(ZONE, &zone))) {
            *self = filled;
        }
    }

    fn zone_sql(&self) -> String {
        self.zone.as_deref().map_or_else(|| "current_setting('TimeZone')".to_owned(), quote_literal)
    }

    /// The condition that finds the job whose id this SQL expression returns.
    pub fn by_id(&self, id: &str) -> String {
        self.job.by_id.replace(JOB_ID, id)
    }

    /// The condition that finds a job among the rows of one source.
    pub(in crate::queue) fn by_id_in(&self, source: &RowSource, id: &str) -> String {
        source.by_id.as_ref().unwrap_or(&self.job.by_id).replace(JOB_ID, id)
    }
}

/// The name of each `{name}`. `'{name}'` is an array or a path, and `\p{name}` a part of a pattern.
fn placeholders_in(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices('{').filter_map(|(start, _)| {
        let (before, rest) = (&text[..start], &text[start + 1..]);
        let length = rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_')?;
        let (name, after) = rest.split_at(length);
        let is_data = (before.ends_with('\'') && after.starts_with("}'")) || before.ends_with("\\p");
        (name.starts_with(|c: char| c.is_ascii_alphabetic()) && after.starts_with('}') && !is_data)
            .then_some(name)
    })
}

/// Fills in the placeholders of a text. Inserted names aren't searched again, because a schema may be named `{table}`.
fn fill_placeholders(text: &str, names: &[(impl AsRef<str>, String)]) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find('{') {
        out.push_str(&rest[..at]);
        rest = &rest[at..];
        let (value, behind) = names
            .iter()
            .find_map(|(name, value)| Some((value.as_str(), rest.strip_prefix(name.as_ref())?)))
            .unwrap_or(("{", &rest[1..]));
        out.push_str(value);
        rest = behind;
    }
    out + rest
}
