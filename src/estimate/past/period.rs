//! How long can it be from one turn to the next, for a schedule in words?
//!
//! The words are those of fugit, which Solid Queue uses. Each may narrow the schedule, so the longest time that any implies holds.
//!
//! Example: `every 5 minutes` has 5 minutes, and `every 5 minutes on monday` a week.

const MINUTE: i64 = 60;
const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;
const MONTH: i64 = 31 * DAY;
const YEAR: i64 = 366 * DAY;
const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

/// In seconds. `None` if it's no schedule in words.
pub(super) fn longest_gap_s(schedule: &str) -> Option<i64> {
    let words = split(schedule);
    if !matches!(words.first()?.as_str(), "every" | "at" | "on" | "from") {
        return None;
    }
    let is_late_day =
        |word: &String| word.starts_with("thirt") || matches!(word.as_str(), "29" | "30" | "31" | "ninth");
    let monthly = if words.iter().any(is_late_day) { 2 * MONTH } else { MONTH };
    let mut longest = 0;
    let mut words = words.iter().map(String::as_str).peekable();
    while let Some(word) = words.next() {
        let gap = match word {
            "every" => {
                let count = words.next_if(|next| is_number(next)).map_or(Ok(1), str::parse::<u16>).ok()?;
                let unit = words.next_if(|next| unit_s(next).is_some()).and_then(unit_s);
                // Anything else is a day or a date, and is read next.
                unit.unwrap_or(0) * i64::from(count)
            }
            "at" | "on" | "and" | "or" | "from" | "starting" => 0,
            "weekday" => 3 * DAY,
            "the" if words.next_if(|next| matches!(*next, "hour" | "minute")).is_some() => DAY,
            "the" | "st" | "nd" | "rd" | "th" => monthly,
            _ if WEEKDAYS.iter().any(|day| word == *day || word == &day[..3]) => 7 * DAY,
            // `at minute 12` comes once an hour.
            _ if unit_s(word).is_some() && words.peek().is_some_and(|next| is_number(next)) => {
                while words.next_if(|next| is_number(next) || matches!(*next, "and" | "or")).is_some() {}
                match unit_s(word)? {
                    1 => MINUTE,
                    MINUTE => HOUR,
                    HOUR => DAY,
                    DAY => monthly,
                    _ => YEAR,
                }
            }
            _ if is_number(word) || matches!(word, "noon" | "midnight") => DAY,
            // After a period, it's a time of day or a zone.
            _ if longest > 0 => DAY,
            _ => 0,
        };
        longest = longest.max(gap);
    }
    (longest > 0).then_some(longest)
}

fn unit_s(word: &str) -> Option<i64> {
    Some(match word {
        "s" | "sec" | "secs" | "second" | "seconds" => 1,
        "m" | "min" | "mins" | "minute" | "minutes" => MINUTE,
        "h" | "hour" | "hours" => HOUR,
        "d" | "day" | "days" => DAY,
        "week" => 7 * DAY,
        "M" | "month" | "months" => MONTH,
        "year" => YEAR,
        _ => return None,
    })
}

fn is_number(word: &str) -> bool {
    word.starts_with(|first: char| first.is_ascii_digit())
}

/// Numbers and words. Only `M` keeps its case, because `m` is a minute.
fn split(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    for piece in text.split(|it: char| !it.is_ascii_alphanumeric()) {
        let letters = piece.trim_start_matches(|it: char| it.is_ascii_digit());
        words.push(piece[..piece.len() - letters.len()].to_owned());
        words.push(if letters == "M" { letters.to_owned() } else { letters.to_ascii_lowercase() });
    }
    words.retain(|word| !word.is_empty());
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_turn_comes_later_than_the_words_imply() {
        for (words, gap_s) in [
            ("every 5 minutes", 5 * MINUTE),
            ("every 30s", 30),
            ("every minute at second 5", MINUTE),
            ("every hour at minute 12", HOUR),
            ("every 6 hours at minute 15 and 45", 6 * HOUR),
            ("every 5 minutes starting at minute 50", HOUR),
            ("every 5 minutes from 9am to 5pm", DAY),
            ("at 5am every day", DAY),
            ("every day at 04:30", DAY),
            ("every weekday at noon", 3 * DAY),
            ("every 5 minutes on monday", 7 * DAY),
            ("every Sun at 3am", 7 * DAY),
            ("every first of the month at 2am", MONTH),
            ("every month on day 31", 2 * MONTH),
            ("every 3M", 3 * MONTH),
            ("every year", YEAR),
        ] {
            assert_eq!(longest_gap_s(words), Some(gap_s), "{words}");
        }
        for words in ["", "every", "every fortnight", "0 3 * * *", "every 99999999999999999999 days"] {
            assert_eq!(longest_gap_s(words), None, "{words}");
        }
    }
}
