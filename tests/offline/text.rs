//! Escaping, truncating and wrapping of text from a database, and formatting of numbers, ages and readings.

use std::time::Duration;

use chrono::{DateTime, Utc};
use pgwake::model::{Quality, Reading, Trouble};
use pgwake::text::{
    age, clean, clean_block, count, fit, fit_middle, keep_text, parse_keep, parse_time, percent, rate,
    time_text, without_literals, wrap,
};

#[test]
fn an_escape_sequence_becomes_visible_and_harmless() {
    assert_eq!(clean("\u{1b}[31mred\u{7}"), "␛[31mred␇");
    assert_eq!(clean("a\u{9b}31m"), "a<U+009B>31m");
}

#[test]
fn bidi_and_zero_width_become_visible_marks() {
    assert_eq!(clean("safe\u{202e}gnp.exe"), "safe<U+202E>gnp.exe");
    assert_eq!(clean("a\u{200b}b"), "a<U+200B>b");
}

#[test]
fn whitespace_of_every_kind_folds_to_one_space() {
    assert_eq!(clean("  select\r\n\t1\u{a0} ;\n"), "select 1 ;");
}

#[test]
fn blocks_keep_their_lines_and_lines_have_a_limit() {
    assert_eq!(clean_block("a\r\nb\tc"), "a␍\nb c");
    assert_eq!(clean(&"x".repeat(10_000)).chars().count(), 513);
}

#[test]
fn a_joiner_stays_between_emoji_only() {
    assert_eq!(clean("担当者 👩\u{200d}🔧 e\u{301}"), "担当者 👩\u{200d}🔧 e\u{301}");
    assert_eq!(clean("ad\u{200d}min"), "ad<U+200D>min");
    assert_eq!(clean("👩\u{200d}"), "👩<U+200D>");
    assert_eq!(
        clean("❤\u{fe0f}\u{200d}🔥 ☎\u{fe0f} 1\u{fe0f}\u{20e3}"),
        "❤\u{fe0f}\u{200d}🔥 ☎\u{fe0f} 1\u{fe0f}\u{20e3}"
    );
    assert_eq!(clean("a\u{fe0f}b"), "a<U+FE0F>b");
}

#[test]
fn wide_characters_are_never_split() {
    assert_eq!(fit("担当者", 5), "担当…");
    assert_eq!(fit("担当者", 4), "担… ");
    assert_eq!(fit("担当者", 6), "担当者");
}

#[test]
fn shortened_names_keep_their_distinct_endings() {
    let a = fit_middle("mail-worker-eu-central-1-pod-aaaa", 16);
    let b = fit_middle("mail-worker-eu-central-1-pod-bbbb", 16);
    assert_ne!(a, b);
    assert!(a.ends_with("aaaa"));
}

#[test]
fn text_wraps_at_spaces_and_splits_only_overlong_words() {
    assert_eq!(wrap("one two three", 7), ["one two", "three"]);
    assert_eq!(wrap("abcdefgh ij", 4), ["abcd", "efgh", "ij"]);
    assert_eq!(wrap("担当者です", 4), ["担当", "者で", "す"]);
    assert_eq!(wrap("", 4), Vec::<String>::new());
    assert_eq!(wrap("a\n  b c", 9), ["a", "  b c"]);
}

#[test]
fn ages_change_their_unit_at_the_right_moment() {
    let cases = [
        (-3.0, "0.0s"),
        (0.44, "0.4s"),
        (12.0, "12.0s"),
        (252.0, "4m12s"),
        (7_980.0, "2h13m"),
        (273_600.0, "3d04h"),
        (f64::INFINITY, "∞"),
    ];
    for (seconds, want) in cases {
        assert_eq!(age(seconds), want);
    }
}

#[test]
fn counts_have_thousands_separators() {
    assert_eq!(count(0), "0");
    assert_eq!(count(999), "999");
    assert_eq!(count(1_204), "1,204");
    assert_eq!(count(123_456), "123,456");
    assert_eq!(count(1_234_567), "1.2M");
}

#[test]
fn a_small_share_is_never_shown_as_zero() {
    assert_eq!(percent(0.0), "0%");
    assert_eq!(percent(0.0095), "0.95%");
    assert_eq!(percent(0.000012), "0.0012%");
    assert_eq!(percent(0.000_000_1), "<0.0001%");
    assert_eq!(percent(0.982), "98.2%");
}

#[test]
fn rates_keep_a_digit_while_they_are_small() {
    assert_eq!(rate(0.0), "0/s");
    assert_eq!(rate(0.3), "0.3/s");
    assert_eq!(rate(412.2), "412/s");
    assert_eq!(rate(12_345.0), "12.3k/s");
}

fn at(second: i64) -> DateTime<Utc> {
    DateTime::from_timestamp(second, 0).unwrap()
}

