//! Tells the dashboard how a table is read, takes a person's answers, and saves the result as a profile.

use std::fs::{self, DirBuilder};
use std::io::Write;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tempfile::NamedTempFile;
use tokio::sync::{mpsc, watch};

use crate::cli::{Failure, first_contact, load_profile};
use crate::model::{Message, MessageSink, Offer, TableEvent, TableIntent, TableReading, WriteNeed};
use crate::postgres::{Conninfo, Session, Slots};
use crate::queue::profile::Profile;
use crate::queue::{self, Draft, Queue};
use crate::sampler::unknown_tables::is_builtin;
use crate::text::clean;

pub(super) struct TableGuide {
    conninfo: Conninfo,
    slots: Slots,
    probe_timeout: Duration,
    /// The profiles that the dashboard uses.
    profiles: watch::Sender<Vec<Profile>>,
    /// Where profiles are saved. `None` without a home folder.
    folder: Option<PathBuf>,
    /// Tables that aren't shown.
    offered: Vec<Draft>,
    /// Tables that a person has looked at, each with the name under which its queue is shown.
    drafts: Vec<(String, Draft)>,
    /// Queues that were opened by their table. Their saved profile may have another name.
    by_table: Vec<String>,
    /// The writes for which the open dialog asks.
    need: Option<WriteNeed>,
    sink: Arc<dyn MessageSink>,
}

impl TableGuide {
    pub(super) fn new(
        conninfo: Conninfo,
        slots: Slots,
        probe_timeout: Duration,
        profiles: watch::Sender<Vec<Profile>>,
        folder: Option<PathBuf>,
        sink: Arc<dyn MessageSink>,
    ) -> Self {
        let by_table =
            profiles.borrow().iter().filter(|p| p.is_guessed()).map(|p| p.name.clone()).collect();
        Self {
            conninfo,
            slots,
            probe_timeout,
            profiles,
            folder,
            offered: Vec::new(),
            drafts: Vec::new(),
            by_table,
            need: None,
            sink,
        }
    }

    /// Takes the tables that were recognized at the start. Those that aren't shown are offered.
    pub(super) fn add_recognized(&mut self, recognized: Vec<Draft>) {
        for draft in recognized {
            match self.profiles.borrow().iter().any(|profile| profile.name == draft.name()) {
                true => self.drafts.push((draft.name().to_owned(), draft)),
                false => self.offered.push(draft),
            }
        }
    }

    pub(super) async fn run(mut self, mut intents: mpsc::Receiver<TableIntent>) {
        if !self.offered.is_empty() {
            self.emit_offers();
        }
        while let Some(intent) = intents.recv().await {
            let event = Box::pin(self.carry_out(intent)).await;
            let event = event.unwrap_or_else(|failure| TableEvent::Failed { why: clean(&failure.line) });
            self.sink.emit(Message::Table(event));
        }
    }

    async fn session(&self) -> Result<Session, Failure> {
        Ok(first_contact::connect_sharing(&self.conninfo, &self.slots, self.probe_timeout).await?)
    }

    fn offers(&self) -> TableEvent {
        let offer = |draft: &Draft| Offer {
            table: draft.table(),
            relation: clean(&draft.relation()),
            doubt: draft.doubt().map(str::to_owned),
        };
        TableEvent::Offers(self.offered.iter().map(offer).collect())
    }

    fn emit_offers(&self) {
        self.sink.emit(Message::Table(self.offers()));
    }

    async fn carry_out(&mut self, intent: TableIntent) -> Result<TableEvent, Failure> {
        match intent {
            TableIntent::Explain { queue } => {
                self.need = None;
                self.explain(queue).await
            }
            TableIntent::Prepare { queue, need } => {
                self.need = Some(need);
                self.explain(queue).await
            }
            TableIntent::Answer { queue, line, answer } => {
                let mut draft = self.draft(&queue)?.clone();
                draft.answer(line, &answer).map_err(Failure::failed)?;
                self.show(&queue, draft.profile()).await?;
                self.keep(&queue, queue.clone(), draft);
                self.explain(queue).await
            }
            TableIntent::Save { queue } => self.save(queue).await,
            TableIntent::Watch { relation } => {
                let at = self.offered.iter().position(|draft| clean(&draft.relation()) == relation);
                let draft = self.offered.remove(at.ok_or_else(|| Failure::failed("it's shown already"))?);
                self.show(draft.name(), draft.profile()).await?;
                self.drafts.push((draft.name().to_owned(), draft));
                Ok(self.offers())
            }
        }
    }

    fn draft(&self, queue: &str) -> Result<&Draft, Failure> {
        let found = self.drafts.iter().find(|(name, _)| name == queue).map(|(_, draft)| draft);
        found.ok_or_else(|| Failure::failed("this queue's profile can only be changed in its file"))
    }

    fn keep(&mut self, before: &str, name: String, draft: Draft) {
        self.drafts.retain(|(name, _)| name != before);
        self.drafts.push((name, draft));
    }

