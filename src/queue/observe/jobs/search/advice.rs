//! Tries the hints for a search that has found nothing, and words the first that holds.

use super::SearchLimits;
use crate::model::jobs::search_terms::{SearchTerms, split_words};
use crate::model::{JobMatch, JobState, Quality};
use crate::postgres::Session;
use crate::queue::Queue;
use crate::queue::observe::jobs::search_hints::{Hint, candidates};
use crate::text::{clean, counted};

/// A hint isn't worth reading a large table again. One whose jobs are further back is left out.
const ROWS: u64 = 50_000;
/// Of each state.
const COUNTED: usize = 1_000;

impl Queue {
    /// A sentence for each of the `fields` that payloads don't seem to have.
    pub(super) async fn doubt_fields(
        &self,
        session: &Session,
        asked: &JobMatch,
        fields: &[(String, String)],
        id: Option<&str>,
    ) -> Vec<String> {
        let mut sentences = Vec::new();
        for (name, value) in fields {
            // The list is right without this advice.
            let Ok(Some(doubt)) = self.doubt_field(session, name, value, id).await else { continue };
            let hint = self.first_that_holds(session, asked, doubt.hints).await;
            sentences.push(clean(&format!(
                "{}{}",
                doubt.fact,
                hint.map(|hint| format!("; {hint}")).unwrap_or_default()
            )));
        }
        sentences
    }

    pub(super) async fn hint_for(&self, session: &Session, asked: &JobMatch) -> Option<String> {
        if let Some(hint) = Box::pin(self.about_retries(session, asked)).await {
            return Some(hint);
        }
        self.first_that_holds(session, asked, candidates(asked)).await
    }

    /// A job that will be tried again has failed, too, but isn't in that state.
    async fn about_retries(&self, session: &Session, asked: &JobMatch) -> Option<String> {
        let typed = asked.find.as_deref().unwrap_or_default();
        if asked.state != Some(JobState::Failed)
            && !SearchTerms::parse(typed).states.contains(&JobState::Failed)
        {
            return None;
        }
        let mut words = split_words(typed);
        words.retain(|word| SearchTerms::parse(word).states.is_empty());
        words.insert(0, "retrying");
        let text = words.join(" ");
        let only = JobMatch { find: Some(text.clone()), state: None, ..asked.clone() };
        let limits =
            SearchLimits { rows: ROWS, counts_unjudged: false, ..SearchLimits::whole_table(COUNTED) };
        let mut search = self.search(session, &only, limits).await.ok()?;
        while !search.is_over() {
            search.read_on(session).await;
        }
        let (jobs, progress) = (search.jobs().len() as u64, search.progress());
        let mark = Quality::of_list(progress.is_cut || progress.share.is_some()).mark();
        let number = format!("{mark}{}", counted(jobs, "job"));
        let (wait, them) = if jobs == 1 { ("waits", "it") } else { ("wait", "them") };
        (jobs > 0).then(|| clean(&format!("{number} {wait} for a retry; to list {them}, try: {text}")))
    }

    async fn first_that_holds(
        &self,
        session: &Session,
        asked: &JobMatch,
        hints: Vec<Hint>,
    ) -> Option<String> {
        for hint in hints {
            let holds = match hint.search(asked) {
                Some(only) => Box::pin(self.has_match(session, &only)).await,
                None => true,
            };
            if holds {
                return Some(clean(&hint.text()));
            }
        }
        None
    }

    async fn has_match(&self, session: &Session, only: &JobMatch) -> bool {
        let limits = SearchLimits { rows: ROWS, counts_unjudged: false, ..SearchLimits::whole_table(1) };
        let Ok(mut search) = self.search(session, only, limits).await else { return false };
        while !search.is_over() && search.jobs().is_empty() {
            search.read_on(session).await;
        }
        !search.jobs().is_empty()
    }
}
