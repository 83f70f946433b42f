//! Draws how a table is read: a line for each state, with its number of rows and the evidence.

use super::rows::{Rows, key_hints, push_wrapped};
use crate::model::{Counted, JobState, Offer, Question, Reading, ReadingLine, Sample};
use crate::text::{count, fit, pad_left, width};
use crate::tui::paint::{shorten, wrap};
use crate::tui::state::table_view::{Answer, TableView};
use crate::tui::{Role, Ui};

const LABEL: usize = 9;
const COUNT: usize = 7;
/// The marker of the selected line, the label, the count, and the gaps between them.
const MARGIN: usize = 2 + LABEL + COUNT + 2;

pub(super) fn title(view: &TableView) -> String {
    format!("How pgwake reads {}", view.reading.as_ref().map_or(&view.queue, |reading| &reading.table))
}

pub(super) fn rows(ui: Ui<'_>, view: &TableView, cells: usize, room: usize) -> Rows {
    let mut below = vec![Vec::new()];
    view.trouble.iter().for_each(|why| push_wrapped(ui, &mut below, why, Role::Critical, cells));
    if let Some((question, answer)) = view.question().zip(view.answer.as_ref()) {
        let asked = question_rows(ui, question, answer, cells);
        if !view.needs_answer() {
            return asked;
        }
        below.extend(asked);
    }
    let mut entries: Vec<Rows> = Vec::new();
    let mut above = Rows::new();
    match &view.reading {
        None if view.trouble.is_none() => above.push(vec![ui.piece("reading the table …", Role::Dim)]),
        None => {}
        Some(reading) => {
            if reading.lines.is_empty() {
                let name = reading.queue.split(':').next().unwrap_or_default();
                let text =
                    format!("The profile {name} describes it. `pgwake profile list` shows all profiles.");
                push_wrapped(ui, &mut above, &text, Role::Text, cells);
            }
            let lines = reading.lines.iter().enumerate();
            entries.extend(lines.map(|(at, line)| line_rows(ui, line, at == view.at, cells)));
            let offers = view.offers.iter().zip(reading.lines.len()..);
            entries.extend(offers.map(|(offer, at)| offer_rows(ui, offer, at == view.at, cells)));
        }
    }
    if view.answer.is_none() {
        add_notes(ui, view, &mut below, cells);
    }
    let room = room.saturating_sub(above.len() + below.len()).max(1);
    let end: usize = entries.iter().take(view.at + 1).map(Vec::len).sum();
    let shown = entries.into_iter().flatten().skip(end.saturating_sub(room)).take(room);
    above.into_iter().chain(shown).chain(below).collect()
}

fn add_notes(ui: Ui<'_>, view: &TableView, below: &mut Rows, cells: usize) {
    if view.can_save() && ui.app.facts().is_some_and(|facts| !facts.is_guessed) {
        push_wrapped(ui, below, "The saved profile lacks some of these lines.", Role::Warn, cells);
    } else if view.can_save() && view.next.is_some() {
        let text =
            "This is a guess. Check it: pgwake saves it as a profile, and then shows what it would write.";
        push_wrapped(ui, below, text, Role::Warn, cells);
    } else if view.can_save() {
        let text = "This is a guess, for watching only. Check it. A saved profile allows release and retry, \
                    and other commands see it, too.";
        push_wrapped(ui, below, text, Role::Warn, cells);
    }
    if view.saves_next {
        below.push(vec![ui.piece("saving once the table has been read …", Role::Dim)]);
    } else if view.is_waiting {
        below.push(vec![ui.piece("reading the table again …", Role::Dim)]);
    }
    below.push(keys(ui, view));
}

fn keys(ui: Ui<'_>, view: &TableView) -> Vec<crate::tui::paint::Piece> {
    let is_unclear =
        view.reading.as_ref().and_then(|r| r.lines.get(view.at)).is_some_and(|line| line.is_unclear);
    let enter = match (view.question(), view.offer()) {
        (Some(_), _) if is_unclear => Some("say what it is"),
        (Some(_), _) => Some("change"),
        (None, offer) => offer.map(|_| "watch it"),
    };
    let mut keys = Vec::from_iter(enter.map(|word| ("Enter", word)));
    let leads_on = view.next.is_some() && !view.needs_answer();
    let save = if leads_on { "save, then preview" } else { "save as a profile" };
    keys.extend(view.can_save().then_some(("Ctrl-S", save)));
    let goes_back = view.drain().is_some() && !view.needs_answer();
    keys.extend([("j k", "move"), ("Esc", if goes_back { "back to the drain" } else { "close" })]);
    key_hints(ui, &keys)
}

