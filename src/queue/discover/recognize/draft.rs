//! A table and how pgwake reads it. A person can correct that, and save it as a profile.

use std::collections::BTreeMap;

use super::channel::Statements;
use super::clocks::clocks_of;
use super::fencing::choose_fencing;
use super::guess::{self, Reading};
use super::job_type::find_type;
use super::memory::Memory;
use super::sample::{Group, Sample, ServerTime};
use super::score::{self, CLOSE, SURE};
use super::states::known_words;
use super::text_times::find_forms;
use super::topic::Proposal;
use super::topic::Why;
use super::{assumptions, clocks, life, names, records, waiting};
use crate::model::{JobState, ReadingLine};
use crate::postgres::{Error, Session};
use crate::queue::discover::writes::fit;
use crate::queue::profile::{Clock, Clocks, Column, Doubt, Layout, Profile, Role, Shape};
use crate::text::{clean, sql_name};

#[derive(Clone, Debug)]
pub(crate) struct Draft {
    pub(super) shape: Shape,
    pub(super) reading: Reading,
    pub(super) time: ServerTime,
    /// The channels on which sessions listen.
    pub(super) listened: Vec<String>,
    /// The channels in use that may be this table's, if nothing shows which is.
    pub(crate) possible_channels: Vec<String>,
    pub(super) groups: Vec<Group>,
    pub(super) proposals: Vec<Proposal>,
    /// The column that a person wants to correct.
    pub(super) asked_column: Option<String>,
    /// The evidence for the keys that [`Draft::fit_writes`] has added.
    why_key: BTreeMap<String, String>,
    points: i32,
    doubt: Option<&'static str>,
}

impl Draft {
    /// Reads a sample, and guesses the rest. `shape` must have its details.
    pub(super) async fn guess(
        session: &Session,
        mut shape: Shape,
        statements: &Statements,
        memory: Memory,
    ) -> Result<Self, Error> {
        let mut stored = Layout { is_guessed: true, forms: memory.forms.clone(), ..Layout::default() };
        find_forms(session, &shape, &mut stored).await?;
        shape.read_as(&stored);
        let by_names = names::assign(&shape, true);
        let earlier = memory.job_type.clone().filter(|name| shape.column(name).is_some());
        if let Some(name) = find_type(session, &shape, &by_names).await?.or(earlier) {
            stored.add(Role::JobType, &name);
        }
        let mut sample = Sample::read(session, &shape, &by_names).await?;
        sample.memory = memory;
        let mut reading = guess::read(&shape, &sample, &stored);
        if life::do_attempts_start_at_one(&shape, &sample, &reading.layout) {
            stored.attempts_from = Some(1);
            reading.layout.attempts_from = Some(1);
            shape.read_as(&reading.layout);
            sample = Sample {
                memory: sample.memory,
                ..Sample::read(session, &shape, &names::assign(&shape, true)).await?
            };
            reading = guess::read(&shape, &sample, &stored);
        }
        let score = score::weigh(
            &shape,
            &reading.layout,
            &sample.names_of(&reading.words),
            statements.claim_from(&shape.table),
        );
        let (points, doubt) = (score.points, score.doubt);
        let listened = statements.listened_to().into_iter().collect();
        let mut draft = Self {
            shape,
            reading,
            time: sample.time,
            listened,
            possible_channels: Vec::new(),
            groups: sample.groups,
            proposals: Vec::new(),
            asked_column: None,
            why_key: BTreeMap::new(),
            points,
            doubt,
        };
        draft.reading.layout.every_row_waits = draft.deletes_done_rows();
        draft.reading.layout.empty_marker = draft.empty_marker();
        Ok(draft)
    }

    /// The draft of a profile that names columns.
    pub(super) async fn of_layout(
        session: &Session,
        mut shape: Shape,
        layout: &Layout,
    ) -> Result<Self, Error> {
        let mut layout = layout.clone();
        name_state_column(&mut layout, &shape);
        find_forms(session, &shape, &mut layout).await?;
        shape.read_as(&layout);
        let sample = Sample::read(session, &shape, &layout).await?;
        let status = layout.column(Role::Status).and_then(|name| shape.column(name));
        let words = status.map(|status| known_words(&shape, status, &sample)).unwrap_or_default();
        let trusts_defaults = !layout.is_guessed || sample.is_read && sample.groups.is_empty();
        let mut reading = Reading { layout, words, ..Reading::default() };
        for (name, settled) in clocks::settle(&shape, &reading.layout, &sample, trusts_defaults) {
            let is_number = shape.column(&name).is_some_and(|column| column.kind.is_number());
            if !reading.layout.times.contains_key(&name) && (is_number || reading.layout.zone.is_none()) {
                reading.why_clock.insert(name.clone(), Why::Evidence(settled.why));
                reading.layout.times.insert(name, settled.value);
            }
        }
        reading.list_usual_words();
        assumptions::confirm(&shape, &sample, &mut reading.layout);
        let listened = Statements::read(session).await?.listened_to().into_iter().collect();
        Ok(Self {
            shape,
            reading,
            time: sample.time,
            listened,
            possible_channels: Vec::new(),
            groups: sample.groups,
            proposals: Vec::new(),
            asked_column: None,
            why_key: BTreeMap::new(),
            points: SURE,
            doubt: None,
        })
    }

