//! Formats ages, counts and rates for people. Small rates and shares never look like zero.

/// `0.4s`, `12.0s`, `4m12s`, `2h13m`, `3d04h`. Negative ages, caused by clock skew, become `0.0s`.
pub fn age(seconds: f64) -> String {
    let s = if seconds.is_finite() { seconds.max(0.0) } else { return "∞".to_owned() };
    if s < 99.95 {
        format!("{s:.1}s")
    } else if s < 3600.0 {
        format!("{}m{:02}s", (s / 60.0) as u64, s as u64 % 60)
    } else if s < 86_400.0 {
        format!("{}h{:02}m", (s / 3600.0) as u64, (s as u64 % 3600) / 60)
    } else {
        format!("{}d{:02}h", (s / 86_400.0) as u64, (s as u64 % 86_400) / 3600)
    }
}

/// `4.2ms`, `120ms`, `1.2s`, or `—`.
pub fn millis(ms: Option<f64>) -> String {
    match ms {
        None => "—".to_owned(),
        Some(ms) if ms < 99.95 => format!("{ms:.1}ms"),
        Some(ms) if ms < 1_000.0 => format!("{ms:.0}ms"),
        Some(ms) => age(ms / 1e3),
    }
}

/// `2s ago`, `4m ago`, `3h ago`, `2d ago`.
pub fn ago(seconds: f64) -> String {
    if seconds.is_finite() { largest_unit(seconds.max(0.0) as u64) + " ago" } else { "never".to_owned() }
}

fn largest_unit(seconds: u64) -> String {
    match seconds {
        0..=59 => format!("{seconds}s"),
        60..=3_599 => format!("{}m", seconds / 60),
        3_600..=172_799 => format!("{}h", seconds / 3600),
        _ => format!("{}d", seconds / 86_400),
    }
}

/// `within 2m`, or `just now`. An upper bound rounds up, unless it's within a twentieth of the time below.
pub(crate) fn at_most_ago(seconds: f64) -> String {
    let unit_s = match seconds {
        ..1.0 => return "just now".to_owned(),
        ..60.0 => 1.0,
        ..3_600.0 => 60.0,
        ..172_800.0 => 3_600.0,
        _ => 86_400.0,
    };
    format!(
        "within {}",
        largest_unit(((seconds / 1.05 / unit_s).ceil().max((seconds / unit_s).floor()) * unit_s) as u64)
    )
}

/// `2 of 5`, `2`, or `—` if attempts aren't counted. `0 of 5 +3` means that 3 more leases expired without a result.
pub fn attempts(n: Option<i64>, most: Option<i64>, expiries: Option<i64>) -> String {
    let Some(n) = n else { return "—".to_owned() };
    let most = most.map_or_else(String::new, |most| format!(" of {most}"));
    let expired = expiries.filter(|n| *n > 0).map_or_else(String::new, |n| format!(" +{n}"));
    format!("{n}{most}{expired}")
}

/// `1 job`, `1,204 jobs`.
pub fn counted(n: u64, noun: &str) -> String {
    format!("{} {noun}{}", count(n), if n == 1 { "" } else { "s" })
}

/// `job 7 of type mail`, or `job 7` in a table without types.
pub(crate) fn job_name(id: &str, job_type: &str) -> String {
    if job_type.is_empty() { format!("job {id}") } else { format!("job {id} of type {job_type}") }
}

/// `worker w1`, but not `worker worker 3`.
pub(crate) fn worker_name(name: &str) -> String {
    if name.starts_with("worker") || name.starts_with("pgwake's ") {
        name.to_owned()
    } else {
        format!("worker {name}")
    }
}

/// `1,204`, `1.2M` from a million, `12G` from ten billion.
pub fn count(n: u64) -> String {
    if n >= 10_000_000_000 {
        return format!("{:.0}G", n as f64 / 1e9);
    }
    if n >= 1_000_000 {
        return format!("{:.1}M", n as f64 / 1e6);
    }
    let digits = n.to_string();
    let mut out = String::with_capacity(digits.len() + digits.len() / 3);
    for (i, c) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            out.push(',');
        }
        out.push(c);
    }
    out
}

/// A count without digits that an estimate can't have: `1,204`, `360k`, `1.2M`.
pub(crate) fn rough_count(n: u64) -> String {
    match n {
        ..10_000 => count(n),
        10_000..999_500 => format!("{}k", (n + 500) / 1_000),
        _ => count(n.max(1_000_000)),
    }
}

/// `0/s`, `0.3/s`, `412/s`, `12.3k/s`.
pub fn rate(per_second: f64) -> String {
    let r = per_second.max(0.0);
    if r == 0.0 {
        "0/s".to_owned()
    } else if r < 0.05 {
        "<0.1/s".to_owned()
    } else if r < 9.95 {
        format!("{r:.1}/s")
    } else if r < 9_999.5 {
        format!("{}/s", count(r.round() as u64))
    } else {
        format!("{:.1}k/s", r / 1e3)
    }
}

/// Formats a share of 0 to 1: `98.2%`, `0.95%`, `0.0012%`. Only zero is `0%`.
pub fn percent(share: f64) -> String {
    let p = share * 100.0;
    if p == 0.0 {
        "0%".to_owned()
    } else if p >= 9.995 {
        format!("{p:.1}%")
    } else if p >= 0.1 {
        format!("{p:.2}%")
    } else if p >= 0.0001 {
        format!("{p:.4}%")
    } else {
        "<0.0001%".to_owned()
    }
}

/// `12 B`, `3.4 kB`, `1.2 MB`, `1.2 GB`.
pub fn bytes_count(n: u64) -> String {
    match n {
        0..=999 => format!("{n} B"),
        1_000..=999_999 => format!("{:.1} kB", n as f64 / 1e3),
        1_000_000..=999_999_999 => format!("{:.1} MB", n as f64 / 1e6),
        _ => format!("{:.1} GB", n as f64 / 1e9),
    }
}

/// With a capital letter and a full stop.
pub(crate) fn sentence(text: &str) -> String {
    let mut letters = text.chars();
    let first: String = letters.next().into_iter().flat_map(char::to_uppercase).collect();
    format!("{first}{}.", letters.as_str())
}