fn line_rows(ui: Ui<'_>, line: &ReadingLine, is_selected: bool, cells: usize) -> Rows {
    let number = line.counts.as_ref().zip(ui.app.sample()).map(|(what, sample)| number(what, sample));
    let jobs = line.assumes_none_in.zip(ui.app.sample()).and_then(|(state, sample)| jobs_in(state, sample));
    let why = if jobs.and_then(Reading::current) > Some(&0) { "" } else { &line.why };
    let entry = Entry { label: &line.label, number: number.unwrap_or_default(), text: &line.text, why };
    entry.rows(ui, is_selected, if line.is_unclear { Role::Warn } else { Role::Text }, cells)
}

fn offer_rows(ui: Ui<'_>, offer: &Offer, is_selected: bool, cells: usize) -> Rows {
    let why =
        offer.doubt.as_ref().map_or("looks like a queue".to_owned(), |doubt| format!("doubtful: {doubt}"));
    Entry { label: "not shown", number: String::new(), text: &offer.table, why: &why }.rows(
        ui,
        is_selected,
        Role::Accent,
        cells,
    )
}

struct Entry<'a> {
    label: &'a str,
    number: String,
    text: &'a str,
    why: &'a str,
}

impl Entry<'_> {
    /// The evidence stands at the right edge, on a row of its own if the text leaves no room.
    fn rows(&self, ui: Ui<'_>, is_selected: bool, role: Role, cells: usize) -> Rows {
        let room = cells.saturating_sub(MARGIN);
        let mut texts = wrap(self.text, room);
        let why = shorten(self.why, room);
        if texts.last().is_none_or(|last| !why.is_empty() && width(last) + 2 + width(&why) > room) {
            texts.push(String::new());
        }
        let last = texts.len() - 1;
        let row = |(at, text): (usize, String)| {
            let (is_first, rest) = (at == 0, room.saturating_sub(width(&text)));
            let label = if is_first { self.label } else { "" };
            vec![
                ui.piece(if is_selected && is_first { "▶ " } else { "  " }, Role::Accent),
                ui.piece(fit(label, LABEL), if is_selected && is_first { Role::Selection } else { role }),
                ui.piece(pad_left(if is_first { &self.number } else { "" }, COUNT) + "  ", role),
                ui.piece(text, role),
                ui.piece(pad_left(if at == last { &why } else { "" }, rest), Role::Dim),
            ]
        };
        texts.into_iter().enumerate().map(row).collect()
    }
}

fn jobs_in(state: JobState, sample: &Sample) -> Option<&Reading<u64>> {
    let counts = &sample.counts;
    match state {
        JobState::Ready => Some(&counts.ready),
        JobState::Scheduled => Some(&counts.scheduled),
        JobState::Running => Some(&counts.running),
        JobState::Failed => Some(&counts.failed),
        _ => counts.optional().find(|(of, _)| *of == state).map(|(_, jobs)| jobs),
    }
}

fn number(what: &Counted, sample: &Sample) -> String {
    let show = |reading: &Reading<u64>| {
        reading.current().map_or("—".to_owned(), |n| format!("{}{}", reading.quality().mark(), count(*n)))
    };
    match what {
        Counted::State(state) => jobs_in(*state, sample).map(show).unwrap_or_default(),
        Counted::Word(word) => {
            let Some(others) = sample.activity.other_states.current() else { return "—".to_owned() };
            let jobs = others.words.iter().find(|other| other.word == *word).map_or(0, |other| other.jobs);
            format!("{}{}", if others.more { "≥" } else { "" }, count(jobs))
        }
    }
}

fn question_rows(ui: Ui<'_>, question: &Question, answer: &Answer, cells: usize) -> Rows {
    let mut rows = Rows::new();
    push_wrapped(ui, &mut rows, &question.text, Role::Text, cells);
    rows.push(Vec::new());
    for (at, choice) in question.choices.iter().enumerate() {
        let is_chosen = at == answer.choice && answer.typed.is_empty();
        let digit = if at < 9 { format!("{} ", at + 1) } else { "  ".to_owned() };
        rows.push(vec![
            ui.piece(if is_chosen { "▶ " } else { "  " }, Role::Accent),
            ui.piece(if question.takes_text { String::new() } else { digit }, Role::Key),
            ui.piece(choice, if is_chosen { Role::Selection } else { Role::Text }),
        ]);
    }
    if question.takes_text {
        let prompt = if question.choices.is_empty() { "  type it: " } else { "  or type it: " };
        rows.push(super::text_field::after(
            ui,
            ui.piece(prompt, Role::Dim),
            &answer.typed,
            answer.cursor,
            cells,
        ));
    }
    let has_answer = answer.choice < question.choices.len() || !answer.typed.is_empty();
    let first = if has_answer {
        ("Enter", "answer")
    } else {
        ("↑ ↓", "choose, because the table doesn't show it")
    };
    rows.extend([Vec::new(), key_hints(ui, &[first, ("Esc", "back")])]);
    rows
}
