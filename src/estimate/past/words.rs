//! Which cron expression means the same as a schedule in words?
//!
//! Only words with a time of day have one. They are those of fugit, which Solid Queue uses. Any other word leaves the
//! schedule to `period`.
//!
//! Example: `every weekday at 5:30pm` is `30 17 * * 1-5`.

const DAYS: [&str; 7] = ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"];

#[derive(Clone, Copy)]
struct TimeOfDay {
    hour: u8,
    minute: u8,
}

pub(super) fn as_cron(schedule: &str) -> Option<String> {
    let text = schedule.to_ascii_lowercase().replace(',', " ").replace(" am", "am").replace(" pm", "pm");
    let text = without_twelve(&text);
    let mut days = Vec::new();
    let mut times = Vec::new();
    let mut is_after_at = false;
    for word in text.split_whitespace() {
        if let Some(day) = DAYS.iter().position(|day| word == *day || word == &day[..3]) {
            days.push(day.to_string());
            continue;
        }
        match word {
            "at" => is_after_at = true,
            "every" | "on" => is_after_at = false,
            "day" | "and" | "or" => {}
            "weekday" => days.push("1-5".to_owned()),
            _ if is_after_at => times.push(time_of_day(word)?),
            _ => return None,
        }
    }
    let minute = times.first()?.minute;
    if times.iter().any(|time| time.minute != minute) {
        return None;
    }
    let hours: Vec<String> = times.iter().map(|time| time.hour.to_string()).collect();
    let days = if days.is_empty() { "*".to_owned() } else { days.join(",") };
    Some(format!("{minute} {} * * {days}", hours.join(",")))
}

/// `12 midnight` and `12:00 noon` are one time each.
fn without_twelve(text: &str) -> String {
    let mut words: Vec<&str> = Vec::new();
    for word in text.split_whitespace() {
        if matches!(word, "noon" | "midday" | "midnight") {
            words.pop_if(|before| matches!(*before, "12" | "12:00"));
        }
        words.push(word);
    }
    words.join(" ")
}

/// `noon`, `5pm` or `04:30`.
fn time_of_day(word: &str) -> Option<TimeOfDay> {
    let word = match word {
        "noon" | "midday" => "12:00",
        "midnight" => "0:00",
        other => other,
    };
    let digits = word.strip_suffix("am").or(word.strip_suffix("pm")).unwrap_or(word);
    let (hour, minute) = digits.split_once(':').unwrap_or((digits, "0"));
    let (mut hour, minute): (u8, u8) = (hour.parse().ok()?, minute.parse().ok()?);
    if digits != word {
        // Versions of fugit disagree on `12am`.
        if !(1..=12).contains(&hour) || hour == 12 && word.ends_with("am") {
            return None;
        }
        hour = if word.ends_with("pm") { hour % 12 + 12 } else { hour };
    }
    (hour < 24 && minute < 60).then_some(TimeOfDay { hour, minute })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_words_with_a_time_of_day_have_an_expression() {
        for (words, cron) in [
            ("every day at 2:00", "0 2 * * *"),
            ("at 5am every day", "0 5 * * *"),
            ("every weekday at 5:30 pm", "30 17 * * 1-5"),
            ("every Sun and wednesday at noon", "0 12 * * 0,3"),
            ("every day at 12 midnight", "0 0 * * *"),
            ("every day at 12:00 noon", "0 12 * * *"),
            ("every day at 6:15 and 18:15", "15 6,18 * * *"),
        ] {
            assert_eq!(as_cron(words).as_deref(), Some(cron), "{words}");
        }
        for words in [
            "every day",
            "every 2 days at 3am",
            "every hour at minute 12",
            "every day at 6:15 and 18:45",
            "every day at 25:00",
            "every day at 3am Berlin",
            "0 3 * * *",
        ] {
            assert_eq!(as_cron(words), None, "{words}");
        }
    }
}
