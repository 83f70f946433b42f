//! Patterns that find a field and its value in the text of a payload: JSON, serialized PHP, YAML, and Java's maps.

use super::filter_values::FilterValues;
use crate::model::search_terms::after_number_sign;

/// A double quote, however often it was escaped.
const QUOTE: &str = r#"\\*""#;
/// A double quote of JSON that's inside one to three strings, and as .NET escapes it.
const INNER_QUOTES: [&str; 4] = [r#"\\""#, r#"\\{3}""#, r#"\\{7}""#, r"\\+u0022"];
const JSON_SPACE: &str = r"(?:\s|\\+[nrt])*";
/// A name or a simple value in serialized PHP. A string ends at a `";` that another item follows.
const PHP_ITEM: &str = r#"(?:N;|[idbrR]:[^;]*;|[sE]:[0-9]+:\\*"(?:[^"]|"+[^";]|"+;[^"}][^:;"])*"+;)"#;
const LINE_START: &str = r"(?:^|\n)";
const LINE_END: &str = r" *(?:\r?\n|$)";

/// A path is followed past other objects that are nested this deep.
const MOST_NESTED: usize = 6;

/// A value, and the patterns for it inside and outside quotes.
pub(super) struct Value<'a> {
    text: &'a str,
    quoted: String,
    bare: String,
    /// A LIKE pattern that every spelling contains.
    words: String,
    ignores_case: bool,
}

impl<'a> Value<'a> {
    pub(super) fn exactly(text: &'a str) -> Self {
        let words = if php_constant(text).is_some() { String::new() } else { plain_words(text) };
        Self { text, quoted: spellings(text), bare: spellings(text), words, ignores_case: false }
    }

    /// A number may have more zeros, and a UUID or an address another case. `*` stands for any text.
    pub(super) fn by_type(text: &'a str) -> Self {
        if let Some(number) = after_number_sign(text) {
            let (value, sign) = (Self::by_type(number), spellings("#"));
            return Self {
                quoted: format!("{sign}?{}", value.quoted),
                bare: format!("{sign}?{}", value.bare),
                ..value
            };
        }
        let mut value = Self::exactly(text);
        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
        let is_uuid = text.len() == 36 && text.chars().all(|c| c.is_ascii_hexdigit() || c == '-');
        if is_digits(whole.trim_start_matches('-')) && is_digits(fraction) {
            value.words = plain_words(whole);
            match fraction.trim_end_matches('0') {
                "" => {
                    value.bare = format!(r"{whole}(?:\.0+)?");
                    value.quoted.clone_from(&value.bare);
                }
                // In quotes, 1.10 may be a version.
                digits => value.bare = format!(r"{whole}\.{digits}0*"),
            }
        } else if text.contains('*') {
            let parts: Vec<String> = text.split('*').map(spellings).collect();
            value.quoted = parts.join(r#"[^"\n]*"#);
            value.bare = parts.join(r#"[^]["\n,;{}]*"#);
        }
        value.ignores_case = is_uuid || text.contains(['@', '*']);
        value
    }

    pub(super) fn in_any_case(self) -> Self {
        Self { ignores_case: self.text.contains(char::is_alphabetic), ..self }
    }

    pub(super) fn rough(&self) -> Rough {
        Rough { pattern: format!("%{}%", self.words), ignores_case: self.ignores_case }
    }

    /// For the text of a column.
    pub(super) fn whole(&self) -> String {
        format!("{}^(?:{}|{})$", self.flags(), self.bare, self.quoted)
    }

    fn flags(&self) -> &'static str {
        if self.ignores_case { "(?i)" } else { "" }
    }
}

/// A LIKE pattern that every match fits. It's several times faster than a regular expression.
pub(super) struct Rough {
    pattern: String,
    ignores_case: bool,
}

impl Rough {
    pub(super) fn test(&self, text: &str, values: &mut FilterValues) -> String {
        let like = if self.ignores_case { "ilike" } else { "like" };
        format!("{text} collate \"C\" {like} {}", values.bind(self.pattern.clone()))
    }
}

/// No format escapes ASCII letters and digits.
fn plain_words(text: &str) -> String {
    text.split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty())
        .collect::<Vec<_>>()
        .join("%")
}

/// Two regular expressions for PostgreSQL. A large one is slow, so it's only tried on texts that may have its format.
pub(super) struct FormatPattern {
    pub sign: &'static str,
    pub exact: String,
}

/// Something to find in a payload of any format.
pub(super) struct Sought {
    pub rough: Rough,
    pub formats: Vec<FormatPattern>,
}