    /// Keeps pgwake from opening the table by itself, if it has the finished jobs of one of the `others`.
    pub(super) fn rule_out_archive(&mut self, others: &[Shape]) {
        if others
            .iter()
            .any(|queue| records::is_archive_of(&self.shape, self.layout(), &self.groups, queue))
        {
            self.points = self.points.min(CLOSE);
            self.doubt = Some("it looks like the archive of another table");
        }
    }

    /// Settles whether the table may raise alerts when pgwake opens it by itself. `best` are the most points of any table.
    pub(super) fn weigh_doubt(&mut self, best: i32) {
        /// A table with fewer points than this only just counts as a queue.
        const CERTAIN: i32 = SURE + 2;
        const CLEAR_LEAD: i32 = 3;
        let layout = &mut self.reading.layout;
        if layout.every_row_waits {
            layout.doubt = (!self.shape.has_deletes).then_some(Doubt::MayKeepRows);
        } else if self.points < CERTAIN && best >= self.points + CLEAR_LEAD {
            layout.doubt = Some(Doubt::Outranked);
        }
    }

    /// Why the queue raises no alert until a person has saved or named it.
    pub(crate) fn is_doubtful(&self) -> Option<&'static str> {
        self.layout().doubt.map(Doubt::reason)
    }

    pub(in crate::queue) fn layout(&self) -> &Layout {
        &self.reading.layout
    }

    /// Schema and table, quoted.
    pub(crate) fn relation(&self) -> String {
        self.shape.relation()
    }

    /// Schema and table as a person would type them.
    pub(crate) fn table(&self) -> String {
        clean(&format!("{}.{}", sql_name(&self.shape.schema), sql_name(&self.shape.table)))
    }

    pub(crate) fn name(&self) -> &str {
        self.layout().name.as_deref().unwrap_or(&self.shape.table)
    }

    /// The profile, filled in for this table. `None` if it describes another, which may have the same name in another
    /// database.
    pub(crate) fn fit(&self, profile: &Profile) -> Option<Profile> {
        let Shape { schema, table, .. } = &self.shape;
        let has_name = profile.table == *table && (profile.schema.is_empty() || profile.schema == *schema);
        if !has_name || profile.column_names().iter().any(|name| self.shape.column(name).is_none()) {
            return None;
        }
        if profile.is_written_in_sql() { profile.for_table(schema, table) } else { Some(profile.clone()) }
    }

    pub(crate) fn rename(&mut self, name: String) {
        self.reading.layout.name = Some(name);
    }

    /// Takes over the evidence that an earlier draft of the table had.
    pub(crate) fn keep_reasons(&mut self, earlier: &Self) {
        self.reading.why_word.extend(earlier.reading.why_word.clone());
        self.reading.why_clock.extend(earlier.reading.why_clock.clone());
        self.reading.why_column.extend(earlier.reading.why_column.clone());
        if self.reading.why_channel == Why::Unsaid && self.layout().channel == earlier.layout().channel {
            self.reading.why_channel = earlier.reading.why_channel;
        }
        self.drop_refuted_reasons();
        self.asked_column.clone_from(&earlier.asked_column);
        if self.layout().is_guessed {
            self.proposals.clone_from(&earlier.proposals);
        }
    }

    /// Reads the rows again, because they may show by now what was only assumed.
    pub(crate) async fn confirm_assumptions(&mut self, session: &Session) -> Result<(), Error> {
        let sample = Sample::read(session, &self.shape, self.layout()).await?;
        assumptions::confirm(&self.shape, &sample, &mut self.reading.layout);
        self.groups.extend(sample.groups);
        self.drop_refuted_reasons();
        Ok(())
    }

    /// A reason can't say that no row has a word, once one has.
    fn drop_refuted_reasons(&mut self) {
        let groups = &self.groups;
        self.reading.why_word.retain(|word, why| {
            !why.rests_on_no_rows() || groups.iter().all(|group| group.word.as_ref() != Some(word))
        });
    }

    pub(super) fn name_possible_channels(&self) -> Option<String> {
        (!self.possible_channels.is_empty()).then(|| clean(&self.possible_channels.join(" or ")))
    }

    /// Names the queue after its table, and adds to that until no other queue or profile has the name.
    pub(crate) fn choose_name(&mut self, is_taken: &dyn Fn(&str) -> bool) {
        let long = clean(&format!("{}.{}", self.shape.schema, self.shape.table));
        let numbered = (2..).map(|number| format!("{long}-{number}"));
        let mut names = [clean(&self.shape.table), long.clone()].into_iter().chain(numbered);
        self.reading.layout.name = names.find(|name| !name.is_empty() && !is_taken(name));
    }

    pub(super) fn points(&self) -> i32 {
        self.points
    }

    pub(super) fn comes_close(&self) -> bool {
        self.points >= CLOSE
    }

    /// Why pgwake doesn't open the table by itself. `None` if it's sure enough.
    pub(crate) fn doubt(&self) -> Option<&'static str> {
        self.lack().or(self.doubt.filter(|_| self.points < SURE))
    }

    /// Why no profile can be made yet.
    pub(crate) fn lack(&self) -> Option<&'static str> {
        let layout = self.layout();
        if layout.has(Role::Status) {
            return layout.words(JobState::Ready).is_empty().then_some("no state is known to mean ready");
        }
        (!self.has_marker() && !layout.every_row_waits).then_some("no column says whether a row waits")
    }

    /// Whether a column says which rows wait.
    pub(super) fn has_marker(&self) -> bool {
        waiting::has_marker(self.layout())
    }

    pub(super) fn possible_markers(&self) -> impl Iterator<Item = &Column> {
        waiting::possible_markers(&self.shape, self.layout())
    }

    /// Whatever such times mean, they mark no row as finished.
    fn empty_marker(&self) -> Option<String> {
        let is_empty = |column: &Column| {
            column.kind.is_time() && self.groups.iter().all(|group| !group.marks.contains(&column.name))
        };
        if self.has_marker() || self.groups.is_empty() || !self.possible_markers().all(is_empty) {
            return None;
        }
        self.possible_markers().next().map(|column| column.name.clone())
    }

    /// A table that's named like a queue, and has no column for a result, keeps only the rows that wait.
    fn deletes_done_rows(&self) -> bool {
        let table = &self.shape.table;
        let is_result =
            |column: &Column| names::fits(&column.name, "result response outcome status ^state$");
        (score::is_queue_by_name(table) || names::fits(table, "outbox ^queue queueitem queueentr ^pending"))
            && !self.has_marker()
            && self.possible_markers().next().is_none()
            && !self.shape.columns.iter().any(is_result)
    }

    /// The profile, for watching only unless it came from a file and wasn't changed.
    pub(crate) fn profile(&self) -> Profile {
        let layout = Layout { name: Some(clean(self.name())), ..self.layout().clone() };
        Profile {
            schema: self.shape.schema.clone(),
            table: self.shape.table.clone(),
            ..layout.into_profile()
        }
    }

    pub(super) fn clocks(&self) -> Clocks {
        clocks_of(self.layout(), &self.shape, &self.time)
    }

    /// Makes a change that a person asked for. It counts as a guess until it's saved.
    pub(super) fn amend(&mut self, change: impl FnOnce(&mut Layout)) {
        let layout = &mut self.reading.layout;
        change(layout);
        layout.reviewed_words = Some(self.reading.words.clone());
        let keeps_fencing = layout.fencing.is_some() && !layout.has(Role::LockedUntil);
        if !keeps_fencing || !layout.lacks_for_work().is_empty() {
            choose_fencing(layout, &self.shape);
        }
        (layout.is_guessed, layout.channel_is_default) = (true, false);
    }

    /// Adds what it takes to write as the application does. Returns a line for each change.
    pub(crate) async fn fit_writes(&mut self, session: &Session) -> Result<Vec<ReadingLine>, Error> {
        let mut lines = Vec::new();
        for fitted in Box::pin(fit(session, &self.shape, &mut self.reading.layout, &self.time)).await? {
            self.why_key.insert(fitted.key, fitted.why.clone());
            let label = "writes".to_owned();
            lines.push(ReadingLine {
                label,
                text: fitted.setting,
                why: fitted.why,
                ..ReadingLine::default()
            });
        }
        Ok(lines)
    }

    pub(crate) fn to_toml(&self) -> String {
        let Reading { layout, words, why_word, why_clock, why_column, .. } = &self.reading;
        let note = |key: &str| {
            match key.split_once('.') {
            _ if self.why_key.contains_key(key) => self.why_key.get(key).cloned(),
            None if key == "strict" && layout.strict => Some(
                "pgwake's worker writes no status that it would have to guess."
                    .into(),
            ),
            None if key == "order" => {
                let name = &names::priority(&self.shape).filter(|column| !layout.uses(&column.name))?.name;
                Some(format!(
                    "To claim by priority, begin the order with \"{name} desc\", or with \"{name}\" for low numbers first"
                ))
            }
            Some(("states", state)) => {
                let words = layout.words(JobState::from_word(state)?).iter();
                let reasons = words.filter_map(|word| Some(format!("{word}: {}", why_word.get(word)?.text())));
                Some(reasons.collect::<Vec<_>>().join("; ")).filter(|text| !text.is_empty())
            }
            Some(("columns", key))
                if Role::from_word(key) == Some(Role::RunAt) && !waiting::has_due_column(layout) =>
            {
                Some("No column for a due time was found, so the table can't hold a delay.".to_owned())
            }
            Some(("columns", key)) => Some(why_column.get(layout.column(Role::from_word(key)?)?)?.text().to_owned()),
            Some(("times", column)) => why_clock.get(column.trim_matches('"')).map(|why| why.text().to_owned()),
            Some(("conditions", "unclear")) if layout.conditions.unclear.is_some() => Some(
                "If such jobs are over, call this key done or failed. If they still wait, remove it."
                    .into(),
            ),
            Some(("assumed", "words")) if !layout.assumed.words.0.is_empty() => Some(
                "No row has these words, so pgwake doesn't write them. Remove those that your application uses."
                    .to_owned(),
            ),
            Some(("assumed", "zone")) if layout.is_zone_assumed() => {
                Some("pgwake writes nothing until a new row shows the zone, or you add: zone = \"NAME\"".to_owned())
            }
            Some(("assumed", "attempt_limit")) if layout.is_limit_assumed() => {
                Some("A worker stops at the first failure, until you add: attempt_limit = N".to_owned())
            }
            None if key == "attempts_from" && layout.attempts_from.is_some() => {
                Some("A job that was never tried has this many attempts.".to_owned())
            }
            None if key == "channel" && layout.channel.is_none() && !layout.no_channel => {
                if let Some(names) = self.name_possible_channels() {
                    return Some(format!("The channel is unknown, and may be {names}. If so, add: channel = \"NAME\""));
                }
                Some("If producers send NOTIFY, add: channel = \"NAME\"".to_owned())
            }
            None if key == "usual_words" && !layout.usual_words.is_empty() => Some(
                "These states also take common words, such as 'processing'. Remove a state whose words are all under [states]."
                    .to_owned(),
            ),
            None if key == "hold" && layout.hold.is_none() && layout.words(JobState::Running).is_empty() => Some(
                "For pgwake's worker, say how a running job is held: hold = \"word\", \"marker\" or \"row-lock\"".to_owned(),
            ),
            None if key == "fencing" && layout.fencing.is_some() => {
                Some("How pgwake's workers know that a job is still theirs.".to_owned())
            }
            _ => None,
        }
        };
        let mut text = format!("# How pgwake reads {}. Check every line.\n", self.table());
        text += &Layout { name: Some(clean(self.name())), ..layout.clone() }.to_toml(&note);
        let unclear: Vec<&str> =
            words.iter().map(String::as_str).filter(|w| layout.state_of(w).is_none()).collect();
        let is_used = |name: &&str| layout.uses(name);
        let unused =
            self.shape.columns.iter().map(|column| column.name.as_str()).filter(|name| !is_used(name));
        let unsettled = self.clocks().into_iter().filter(|(_, clock)| *clock == Clock::Unknown);
        let unsettled: Vec<String> = unsettled.map(|(name, _)| name).collect();
        for (what, names) in [
            ("Other values of the state column, to add under [states]", unclear),
            (
                "Times whose zone or unit isn't known, to add under [times]",
                unsettled.iter().map(|n| &**n).collect(),
            ),
            ("Columns that aren't used", unused.collect()),
        ] {
            text.extend((!names.is_empty()).then(|| format!("\n# {what}: {}\n", clean(&names.join(", ")))));
        }
        text
    }
}

/// A profile that gives words needn't name their column, if it has the usual name.
pub(in crate::queue) fn name_state_column(layout: &mut Layout, shape: &Shape) {
    let usual = shape.columns.iter().find(|column| names::fits(&column.name, "^status$ ^state$"));
    if let Some(column) = usual.filter(|_| !layout.has(Role::Status) && !layout.states.is_empty()) {
        layout.add(Role::Status, &column.name);
    }
}
