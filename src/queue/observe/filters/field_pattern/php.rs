//! Patterns for serialized PHP. Laravel and Symfony put it into a string, so its quotes may be escaped.
//!
//! ```text
//! orderId=42    O:8:"SendMail":1:{s:7:"orderId";i:42;}
//! order.id=42   a:1:{s:5:"order";a:1:{s:2:"id";s:2:"42";}}
//! user=42       s:4:"user";O:45:"Illuminate\Contracts\Database\ModelIdentifier":5:{s:5:"class";s:4:"User";s:2:"id";i:42;
//! ```

use super::syntax::{QUOTE, balanced, spellings};
use super::value::Value;

/// A name or a simple value, such as `i:42;` or `s:2:"id";`. A string ends at a `";` that another item follows.
const ITEM: &str = r#"(?:N;|[idbrR]:[^;]*;|[sE]:[0-9]+:\\*"(?:[^"]|"+[^";]|"+;[^"}][^:;"])*"+;)"#;
/// The name of a protected or private property follows a zero byte.
const HIDDEN: &str = r"\\(?:0|000|u0000)";

pub(super) const SIGN_OF_NAME: &str = "\";";
pub(super) const SIGN_OF_OBJECT: &str = ":[{]";

pub(super) fn field(parents: &[&str], name: &str, value: &Value<'_>) -> String {
    let mut pattern = format!("(?:{}s:[0-9]+:{QUOTE}|{HIDDEN})", earlier_pairs());
    let other_fields = balanced("[^{}]");
    for parent in parents {
        let parent = spellings(parent);
        pattern += &format!(r"{parent}{QUOTE};[aO]:[^{{;]*\{{{other_fields}(?:{QUOTE}|{HIDDEN})");
    }
    format!("{pattern}{}{QUOTE};{}", spellings(name), item(value))
}

pub(super) fn any_value(value: &Value<'_>) -> String {
    format!("{}{ITEM}{}", earlier_pairs(), item(value))
}

/// Names and values look alike, so pairs are counted from the last brace, or the end of a string that's serialized itself.
fn earlier_pairs() -> String {
    format!("(?:[{{}}]|[;}}]{QUOTE};)(?:{ITEM}{ITEM})*")
}

fn item(value: &Value<'_>) -> String {
    let Value { quoted, bare, text, .. } = value;
    let or_constant = match *text {
        "true" => "|b:1",
        "false" => "|b:0",
        "null" => "|N",
        _ => "",
    };
    // Laravel stores a model as its class and id, and a collection with a list of ids.
    let model = format!(
        r#"O:[0-9]+:{QUOTE}[^"]*ModelIdentifier{QUOTE}:[0-9]+:\{{(?:{ITEM}{ITEM})?s:2:{QUOTE}id{QUOTE};"#
    );
    let in_list = format!(r"a:[0-9]+:\{{(?:i:[0-9]+;{ITEM})*i:[0-9]+;");
    let string_or_enum = format!(r#"(?:s:[0-9]+:{QUOTE}|E:[0-9]+:{QUOTE}[^":]*:){quoted}{QUOTE}"#);
    format!("(?:{model}(?:{in_list})?)?(?:[id]:{bare}|{string_or_enum}{or_constant});")
}
