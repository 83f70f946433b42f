//! Decides whether a word with digits names a kind of error, such as an HTTP status, or is a value, such as an id.

/// Words after which any short number is a code.
const NAMES_A_CODE: &[&str] =
    &["status", "errno", "sqlstate", "state", "http", "https", "smtp", "exit", "signal", "winerror", "rc"];
/// Words that make `code` an error code, rather than a postal code or a coupon.
const KINDS_OF_CODE: &[&str] =
    &["error", "exit", "status", "sql", "vendor", "result", "response", "with", ""];
/// Words after which a number is a code if HTTP or SMTP has it.
const ANNOUNCES_STATUS: &[&str] = &[
    "",
    "returned",
    "got",
    "received",
    "responded",
    "response",
    "with",
    "answered",
    "replied",
    "failed",
    "was",
];
/// The first words of the phrases that follow a status.
const PHRASES: &[&str] = &[
    "bad ",
    "unauthorized",
    "payment required",
    "forbidden",
    "method not",
    "request time",
    "conflict",
    "unprocessable",
    "too many",
    "internal server",
    "service unavailable",
    "gateway time",
    "client error",
    "server error",
    "error",
    "response",
    "status",
];
/// Parts of a message that show that it's about a request.
const OF_A_REQUEST: &[&str] = &[
    "http", "smtp", "request", "response", "api", "upstream", "server", "webhook", "get /", "post /",
    "put /",
];
/// Names of standards and products.
const TERMS: &[&str] = &[
    "s3", "ec2", "utf8", "utf-8", "x509", "base64", "sha256", "md5", "oauth2", "ipv4", "ipv6", "http2",
    "int32", "int64",
];
/// Units of time and size, and what follows a time of day.
const UNITS: &[&str] = &[
    "ns",
    "ms",
    "s",
    "sec",
    "second",
    "millisecond",
    "milli",
    "min",
    "minute",
    "h",
    "hour",
    "day",
    "byte",
    "kb",
    "mb",
    "gb",
    "kib",
    "mib",
    "gib",
    "am",
    "pm",
    "utc",
    "gmt",
];

pub(super) fn is_unit(word: &str) -> bool {
    let word = word.to_lowercase();
    UNITS.contains(&word.as_str()) || word.strip_suffix('s').is_some_and(|one| UNITS.contains(&one))
}

/// The last two words of a text in lower case, the last one first. A version, as in `HTTP/1.1`, isn't a word.
pub(super) fn last_words(text: &str) -> [String; 2] {
    let mut words = text.rsplit(|c: char| !c.is_alphanumeric()).filter(|word| word.len() > 1);
    [(); 2].map(|()| words.next().unwrap_or_default().to_lowercase())
}

/// `before` and `after` are the rest of the line.
pub(super) fn is_code(before: &str, word: &str, after: &str) -> bool {
    if is_known_name(word) {
        return true;
    }
    let next = after.trim_start().split(|c: char| !c.is_alphanumeric()).next().unwrap_or_default();
    let is_number = word.bytes().all(|b| b.is_ascii_digit());
    let is_fraction = after.strip_prefix(['.', ':']).is_some_and(|rest| rest.starts_with(char::is_numeric));
    let is_sqlstate = word.len() == 5 && !word.contains(char::is_lowercase);
    if word.len() > 5 || !(is_number || is_sqlstate) || is_unit(next) || is_fraction {
        return false;
    }
    let [last, second] = last_words(before);
    let between = &before[before.trim_end_matches(|c: char| !c.is_alphanumeric()).len()..];
    let is_direct = !between.contains([',', ';', '.', '/', '#']);
    let is_named = NAMES_A_CODE.contains(&last.as_str())
        || last.ends_with("status")
        || last.ends_with("code") && (word.len() <= 3 || last != "code" || between != " ")
        || last == "code" && KINDS_OF_CODE.contains(&second.as_str())
        || last == "error" && !between.contains(':')
        || last == "with" && second == "exited"
        || last == "exited";
    is_named && is_direct || is_status(word) && is_used_as_status(before, &last, between, after)
}

fn is_status(word: &str) -> bool {
    let number = word.parse::<u16>().ok().filter(|_| word.len() == 3);
    matches!(number, Some(301..=308 | 400..=431 | 450..=455 | 499..=511 | 520..=535 | 550..=556))
}

fn is_used_as_status(before: &str, last: &str, between: &str, after: &str) -> bool {
    let phrase = after.trim_start_matches([' ', ':', '(', '-']);
    let lower = phrase.to_lowercase();
    // `user 404 not found` has an id.
    if phrase.starts_with("Not Found") || PHRASES.iter().any(|start| lower.starts_with(start)) {
        return true;
    }
    let counts_things = phrase.split(' ').next().is_some_and(|word| word.len() > 3 && word.ends_with('s'));
    let is_class = last.ends_with("error") || last.ends_with("exception") || last.starts_with("smtp");
    let follows_path =
        between == " " && before.trim_end().rsplit(' ').next().is_some_and(|w| w.contains('/'));
    let is_set_off = between.ends_with(['(', '[']) || between.ends_with(": ") || between.ends_with("> ");
    let names_a_thing =
        last.ends_with("id") || ["found", "keyerror", "user", "customer", "order"].contains(&last);
    let before = before.to_lowercase();
    let is_of_request =
        (is_set_off || follows_path) && OF_A_REQUEST.iter().any(|part| before.contains(part));
    is_of_request && !names_a_thing
        || (ANNOUNCES_STATUS.contains(&last) || is_class && !names_a_thing) && !counts_things
}

/// Codes that are recognized by their form: `ORA-00942`, `E11000`, `40P01`, `0x80004005`, `HTTP_503`, `ERR_HTTP2_X`.
fn is_known_name(word: &str) -> bool {
    let digits = |text: &str, n: usize| text.len() == n && text.bytes().all(|b| b.is_ascii_digit());
    let after = |prefix: &str, n: usize| word.strip_prefix(prefix).is_some_and(|rest| digits(rest, n));
    let lower = word.to_lowercase();
    let status = ["http", "status", "error", "smtp"].iter().find_map(|name| lower.strip_prefix(name));
    TERMS.contains(&lower.as_str())
        || after("ORA-", 5)
        || after("E11", 3)
        || after("P1", 3)
        || after("P2", 3)
        || word.split_once('P').is_some_and(|(class, rest)| digits(class, 2) && digits(rest, 2))
        || word.len() == 10 && word.starts_with("0x800")
        || status.is_some_and(|rest| is_status(rest.trim_start_matches(['-', '_'])))
        || word.starts_with("ERR_")
}

/// Whether a dotted name is that of an exception, such as `psycopg2.errors.UniqueViolation` or `Aws::S3::Errors::X`.
pub(super) fn is_class(name: &str) -> bool {
    let lower = name.to_lowercase();
    let has_id = name.split(|c: char| !c.is_ascii_digit()).any(|digits| digits.len() > 3);
    let last = name.rsplit(['.', ':']).next().unwrap_or(name);
    (lower.contains("error") || lower.contains("exception"))
        && last.starts_with(char::is_uppercase)
        && last.contains(char::is_lowercase)
        && !name.contains('-')
        && !has_id
}

/// Whether this is an enhanced status of SMTP, as in `550 5.1.1`.
pub(super) fn is_mail_status(before: &str, word: &str) -> bool {
    let parts: Vec<&str> = word.split('.').collect();
    matches!(parts[..], ["4" | "5", subject, detail] if subject.len() == 1 && detail.len() <= 3)
        && last_words(before).first().is_some_and(|last| is_status(last))
}