#[test]
fn a_failed_reading_keeps_the_last_value_and_its_time() {
    let last = Reading::at_least(7u64, at(1));
    let kept = Reading::unknown(Trouble::TimedOut).or_last(&last);
    assert_eq!(kept.value(), Some(&7));
    assert_eq!(kept.current(), None);
    assert_eq!(kept.at(), Some(at(1)));
    assert_eq!(kept.quality(), Quality::AtLeast);
    assert_eq!(kept.trouble(), Some(&Trouble::TimedOut));
}

#[test]
fn without_an_earlier_value_a_failed_reading_stays_unknown() {
    let kept = Reading::<u64>::unknown(Trouble::NoPrivilege).or_last(&Reading::default());
    assert_eq!((kept.value(), kept.trouble()), (None, Some(&Trouble::NoPrivilege)));
    let fresh = Reading::exact(3u64, at(9)).or_last(&Reading::exact(1, at(1)));
    assert_eq!(fresh.current(), Some(&3));
}

#[test]
fn known_and_unknown_values_survive_a_recording() {
    for reading in [
        Reading::exact(None, at(1)),
        Reading::exact(Some(0.4), at(1)),
        Reading::unknown(Trouble::NoPrivilege),
        Reading::unknown(Trouble::TimedOut).or_last(&Reading::exact(None, at(1))),
    ] {
        let text = serde_json::to_string::<Reading<Option<f64>>>(&reading).unwrap();
        assert_eq!(serde_json::from_str::<Reading<Option<f64>>>(&text).unwrap(), reading, "{text}");
    }
}

#[test]
fn times_need_a_sane_number_and_unit() {
    assert_eq!(parse_time("500ms"), Ok(Duration::from_millis(500)));
    assert_eq!(parse_time("2m"), Ok(Duration::from_secs(120)));
    assert_eq!(parse_time("30"), Ok(Duration::from_secs(30)));
    assert_eq!(parse_time("7d"), Ok(Duration::from_secs(604_800)));
    for bad in ["8d", "", "x", "5 moons", "1h30", "1M", "1 2", "0s", "-1s", "1e9h", "NaN", "1..2s"] {
        assert!(parse_time(bad).is_err(), "{bad}");
    }
}

#[test]
fn a_parsed_time_is_formatted_back_to_the_same_text() {
    for text in ["500ms", "1s", "90s", "2m", "60s", "1h", "36h", "24h", "7d"] {
        assert_eq!(time_text(parse_time(text).unwrap()), text);
    }
}

#[test]
fn jobs_can_be_kept_for_a_time_or_forever_or_not_at_all() {
    for (text, keep) in [
        ("forever", None),
        ("0", Some(Duration::ZERO)),
        ("1s", Some(Duration::from_secs(1))),
        ("7d", Some(Duration::from_secs(604_800))),
        ("3650d", Some(Duration::from_secs(315_360_000))),
    ] {
        assert_eq!(parse_keep(text), Ok(keep));
        assert_eq!(keep_text(keep), text);
    }
    for bad in ["off", "never", "", "-1", "7", "0s", "500ms", "3651d", "inf", "NaN"] {
        assert!(parse_keep(bad).is_err(), "{bad}");
    }
}

#[test]
fn literals_and_comments_are_hidden_and_names_are_not() {
    for (sql, shown) in [
        ("insert into t values (1, 'a secret', $1)", "insert into t values (1, '…', $1)"),
        ("/* don't */ select 'secret' -- don't\n, x", "  select '…'  \n, x"),
        ("a /* b /* c */ d */ - /*/ e */ f", "a   -   f"),
        (r"select E'it\'s', x, 'c:\', 'it''s a \' secret', x", "select E'…', x, '…'"),
        ("select $1$$a$$, a$b$c from \"o'clock\"", "select $1'…', a$b$c from \"o'clock\""),
        ("alter role x password 'y'; do $$ begin", "alter role x password '…'; do '…'"),
        ("select \"a, 'secret", "select \"a, "),
        ("select x, 'secret", "select x, '…'"),
    ] {
        assert_eq!(without_literals(sql), shown);
        assert_eq!(without_literals(shown), shown, "twice");
    }
}

#[test]
fn times_are_read_as_people_and_pgwake_write_them() {
    let cases = [
        ("1h30m", 5400),
        ("1h 30m", 5400),
        ("5 min", 300),
        ("2 days", 172_800),
        ("1w", 604_800),
        ("1H", 3600),
    ];
    for (text, seconds) in cases {
        assert_eq!(parse_time(text), Ok(Duration::from_secs(seconds)), "{text}");
    }
    for seconds in [12, 100, 7980, 273_600] {
        assert_eq!(parse_time(&age(seconds as f64)), Ok(Duration::from_secs(seconds)));
    }
}
