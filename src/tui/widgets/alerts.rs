//! The list of alerts, and the runbook of one alert.

use chrono::{DateTime, Utc};

use super::reading::whole_seconds;
use super::rows::{Rows, key_hints, push_wrapped, scroll};
use crate::diagnosis::{FINDINGS, Facts, Finding, Judged, Phase, State, Verdict};
use crate::text::{ago, fit, hang, width};
use crate::tui::paint::{Piece, level_symbol};
use crate::tui::{Role, Ui};

/// Lists all alerts with their state and figure. `at` is the index of the selected alert.
pub(super) fn list(ui: Ui<'_>, at: usize, cells: usize, room: usize) -> Rows {
    let Some(queue) = ui.app.queue() else {
        return vec![vec![ui.piece("no data yet", Role::Dim)]];
    };
    let room = room.saturating_sub(2).max(1);
    let top = (at + 1).saturating_sub(room);
    let facts = ui.app.finding_facts(ui.now);
    let all = queue.alerts.all().enumerate().skip(top).take(room);
    let mut rows: Rows =
        all.map(|(i, (alert, state))| line(ui, alert, state, facts, i == at, cells)).collect();
    rows.push(Vec::new());
    rows.push(key_hints(ui, &[("Enter", "runbook"), ("j k", "choose"), ("Esc", "back")]));
    rows
}

fn line(
    ui: Ui<'_>,
    alert: &Finding,
    state: State,
    facts: Option<Facts<'_>>,
    chosen: bool,
    cells: usize,
) -> Vec<Piece> {
    let judged = facts.map(|f| alert.judge(f));
    let since = |at: DateTime<Utc>| {
        facts.map_or_else(String::new, |f| ago((f.sample.taken_at - at).as_seconds_f64() + f.age_s))
    };
    let unknown = match &judged {
        None => Some("not read yet".to_owned()),
        Some(judged) => judged.verdict.why_unjudged().map(str::to_owned),
    };
    let (mark, role, word) = match state.phase {
        Phase::Firing { since: at } => (level_symbol(alert.level), Role::for_level(alert.level), since(at)),
        Phase::Pending { .. } => {
            let (seen, of) = (state.seen_s, facts.map_or(0.0, |f| alert.fires_after_s(f)));
            ("○", Role::Warn, format!("{} of {}", whole_seconds(seen), whole_seconds(of)))
        }
        Phase::Ok if unknown.is_some() => ("?", Role::Unknown, String::new()),
        Phase::Ok => ("✔", Role::Ok, String::new()),
    };
    let state = match (state.phase, &unknown) {
        (Phase::Ok, Some(_)) => "unknown",
        (phase, _) => phase.word(),
    };
    let loud = role != Role::Ok && role != Role::Unknown;
    // in a narrow terminal the figure, or why there is none, matters more than the time
    let narrow = cells < 66 || (word.is_empty() && unknown.is_some());
    let figure = unknown
        .map(|why| format!("— {why}"))
        .unwrap_or_else(|| judged.map(|j| j.figure).unwrap_or_default());
    let title = match (chosen, loud) {
        (true, _) => Role::Selection,
        (false, true) => role,
        (false, false) => Role::Text,
    };
    let since = if narrow { String::new() } else { format!("{} ", fit(&word, 15)) };
    let longest = FINDINGS.iter().map(|finding| width(finding.title)).max().unwrap_or(0);
    let name = (cells / 3).clamp(25, longest.max(25));
    let left = cells.saturating_sub(4 + name + 10 + width(&since));
    vec![
        ui.piece(if chosen { "▶ " } else { "  " }, Role::Accent),
        ui.piece(format!("{mark} "), role),
        ui.piece(fit(alert.title, name), title),
        ui.piece(format!(" {} ", fit(state, 8)), role),
        ui.piece(since, Role::Dim),
        ui.piece(fit(&figure, left), if loud { Role::Text } else { Role::Dim }),
    ]
}

/// The alert's current evidence, and its runbook.
pub(super) fn runbook(ui: Ui<'_>, alert: &Finding, top: usize, cells: usize, room: usize) -> Rows {
    let judged = ui.app.finding_facts(ui.now).map(|facts| alert.judge(facts));
    let mut rows = vec![state_row(ui, alert, judged.as_ref())];
    if let Some(judged) = judged.filter(|judged| judged.verdict == Verdict::Bad) {
        push_wrapped(ui, &mut rows, &judged.detail, Role::Text, cells);
    }
    // the frame shows the title
    for paragraph in paragraphs(&alert.markdown(ui.app.keys())).iter().skip(1) {
        if let Some(title) = paragraph.strip_prefix("## ") {
            rows.push(Vec::new());
            push_wrapped(ui, &mut rows, title, Role::Title, cells);
            continue;
        }
        let (mark, text) = match paragraph.split_once(". ") {
            Some((n, text)) if n.parse::<u8>().is_ok() => (format!("{n}. "), text),
            _ => (String::new(), paragraph.as_str()),
        };
        push_markdown(ui, &mut rows, &mark, text, cells);
    }
    let keys = key_hints(ui, &[("j k", "scroll"), ("keys in the steps", "work here"), ("Esc", "back")]);
    scroll(ui, rows, top, room, keys)
}

/// Headings, paragraphs and steps of a runbook, each in one line.
fn paragraphs(markdown: &str) -> Vec<String> {
    let mut out: Vec<String> = Vec::new();
    let mut ended = true;
    for line in markdown.lines().map(str::trim) {
        let is_step = line.split_once(". ").is_some_and(|(n, _)| n.parse::<u8>().is_ok());
        match out.last_mut() {
            Some(last) if !ended && !is_step && !line.is_empty() => *last += &format!(" {line}"),
            _ if !line.is_empty() => out.push(line.to_owned()),
            _ => {}
        }
        ended = line.is_empty() || line.starts_with('#');
    }
    out
}

fn state_row(ui: Ui<'_>, alert: &Finding, judged: Option<&Judged>) -> Vec<Piece> {
    let known = ui.app.queue().and_then(|q| q.alerts.all().find(|(known, _)| *known == alert));
    let phase = known.map_or(Phase::Ok, |(_, state)| state.phase);
    let (text, role) = match (phase, judged.map(|j| (&j.verdict, &j.figure))) {
        (_, None) => ("not read yet".to_owned(), Role::Unknown),
        (phase, Some((Verdict::Unknown(why) | Verdict::NotApplicable(why), _))) => {
            let word = if phase == Phase::Ok { "unknown" } else { phase.word() };
            (format!("{word}, can't be checked: {why}"), Role::Unknown)
        }
        (phase, Some((_, figure))) => {
            let role = if phase == Phase::Ok { Role::Ok } else { Role::for_level(alert.level) };
            (format!("{}: {figure}", phase.word()), role)
        }
    };
    let queue = ui.app.queue().map(|q| format!("{} · ", q.name)).unwrap_or_default();
    vec![ui.piece(format!("{queue}{} · ", alert.name), Role::Dim), ui.piece(text, role)]
}

/// Adds wrapped text after `mark`. Code between backticks is styled like key names.
fn push_markdown(ui: Ui<'_>, rows: &mut Rows, mark: &str, text: &str, cells: usize) {
    let mut is_code = false;
    for line in hang(mark, text, cells).lines() {
        let mut row = Vec::new();
        for (i, part) in line.split('`').enumerate() {
            is_code ^= i > 0;
            row.push(ui.piece(part, if is_code { Role::Key } else { Role::Text }));
        }
        rows.push(row);
    }
}
