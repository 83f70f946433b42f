//! Patterns that find a field and its value in the text of a payload: JSON, serialized PHP, YAML, and Java's maps.

/// A double quote, however often it was escaped.
const QUOTE: &str = r#"\\*""#;
/// A double quote of JSON that's inside one to three strings, and as .NET escapes it.
const INNER_QUOTES: [&str; 4] = [r#"\\""#, r#"\\{3}""#, r#"\\{7}""#, r"\\+u0022"];
const JSON_SPACE: &str = r"(?:\s|\\+[nrt])*";
/// A name or a simple value in serialized PHP. A string ends at a `";` that another item follows.
const PHP_ITEM: &str = r#"(?:N;|[idbrR]:[^;]*;|[sE]:[0-9]+:\\*"(?:[^"]|"+[^";]|"+;[^"}][^:;"])*"+;)"#;
const LINE_START: &str = r"(?:^|\n)";
const LINE_END: &str = r" *(?:\r?\n|$)";

/// A LIKE pattern that every match fits. It's several times faster than a regular expression.
pub(super) fn rough_pattern(field: &str, value: &str) -> String {
    let value = if php_constant(value).is_some() { "" } else { value };
    format!("%{}%{}%", longest_word(field), longest_word(value))
}

/// No format escapes ASCII letters and digits.
fn longest_word(text: &str) -> &str {
    text.split(|c: char| !c.is_ascii_alphanumeric()).max_by_key(|word| word.len()).unwrap_or_default()
}

/// Two regular expressions for PostgreSQL. A large one is slow, so it's only tried on texts that may have its format.
pub(super) struct FormatPattern {
    pub sign: &'static str,
    pub exact: String,
}

pub(super) fn format_patterns(field: &str, value: &str) -> [FormatPattern; 6] {
    let in_string = INNER_QUOTES.map(|quote| in_json(field, value, quote)).join("|");
    [
        FormatPattern { sign: "\"", exact: in_json(field, value, "\"") },
        FormatPattern { sign: r#"[{](?:\s|\\+[nrt])*\\+["u]"#, exact: in_string },
        FormatPattern { sign: "_aj_globalid", exact: as_global_id(field, value) },
        FormatPattern { sign: "\";", exact: in_php(field, value) },
        FormatPattern { sign: "^[^[{]", exact: in_yaml(field, value) },
        FormatPattern { sign: "^[^[{]", exact: in_java(field, value) },
    ]
}

fn in_json(field: &str, value: &str, quote: &str) -> String {
    let (field, value, space) = (spellings(field), spellings(value), JSON_SPACE);
    format!("{quote}{field}{quote}{space}:{space}(?:{quote}{value}{quote}|{value}{space}[],}}])")
}

/// How Active Job stores a record in JSON.
fn as_global_id(field: &str, value: &str) -> String {
    let (field, value) = (spellings(field), spellings(value));
    format!(r#""{field}": ?\{{"_aj_globalid": ?"gid:[^"]*/{value}["?]"#)
}

fn in_php(field: &str, value: &str) -> String {
    let constant = php_constant(value).map(|it| format!("|{it}")).unwrap_or_default();
    let (field, value) = (spellings(field), spellings(value));
    // Names and values look alike, so pairs are counted from the last brace, or the end of a string that's serialized itself.
    let public = format!("(?:[{{}}]|[;}}]{QUOTE};)(?:{PHP_ITEM}{PHP_ITEM})*s:[0-9]+:{QUOTE}");
    // The name of a protected or private property follows a zero byte.
    let hidden = r"\\(?:0|000|u0000)";
    // Laravel stores a model as its class and id, and a collection with a list of ids.
    let model = format!(
        r#"O:[0-9]+:{QUOTE}[^"]*ModelIdentifier{QUOTE}:[0-9]+:\{{(?:{PHP_ITEM}{PHP_ITEM})?s:2:{QUOTE}id{QUOTE};"#
    );
    let in_list = format!(r"a:[0-9]+:\{{(?:i:[0-9]+;{PHP_ITEM})*i:[0-9]+;");
    let string_or_enum = format!(r#"(?:s:[0-9]+:{QUOTE}|E:[0-9]+:{QUOTE}[^":]*:){value}{QUOTE}"#);
    format!(
        "(?:{public}|{hidden}){field}{QUOTE};(?:{model}(?:{in_list})?)?(?:[id]:{value}|{string_or_enum}{constant});"
    )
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
fn in_yaml(field: &str, value: &str) -> String {
    let field = spellings(field);
    // A long value continues on the next line.
    let value = value.split(' ').map(spellings).collect::<Vec<_>>().join(r"(?: |\n +)");
    let name = format!(r#":?["']?{field}["']?:"#);
    let record = r"\s+_aj_globalid: gid:\S*/";
    // Active Record has a line for an attribute's name, and one for its value.
    let attribute = format!(r"name: {field}\n +value(?:_before_type_cast)?:");
    format!(
        r#"{LINE_START} *(?:- +)*(?:{name}|{attribute})(?: +(?:[!&]\S* )?|{record})(?::?{value}|'{value}'|"{value}"){LINE_END}"#
    )
}

/// A line of a properties file, or two strings in a serialized map. Each of those has a `t` and two bytes of length before it.
fn in_java(field: &str, value: &str) -> String {
    let string = |text: &str| {
        let length = match text.len() {
            92 => r"\\\\".to_owned(),
            bytes @ 1..128 => format!(r"\u{bytes:04x}"),
            bytes => format!(r"\\{bytes:03o}"),
        };
        format!(r"t\\000{length}{}", spellings(text))
    };
    format!(
        "{LINE_START}{}={}{LINE_END}|{}{}",
        spellings(field),
        spellings(value),
        string(field),
        string(value)
    )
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
