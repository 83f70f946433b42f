//! The list of alerts, and the runbook of one alert.

use chrono::{DateTime, Utc};

use super::reading::whole_seconds;
use super::rows::{Rows, key_hints, push_wrapped, scroll};
use crate::diagnosis::{FINDINGS, Facts, Finding, Judged, Level, Phase, State, Verdict, is_server_wide};
use crate::text::{ago, counted, fit, hang, width, wrap};
use crate::tui::hints::usable;
use crate::tui::paint::{Piece, level_symbol};
use crate::tui::state::{AlertList, FOLD, QueueState};
use crate::tui::{Role, Ui};

/// Rows for the evidence of the selected alert. They are always there, so that the frame doesn't jump.
const EVIDENCE_ROWS: usize = 3;
/// The place of an alert's mark among the pieces of its line.
const MARK: usize = 1;

/// Lists the alerts with their state and figure. `at` is the index of the selected alert.
pub(super) fn list(ui: Ui<'_>, at: usize, cells: usize, room: usize) -> Rows {
    let Some(queue) = ui.app.queue() else {
        return vec![vec![ui.piece("no data yet", Role::Dim)]];
    };
    let list = AlertList::new(ui.app, ui.now);
    let mut rows = Rows::new();
    if list.problems.is_empty() {
        rows.push(vec![ui.piece("No alert of this queue is firing.", Role::Text)]);
    }
    let mut below = vec![Vec::new()];
    if !list.problems.is_empty() {
        below.extend(evidence(ui, list.judged.get(at), cells));
    }
    below.extend(other_queues(ui, &queue.name, cells));
    let enter = if at == FOLD { "show them" } else { "runbook" };
    below.push(key_hints(ui, &[("Enter", enter), ("j k", "choose"), ("Esc", "back")]));
    let room = room.saturating_sub(rows.len() + below.len()).max(1);
    let order = list.rows(at);
    let top = order.iter().position(|row| *row == at).map_or(0, |row| (row + 1).saturating_sub(room));
    let (alerts, facts): (Vec<_>, _) = (queue.alerts.all().collect(), ui.app.finding_facts(ui.now));
    rows.extend(order.into_iter().skip(top).take(room).map(|i| match alerts.get(i) {
        Some((alert, state)) => {
            let mut row = line(ui, alert, *state, facts.zip(list.judged.get(i)), i == at, cells);
            if list.consequences.contains(&i) {
                row[MARK] = ui.piece("└ ", Role::Dim);
            }
            row
        }
        None => fold_line(ui, &list, at == FOLD),
    }));
    rows.extend(below);
    rows
}

fn evidence(ui: Ui<'_>, judged: Option<&Judged>, cells: usize) -> Rows {
    let text = judged.map_or("", |judged| match &judged.verdict {
        Verdict::Bad => &judged.detail,
        other => other.why_unjudged().unwrap_or_default(),
    });
    let mut lines = wrap(text, cells);
    if lines.len() > EVIDENCE_ROWS {
        let last = lines.split_off(EVIDENCE_ROWS - 1).join(" ");
        lines.push(last);
    }
    lines.resize(EVIDENCE_ROWS, String::new());
    lines.iter().map(|line| vec![ui.piece(fit(line, cells), Role::Text)]).collect()
}

/// The status line counts the alerts of all queues, so this row says where the others are.
fn other_queues(ui: Ui<'_>, shown: &str, cells: usize) -> Option<Vec<Piece>> {
    let others = ui.app.world().queues.iter().filter(|queue| queue.name != shown);
    let fires = |queue: &&QueueState| {
        ui.app.alarms_of(queue, ui.now).iter().any(|alarm| !is_server_wide(alarm.cause))
    };
    let names: Vec<&str> = others.filter(fires).map(|queue| queue.name.as_str()).collect();
    let own = ui.app.queue().map_or(0, |queue| ui.app.alarms_of(queue, ui.now).len());
    let text = match ui.app.count_alarms(ui.now).map_or(0, |(all, _)| all - own) {
        0 => format!("Other queues have these problems, too: {}", names.join(", ")),
        more => format!("Other queues have {}: {}", counted(more as u64, "more problem"), names.join(", ")),
    };
    (!names.is_empty()).then(|| vec![ui.piece(fit(&text, cells), Role::Warn)])
}

/// `30 others: 24 fine · 2 unknown · 4 don't apply`.
fn fold_line(ui: Ui<'_>, list: &AlertList, chosen: bool) -> Vec<Piece> {
    let (mut fine, mut unknown, mut foreign) = (0, 0, 0);
    for at in &list.others {
        match list.judged.get(*at).map(|judged| &judged.verdict) {
            None | Some(Verdict::Unknown(_) | Verdict::Skipped(_)) => unknown += 1,
            Some(Verdict::NotApplicable(_)) => foreign += 1,
            Some(_) => fine += 1,
        }
    }
    let checks = counted(list.others.len() as u64, "check");
    let mut row = vec![
        ui.piece(if chosen { "▶ + " } else { "  + " }, Role::Accent),
        ui.piece(checks, if chosen { Role::Selection } else { Role::Text }),
    ];
    let kinds =
        [(fine, "fine", Role::Ok), (unknown, "unknown", Role::Unknown), (foreign, "skipped", Role::Dim)];
    let kinds = kinds.into_iter().filter(|(n, ..)| *n > 0);
    row.extend(kinds.map(|(n, word, role)| ui.piece(format!(" · {n} {word}"), role)));
    row
}

