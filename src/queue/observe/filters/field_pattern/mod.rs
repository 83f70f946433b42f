//! Patterns that find a field and its value in the text of a payload. Each format has its file, with sample payloads.
//!
//! A search takes three steps, the cheapest first: a LIKE pattern that every match fits, the sign of a format, and that
//! format's regular expression.

mod java;
mod json;
mod php;
mod syntax;
mod value;
mod yaml;

use self::syntax::{QUOTE, plain_words};
use self::value::Rough;

pub(in crate::queue::observe) use self::value::Value;

/// The sign of a text that doesn't begin like JSON.
const NO_JSON: &str = "^[^[{]";
/// The sign that every text has.
const ANY_TEXT: &str = "";

/// Two regular expressions for PostgreSQL. A large one is slow, so it's only tried on texts that may have its format.
pub(in crate::queue::observe) struct FormatPattern {
    pub sign: &'static str,
    pub exact: String,
}

/// Something to find in a payload of any format.
pub(in crate::queue::observe) struct Sought {
    pub rough: Rough,
    pub formats: Vec<FormatPattern>,
}

impl Sought {
    /// `parents` lead to the field. The first may be at any depth.
    pub(in crate::queue::observe) fn field(parents: &[&str], field: &str, value: &Value<'_>) -> Self {
        let mut formats = vec![
            FormatPattern { sign: "\"", exact: json::field(parents, field, value) },
            FormatPattern { sign: json::SIGN_OF_INNER, exact: json::inner_field(parents, field, value) },
            FormatPattern { sign: json::SIGN_OF_RECORD, exact: json::record(parents, field, value) },
            FormatPattern { sign: php::SIGN_OF_NAME, exact: php::field(parents, field, value) },
            FormatPattern { sign: NO_JSON, exact: yaml::field(parents, field, value) },
        ];
        if parents.is_empty() {
            formats.push(FormatPattern { sign: NO_JSON, exact: java::field(field, value) });
        }
        let pattern = format!("%{}%{}%", plain_words(field), value.words);
        Self { rough: Rough { pattern, ..value.rough() }, ..Self::of(value, formats) }
    }

    /// A whole value with any name, or with none.
    pub(in crate::queue::observe) fn anywhere(value: &Value<'_>) -> Self {
        if value.text.starts_with('*') && value.text.ends_with('*') {
            return Self::of(value, vec![FormatPattern { sign: ANY_TEXT, exact: value.quoted.clone() }]);
        }
        let formats = vec![
            FormatPattern { sign: ANY_TEXT, exact: json::any_value(value) },
            FormatPattern { sign: json::SIGN_OF_RECORD, exact: json::any_record(value) },
            FormatPattern { sign: php::SIGN_OF_OBJECT, exact: php::any_value(value) },
            FormatPattern {
                sign: NO_JSON,
                exact: format!("{}|{}", yaml::any_value(value), java::any_value(value)),
            },
        ];
        Self::of(value, formats)
    }

    /// `order` and `order_id` find `orderId` and `last_order_id`.
    pub(in crate::queue::observe) fn start_of_name(word: &str) -> Self {
        let value = Value::exactly(word).in_any_case();
        let exact =
            format!(r#"(?:^|[^a-z]){}\w*(?:{QUOTE}|\\+u0022)? ?[:;=\n]"#, value.bare.replace(r"\_", "_?"));
        Self::of(&value, vec![FormatPattern { sign: ANY_TEXT, exact }])
    }

    fn of(value: &Value<'_>, mut formats: Vec<FormatPattern>) -> Self {
        for format in &mut formats {
            format.exact.insert_str(0, value.flags());
        }
        Self { rough: value.rough(), formats }
    }
}