impl Sought {
    /// `parents` lead to the field. The first may be at any depth.
    pub(super) fn field(parents: &[&str], field: &str, value: &Value<'_>) -> Self {
        let json = |quote| json_path(parents, quote) + &in_json(field, value, quote);
        let mut formats = vec![
            FormatPattern { sign: "\"", exact: json("\"") },
            FormatPattern {
                sign: r#"[{](?:\s|\\+[nrt])*\\+["u]"#,
                exact: INNER_QUOTES.map(json).join("|"),
            },
            FormatPattern {
                sign: "_aj_globalid",
                exact: json_path(parents, "\"") + &as_global_id(field, value),
            },
            FormatPattern { sign: "\";", exact: php_name(parents, field) + &php_value(value) },
            FormatPattern { sign: "^[^[{]", exact: yaml_name(parents, field) + &yaml_value(value) },
        ];
        if parents.is_empty() {
            formats.push(FormatPattern { sign: "^[^[{]", exact: in_java(field, value) });
        }
        let pattern = format!("%{}%{}%", plain_words(field), value.words);
        Self { rough: Rough { pattern, ..value.rough() }, ..Self::of(value, formats) }
    }

    /// A whole value with any name, or with none.
    pub(super) fn anywhere(value: &Value<'_>) -> Self {
        let Value { quoted, bare, text, .. } = value;
        if text.starts_with('*') && text.ends_with('*') {
            return Self::of(value, vec![FormatPattern { sign: "", exact: quoted.clone() }]);
        }
        let quotes = r#"(?:\\*"|\\+u0022|')+"#;
        let item = format!("{JSON_SPACE}(?:{quotes}{quoted}{quotes}|{bare}){JSON_SPACE}");
        let json = format!(r"(?:^[({{]?|[[,]|{quotes}{JSON_SPACE}:){item}(?:[],}}]|\)?$)");
        let yaml = format!(r"{LINE_START}(?:[ -]*-|[^\n]*:){}", yaml_value(value));
        let formats = vec![
            FormatPattern { sign: "", exact: json },
            FormatPattern { sign: "_aj_globalid", exact: format!(r#"gid:[^"\s]*/{quoted}(?:["?\\\s]|$)"#) },
            FormatPattern { sign: ":[{]", exact: format!("{}{PHP_ITEM}{}", php_pairs(), php_value(value)) },
            FormatPattern {
                sign: "^[^[{]",
                exact: format!("{yaml}|={bare}{LINE_END}|>{bare}</|{}", java_string(text)),
            },
        ];
        Self::of(value, formats)
    }

    /// `order` and `order_id` find `orderId` and `last_order_id`.
    pub(super) fn start_of_name(word: &str) -> Self {
        let value = Value::exactly(word).in_any_case();
        let exact =
            format!(r#"(?:^|[^a-z]){}\w*(?:{QUOTE}|\\+u0022)? ?[:;=\n]"#, value.bare.replace(r"\_", "_?"));
        Self::of(&value, vec![FormatPattern { sign: "", exact }])
    }

    fn of(value: &Value<'_>, mut formats: Vec<FormatPattern>) -> Self {
        for format in &mut formats {
            format.exact.insert_str(0, value.flags());
        }
        Self { rough: value.rough(), formats }
    }
}

/// Any text in which each brace is closed. `other` matches what's between them.
fn balanced(other: &str) -> String {
    (0..MOST_NESTED).fold(format!("(?:{other})*"), |inner, _| format!(r"(?:{other}|\{{{inner}\}})*"))
}

/// From the first parent to a name in the last. A parent may be a list of objects.
fn json_path(parents: &[&str], quote: &str) -> String {
    let others = balanced(if quote == "\"" { r#"[^{}"]|"(?:[^"\\]|\\.)*""# } else { "[^{}]" });
    let list = format!(r"(?:\[(?:[^]{{}}]|\{{{others}\}})*)?");
    let step = |name: &&str| {
        format!(r"{quote}{}{quote}{JSON_SPACE}:{JSON_SPACE}{list}\{{{others}", spellings(name))
    };
    parents.iter().map(step).collect()
}

fn in_json(field: &str, value: &Value<'_>, quote: &str) -> String {
    let Value { quoted, bare, .. } = value;
    let field = spellings(field);
    format!(
        "{quote}{field}{quote}{JSON_SPACE}:{JSON_SPACE}(?:{quote}{quoted}{quote}|{bare}{JSON_SPACE}[],}}])"
    )
}

/// How Active Job stores a record in JSON.
fn as_global_id(field: &str, value: &Value<'_>) -> String {
    format!(r#""{}": ?\{{"_aj_globalid": ?"gid:[^"]*/{}["?]"#, spellings(field), value.quoted)
}

/// Names and values look alike, so pairs are counted from the last brace, or the end of a string that's serialized itself.
fn php_pairs() -> String {
    format!("(?:[{{}}]|[;}}]{QUOTE};)(?:{PHP_ITEM}{PHP_ITEM})*")
}

fn php_name(parents: &[&str], field: &str) -> String {
    // The name of a protected or private property follows a zero byte.
    let hidden = r"\\(?:0|000|u0000)";
    let mut out = format!("(?:{}s:[0-9]+:{QUOTE}|{hidden})", php_pairs());
    for parent in parents {
        out += &format!(
            r"{}{QUOTE};[aO]:[^{{;]*\{{{}(?:{QUOTE}|{hidden})",
            spellings(parent),
            balanced("[^{}]")
        );
    }
    format!("{out}{}{QUOTE};", spellings(field))
}

fn php_value(value: &Value<'_>) -> String {
    let Value { quoted, bare, text, .. } = value;
    let constant = php_constant(text).map(|it| format!("|{it}")).unwrap_or_default();
    // Laravel stores a model as its class and id, and a collection with a list of ids.
    let model = format!(
        r#"O:[0-9]+:{QUOTE}[^"]*ModelIdentifier{QUOTE}:[0-9]+:\{{(?:{PHP_ITEM}{PHP_ITEM})?s:2:{QUOTE}id{QUOTE};"#
    );
    let in_list = format!(r"a:[0-9]+:\{{(?:i:[0-9]+;{PHP_ITEM})*i:[0-9]+;");
    let string_or_enum = format!(r#"(?:s:[0-9]+:{QUOTE}|E:[0-9]+:{QUOTE}[^":]*:){quoted}{QUOTE}"#);
    format!("(?:{model}(?:{in_list})?)?(?:[id]:{bare}|{string_or_enum}{constant});")
}

fn php_constant(value: &str) -> Option<&'static str> {
    match value {
        "true" => Some("b:1"),
        "false" => Some("b:0"),
        "null" => Some("N"),
        _ => None,
    }
}

/// As Ruby writes it. A colon before a name or a value makes it a symbol.
fn yaml_name(parents: &[&str], field: &str) -> String {
    let name = |text: &str| format!(r#":?["']?{}["']?:"#, spellings(text));
    // Active Record has a line for an attribute's name, and one for its value.
    let attribute = format!(r"name: {}\n +value(?:_before_type_cast)?:", spellings(field));
    let mut paths = Vec::new();
    for first in 0..if parents.is_empty() { 0 } else { MOST_NESTED } {
        let mut path = format!("[ -]{{{}}}", first * 2);
        for (depth, parent) in parents.iter().enumerate() {
            let inside = format!(r"\n {{{}}}[ -] ", (first + depth) * 2);
            path += &format!(r"{}[^\n]*(?:{inside}[^\n]*)*{inside}", name(parent));
        }
        paths.push(path);
    }
    format!("{LINE_START}(?:{}) *(?:- +)*(?:{}|{attribute})", paths.join("|"), name(field))
}

fn yaml_value(value: &Value<'_>) -> String {
    // A long value continues on the next line.
    let [bare, quoted] = [&value.bare, &value.quoted].map(|it| it.replace(r"\ ", r"(?: |\n +)"));
    let record = r"\s+_aj_globalid: gid:\S*/";
    format!(r#"(?: +(?:[!&]\S* )?|{record})(?::?{bare}|'{quoted}'|"{quoted}"){LINE_END}"#)
}

/// A line of a properties file, or two strings in a serialized map.
fn in_java(field: &str, value: &Value<'_>) -> String {
    format!(
        "{LINE_START}{}={}{LINE_END}|{}{}",
        spellings(field),
        value.bare,
        java_string(field),
        java_string(value.text)
    )
}

/// A serialized string has a `t` and two bytes of length before it.
fn java_string(text: &str) -> String {
    let length = match text.len() {
        92 => r"\\\\".to_owned(),
        bytes @ 1..128 => format!(r"\u{bytes:04x}"),
        bytes => format!(r"\\{bytes:03o}"),
    };
    format!(r"t\\000{length}{}", spellings(text))
}

/// Matches the text as it is, and as serializers escape it.
fn spellings(text: &str) -> String {
    let mut out = String::new();
    for c in text.chars() {
        match c {
            _ if c.is_ascii_alphanumeric() => out.push(c),
            '\\' => out += r"\\+",
            '\'' => out += r"(?:\\*'|''|\\+u0027)",
            '"' | '/' | ':' | '=' | '#' | '!' | '+' | '<' | '>' | '&' | '`' => {
                out += &format!(r"(?:\\*\{c}|{})", unicode_escape(c));
            }
            _ if c.is_ascii() => out.extend(['\\', c]),
            _ => out += &format!("(?:{c}|{})", unicode_escape(c)),
        }
    }
    out
}

fn unicode_escape(c: char) -> String {
    let mut out = String::new();
    for unit in c.encode_utf16(&mut [0; 2]) {
        out += &format!(r"\\+u(?:{unit:04x}|{unit:04X})");
    }
    out
}
