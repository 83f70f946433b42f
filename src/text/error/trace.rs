//! Finds the exception in a stack trace, and the innermost one that led to it.

/// Stands for the middle of a long error. It's ASCII, because the server writes it in any encoding.
pub(crate) const GAP: &str = " [...] ";
/// Starts a frame of a Python traceback.
pub(crate) const PYTHON_FRAME: &str = "  File \"";
/// Ends the first traceback of a chain.
pub(crate) const PYTHON_CHAIN: &str = "\n\nTraceback (";
/// Each introduces another exception of a chain: in Java and Rust, Node.js, .NET, PHP, and Elixir.
pub(crate) const INNER_MARKS: [&str; 5] =
    ["\nCaused by:", "[cause]: ", " ---> ", "\n\nNext ", " ** (EXIT) "];

/// What pgwake puts in front of the error of a job that a person gave up.
const GIVEN_UP: &str = "given up by ";
/// Lines that a message may take.
const LINES: usize = 4;
/// Longest line that is looked at, in bytes. A longer one loses its middle.
const LONGEST: usize = 2_000;

#[derive(Debug, Default)]
pub(super) struct Headline {
    pub outer: String,
    /// The other end of a chain of exceptions.
    pub inner: Option<String>,
}

pub(super) fn headline(error: &str) -> Headline {
    let error = error.trim();
    if error.starts_with(GIVEN_UP) {
        return Headline { outer: message(error), inner: None };
    }
    python(error).unwrap_or_else(|| {
        let outer = message(error);
        let inner = innermost(error).or_else(|| exception_after_output(error));
        Headline { outer: without_place(&outer), inner: inner.as_deref().map(without_place) }
    })
}

/// Python prints an exception after its frames, and the first exception of a chain first.
fn python(error: &str) -> Option<Headline> {
    let (_, last_frame) = error.rsplit_once(PYTHON_FRAME)?;
    let Some(outer) = after_frame(last_frame) else {
        // The library has cut the traceback, so only the place can tell it from others.
        let place = last_frame.lines().next().unwrap_or_default();
        let place = format!("a traceback that ends in {}", bounded(&place.replace('"', "")));
        let first = message(error);
        let outer = if first.contains("Traceback (") { place } else { first };
        return Some(Headline { outer, inner: None });
    };
    let first = error.split_once(PYTHON_CHAIN).and_then(|(first, _)| first.rsplit_once(PYTHON_FRAME));
    Some(Headline { outer, inner: first.and_then(|(_, frame)| after_frame(frame)) })
}

/// The exception below a Python frame. In an exception group, each line starts with a bar.
fn after_frame(frame: &str) -> Option<String> {
    let lines = frame.lines().skip(1).map(|line| line.trim_start().strip_prefix("| ").unwrap_or(line));
    let mut lines = lines.skip_while(|line| line.is_empty() || line.starts_with(' ')).peekable();
    let joins_two = ["During handling of", "The above exception"];
    lines.peek().filter(|line| !joins_two.iter().any(|start| line.starts_with(start)))?;
    Some(join_message(lines))
}

fn innermost(error: &str) -> Option<String> {
    let (_, rest) = INNER_MARKS.iter().find_map(|mark| error.rsplit_once(mark))?;
    // Rust's anyhow lists the chain below the mark, the innermost error last.
    let listed = rest.strip_prefix('\n').and_then(|list| list.lines().take_while(|l| !l.is_empty()).last());
    Some(match listed {
        Some(line) => bounded(line.trim_start_matches(|c: char| c.is_ascii_digit() || " :".contains(c))),
        None => message(rest),
    })
}

/// Finds an exception below a first line that isn't one, as in the output of a program that crashed.
fn exception_after_output(error: &str) -> Option<String> {
    let mut lines = error.lines().take_while(|line| !is_frame(line)).enumerate();
    let (at, _) = lines.find(|(_, line)| is_exception(line)).filter(|(at, _)| *at > 0)?;
    Some(join_message(error.lines().skip(at)))
}

fn is_exception(line: &str) -> bool {
    let class = line.split([':', ' ']).next().unwrap_or_default();
    class.ends_with("Error")
        || class.ends_with("Exception")
        || ["panic: ", "fatal error: ", "** ("].iter().any(|start| line.starts_with(start))
}

fn is_frame(line: &str) -> bool {
    let starts =
        ["at ", "from ", "File \"", "#0 ", "Stack trace:", "goroutine ", "Caused by:", "Traceback ("];
    starts.iter().any(|start| line.trim_start().starts_with(start))
}

/// The first line of a text, and the next ones if it only announces them.
fn message(text: &str) -> String {
    let is_one_line = !text.trim().contains('\n');
    // After a gap comes the end of the error, which needn't be the end of this line.
    let text = if is_one_line { text } else { text.split(GAP).next().unwrap_or(text) };
    join_message(text.lines())
}

fn join_message<'a>(lines: impl Iterator<Item = &'a str>) -> String {
    let mut lines = lines.map(str::trim).filter(|line| !line.is_empty());
    let mut message = bounded(lines.next().unwrap_or_default());
    // Pydantic names the field and its problem on the next two lines.
    let is_list = message.contains(" validation error");
    for (at, line) in lines.take(LINES - 1).take_while(|line| !is_frame(line)).enumerate() {
        if !(message.ends_with([':', '{', '[', '(']) || is_list && at < 2) {
            break;
        }
        message = format!("{message} {}", bounded(line));
    }
    message
}

fn bounded(line: &str) -> String {
    if line.len() <= LONGEST {
        return line.to_owned();
    }
    let (start, end) =
        (line.floor_char_boundary(LONGEST / 2), line.ceil_char_boundary(line.len() - LONGEST / 2));
    format!("{}{GAP}{}", &line[..start], &line[end..])
}

/// Drops where an exception was raised: Java's thread, Ruby's file and method, PHP's file and line.
fn without_place(line: &str) -> String {
    let thread = line.strip_prefix("Exception in thread \"").and_then(|rest| rest.split_once("\" "));
    let line = thread.map_or(line, |(_, rest)| rest);
    let ruby = line.split_once(":in ").filter(|(file, _)| file.contains(".rb:") && !file.contains(' '));
    let line = ruby.and_then(|(_, rest)| rest.split_once("': ")).map_or(line, |(_, rest)| rest);
    let php = line.rsplit_once(" in ").filter(|(_, file)| file.contains(".php:") && !file.contains(' '));
    php.map_or(line, |(rest, _)| rest).to_owned()
}