    async fn explain(&mut self, name: String) -> Result<TableEvent, Failure> {
        let (session, profiles) = (self.session().await?, self.profiles.borrow().clone());
        let open = queue::open_named(&session, &profiles, std::slice::from_ref(&name)).await?;
        let queue = open.first().ok_or_else(|| Failure::failed("the table is gone"))?;
        let profile = queue.profile();
        // Read the table again, because it may have new words. Its answers are in the profile.
        if profile.schema != "pgwake"
            && let Some(mut draft) = Draft::of_queue(&session, queue).await?
        {
            self.draft(&name).into_iter().for_each(|earlier| draft.keep_reasons(earlier));
            self.keep(&name, name.clone(), draft);
        }
        let mut reading = TableReading {
            queue: name.clone(),
            table: profile.typed_table(),
            is_unsaved: profile.is_guessed(),
            ..TableReading::default()
        };
        let Ok(mut draft) = self.draft(&name).cloned() else { return Ok(TableEvent::Reading(reading)) };
        let is_for_worker = matches!(self.need, Some(WriteNeed::Work | WriteNeed::Failures));
        // The fixes depend on the answers, so the draft gets them only when it's saved.
        let mut fitted = draft.clone();
        let mut fixes = fitted.fit_writes(&session).await?;
        // The rows may show what would otherwise have to be asked.
        if is_for_worker && fitted.needed_line(WriteNeed::Work).is_some() {
            draft.take_defaults();
            self.keep(&name, name.clone(), draft.clone());
            fitted = draft.clone();
            fixes = fitted.fit_writes(&session).await?;
        }
        reading.is_unsaved |= !fixes.is_empty() || draft.profile().is_guessed();
        let need = self.need.filter(|need| fitted.needed_line(*need).is_some());
        reading.needed = need.and_then(|need| draft.needed_line(need));
        reading.lines = [draft.lines(), fixes].concat();
        if is_for_worker {
            reading.proposal = reading.is_unsaved.then(|| fitted.to_toml());
            reading.assumptions = draft.assumptions();
            reading.hold_line = draft.hold_line();
        }
        Ok(TableEvent::Reading(reading))
    }

    /// Puts a profile in the place of the queue `before`, unless the server refuses its statements.
    async fn show(&self, before: &str, profile: Profile) -> Result<(), Failure> {
        Queue::open(&self.session().await?, profile.clone()).await?;
        self.profiles.send_modify(|all| {
            let profile = Profile { optional: all.iter().all(|other| other.optional), ..profile };
            match all.iter_mut().find(|other| other.name == before) {
                Some(place) => *place = profile,
                None => all.push(profile),
            }
        });
        Ok(())
    }

    async fn save(&mut self, queue: String) -> Result<TableEvent, Failure> {
        let mut draft = self.draft(&queue)?.clone();
        if let Some(lack) = draft.lack() {
            return Err(Failure::failed(format!("can't save yet: {lack}")));
        }
        let folder = self.folder.clone().ok_or_else(|| Failure::failed("the home folder isn't known"))?;
        let relation = draft.relation();
        let read = |path: &Path| Profile::find(&path.display().to_string()).ok();
        let files = crate::cli::options::settings::toml_files_in(&folder)?;
        let is_this = |saved: &Profile| {
            let fits =
                self.by_table.contains(&queue) && !saved.is_written_in_sql() && draft.fit(saved).is_some();
            fits || saved.name == queue && saved.relation() == relation
        };
        let path = match files.iter().find_map(|path| Some((path, read(path).filter(is_this)?))) {
            Some((path, saved)) => {
                draft.rename(saved.name);
                path.clone()
            }
            None => {
                let profiles = self.profiles.borrow().clone();
                let names: Vec<String> = files.iter().filter_map(|path| Some(read(path)?.name)).collect();
                draft.choose_name(&|name| {
                    is_builtin(name)
                        || name != queue && profiles.iter().any(|profile| profile.name == name)
                        || names.iter().any(|other| other == name)
                        || folder.join(file_name(name)).exists()
                });
                folder.join(file_name(draft.name()))
            }
        };
        let session = self.session().await?;
        draft.confirm_assumptions(&session).await?;
        draft.fit_writes(&session).await?;
        drop(session);
        let (text, shown) = (draft.to_toml(), path.display().to_string());
        Profile::parse(&text, &shown)?;
        write_profile(&folder, &path, &text)
            .map_err(|e| Failure::failed(format!("can't write {shown}: {e}")))?;
        self.show(&queue, load_profile(&shown)?).await?;
        let name = draft.name().to_owned();
        self.keep(&queue, name.clone(), draft);
        Ok(TableEvent::Saved { queue: name, path: clean(&shown) })
    }
}

/// A table's name may hold anything, such as a slash.
fn file_name(queue: &str) -> String {
    let safe = queue.replace(|c: char| !c.is_alphanumeric() && !matches!(c, '-' | '_' | '.'), "_");
    format!("{}.toml", safe.trim_start_matches('.'))
}

/// An earlier file may have a person's comments, so it's kept under another name.
fn write_profile(folder: &Path, path: &Path, text: &str) -> std::io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    let mut new = NamedTempFile::new_in(folder)?;
    new.write_all(text.as_bytes())?;
    if path.exists() {
        let mut old = (1..).map(|number| path.with_extension(format!("toml.old-{number}")));
        fs::copy(path, old.find(|old| !old.exists()).unwrap_or_default())?;
    }
    new.persist(path)?;
    Ok(())
}