fn line(
    ui: Ui<'_>,
    alert: &Finding,
    state: State,
    known: Option<(Facts<'_>, &Judged)>,
    chosen: bool,
    cells: usize,
) -> Vec<Piece> {
    let (facts, judged) = known.unzip();
    let is_skipped = judged.is_some_and(|judged| matches!(judged.verdict, Verdict::NotApplicable(_)));
    let since = |at: DateTime<Utc>| {
        facts.map_or_else(String::new, |f| ago((f.sample.taken_at - at).as_seconds_f64() + f.age_s))
    };
    let unknown = match &judged {
        None => Some("not read yet".to_owned()),
        Some(judged) => judged.verdict.why_unjudged().map(str::to_owned),
    };
    let (mark, role, word) = match state.phase {
        Phase::Firing { since: at } => (level_symbol(alert.level), Role::for_level(alert.level), since(at)),
        Phase::Pending { .. } if judged.is_some_and(Judged::is_pending) => {
            ("○", Role::Warn, judged.map(Judged::about_warning).unwrap_or_default())
        }
        // The alert waits for a harm.
        Phase::Pending { .. } if judged.is_some_and(|judged| alert.level_for(judged) < alert.level) => {
            (level_symbol(Level::Warn), Role::Warn, "only a warning".to_owned())
        }
        Phase::Pending { .. } => {
            let (seen, of) = (state.seen_s, facts.map_or(0.0, |f| alert.fires_after_s(f)));
            ("○", Role::Warn, format!("fires in {}", whole_seconds((of - seen).ceil())))
        }
        Phase::Ok if is_skipped => ("·", Role::Dim, String::new()),
        Phase::Ok if unknown.is_some() => ("?", Role::Unknown, String::new()),
        Phase::Ok => ("✔", Role::Ok, String::new()),
    };
    let state = match (state.phase, &unknown) {
        (Phase::Ok, _) if is_skipped => "skipped",
        (Phase::Ok, Some(_)) => "unknown",
        // The time says so.
        (Phase::Pending { .. }, _) if cells >= 66 => "",
        (phase, _) => phase.word(),
    };
    let loud = !matches!(role, Role::Ok | Role::Unknown | Role::Dim);
    // in a narrow terminal the figure, or why there is none, matters more than the time
    let narrow = cells < 66 || (word.is_empty() && unknown.is_some());
    let figure = unknown
        .map(|why| format!("— {why}"))
        .unwrap_or_else(|| judged.map(|j| j.figure.clone()).unwrap_or_default());
    let title = match (chosen, loud) {
        (true, _) => Role::Selection,
        (false, true) => role,
        (false, false) => Role::Text,
    };
    let since = if narrow { String::new() } else { format!("{} ", fit(&word, 15)) };
    let longest = FINDINGS.iter().map(|finding| width(finding.title)).max().unwrap_or(0);
    let name = (cells * 2 / 5).clamp(25, longest.max(25));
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

pub(super) fn runbook(ui: Ui<'_>, alert: &Finding, top: usize, cells: usize, room: usize) -> Rows {
    let keys = key_hints(ui, &[("j k", "scroll"), ("keys in the steps", "work here"), ("Esc", "back")]);
    scroll(ui, runbook_rows(ui, alert, cells), top, room, keys)
}

/// The alert's current evidence, and its runbook.
pub(in crate::tui) fn runbook_rows(ui: Ui<'_>, alert: &Finding, cells: usize) -> Rows {
    let known = ui.app.assessment(ui.now).zip(ui.app.finding_facts(ui.now));
    let judged = known.map(|(assessment, facts)| assessment.verdicts.with_age(alert, facts));
    let mut rows = vec![state_row(ui, alert, judged.as_ref())];
    if let Some(judged) = judged.filter(|judged| judged.verdict == Verdict::Bad) {
        push_wrapped(ui, &mut rows, &judged.detail, Role::Text, cells);
    }
    let remedies = ui.app.problem_of(alert).map_or(alert.remedies, |row| &row.summary.remedies);
    // the frame shows the title
    for paragraph in paragraphs(&alert.markdown_with(ui.app.keys(), &usable(ui, remedies))).iter().skip(1) {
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
    rows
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
        (phase, Some((Verdict::Unknown(why) | Verdict::NotApplicable(why) | Verdict::Skipped(why), _))) => {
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
