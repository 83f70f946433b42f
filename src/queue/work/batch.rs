//! The claims that one statement gets. Its rows name them by their places, which count from 1.

use crate::postgres::{Arg, TextRow};
use crate::queue::statement::Named;
use crate::queue::statement::parameters::{TOKENS, WANTED_IDS};

/// The id of a job, and the token of its claim.
pub(super) type IdAndToken = (String, String);

pub(super) struct Batch<'a> {
    pub claims: &'a [IdAndToken],
    ids: Vec<&'a str>,
    tokens: Vec<&'a str>,
}

/// A claim whose row a statement has changed.
pub(super) struct ChangedRow<'a> {
    pub claim: &'a IdAndToken,
    /// Whether the job has now failed for good.
    pub gave_up: bool,
    pub new_token: Option<String>,
}

impl<'a> Batch<'a> {
    pub(super) fn of(claims: &'a [IdAndToken]) -> Self {
        let (ids, tokens) = claims.iter().map(|(id, token)| (id.as_str(), token.as_str())).unzip();
        Self { claims, ids, tokens }
    }

    /// Its ids and tokens, and `more`.
    pub(super) fn values<'b>(&'b self, more: &[Named<Arg<'b>>]) -> Vec<Named<Arg<'b>>> {
        let mut values =
            vec![WANTED_IDS.with(Arg::Texts(&self.ids)), TOKENS.with(Arg::Texts(&self.tokens))];
        values.extend_from_slice(more);
        values
    }

    /// For a statement in which the last token stands for all further jobs. Those of one claim usually share theirs.
    pub(super) fn short_values(&self) -> [Named<Arg<'_>>; 2] {
        let mut tokens = &self.tokens[..];
        while let [.., before, last] = tokens
            && before == last
        {
            tokens = &tokens[..tokens.len() - 1];
        }
        [WANTED_IDS.with(Arg::Texts(&self.ids)), TOKENS.with(Arg::Texts(tokens))]
    }

    pub(super) fn claim_of(&self, line: &TextRow) -> Option<&'a IdAndToken> {
        self.claim_at(line.text_in("place")?)
    }

    /// The claims whose places a column lists, as in `{1,3}` or `all`.
    pub(super) fn claims_in(&self, line: Option<&TextRow>, column: &str) -> Vec<&'a IdAndToken> {
        match line.and_then(|line| line.text_in(column)) {
            None => Vec::new(),
            Some("all") => self.claims.iter().collect(),
            Some(array) => {
                array.trim_matches(['{', '}']).split(',').filter_map(|place| self.claim_at(place)).collect()
            }
        }
    }

    fn claim_at(&self, place: &str) -> Option<&'a IdAndToken> {
        self.claims.get(place.parse::<usize>().ok()?.checked_sub(1)?)
    }
}
