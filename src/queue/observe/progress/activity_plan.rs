//! Chooses how a queue's activity is read: the first statement of each kind that works here and has its index.

use std::sync::Arc;

use futures_util::future::join_all;
use serde_json::Value;
use tokio::join;

use crate::model::{ErrorDetails, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::observe::sql::{HeldBackSource, HistorySource, OtherStatesSource};
use crate::queue::plans::Lack;
use crate::queue::plans::{AS_MONITOR, Affordable, flaw, relations, sizes, walk};
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{LIMIT, WANTED_ID};

/// Rows that are read from each source.
pub(in crate::queue::observe) const ROWS: i64 = 1_000;

/// For each kind, the statement or why there's none. `Ok(None)`: the queue has no such thing.
#[derive(Clone, Debug)]
pub(crate) struct ActivityPlan {
    pub(in crate::queue) history: Choice<Arc<HistorySource>>,
    /// Why a better source of attempts was passed over.
    pub(in crate::queue::observe) better_history: Option<String>,
    pub(in crate::queue) held_back: Choice<HeldBackSource>,
    pub(in crate::queue) overdue: Choice<Statement>,
    pub(in crate::queue) other_states: Choice<OtherStatesSource>,
}

pub(in crate::queue) type Choice<T> = Result<Option<T>, Trouble>;

/// A statement that has failed when it was planned fails as if it had run.
pub(in crate::queue::observe) fn chosen<T>(choice: &Choice<T>) -> Result<Option<&T>, Error> {
    match choice {
        Ok(source) => Ok(source.as_ref()),
        Err(Trouble::Failed { sqlstate: Some(code), text }) => {
            Err(Error::Statement(ErrorDetails::new(Some(code), text)))
        }
        Err(Trouble::Failed { sqlstate: None, text }) => Err(Error::Value(text.clone())),
        Err(why) => Err(Error::unasked(why)),
    }
}

impl ActivityPlan {
    /// Whether a kind has no statement because of an error, which may pass.
    pub(crate) fn has_failed_part(&self) -> bool {
        let troubles = [
            self.history.as_ref().err(),
            self.held_back.as_ref().err(),
            self.overdue.as_ref().err(),
            self.other_states.as_ref().err(),
        ];
        troubles.iter().any(|why| matches!(why, Some(Trouble::Failed { .. })))
    }
}

struct Trial<'a> {
    sql: &'a Statement,
    /// The key in the profile's `[index]`.
    index: &'a str,
    needs_order: bool,
    /// Whether another statement tells the same if this one is broken.
    has_stand_in: bool,
}

impl Queue {
    /// Fails if the table is locked or the server is slow, because then another try may choose differently.
    pub(crate) async fn plan_activity(&self, session: &Session) -> Result<ActivityPlan, Error> {
        let sql = &self.inner.sql.activity;
        let overdue = sql.overdue.as_ref();
        let trial =
            overdue.map(|sql| Trial { sql, index: "mover", needs_order: false, has_stand_in: false });
        let histories = sql.history.iter().map(async |source| {
            let select = source.trial.as_deref().map(|select| Statement::numbered(&[LIMIT], select));
            let trial = select.as_ref().map(|sql| Trial {
                sql,
                index: "history",
                needs_order: source.needs_order,
                has_stand_in: true,
            });
            self.objection(session, trial).await
        });
        // All at once, because each round trip may be slow.
        let (against_histories, held_back, against_overdue, other_states) = join!(
            join_all(histories),
            self.plan_held_back(session),
            self.objection(session, trial),
            self.plan_other_states(session)
        );
        let (mut history, mut better_history) = (None, None);
        for (source, objection) in sql.history.iter().zip(against_histories) {
            match objection? {
                Some(why) => better_history = better_history.or(Some(why)),
                None => {
                    history = Some(source.clone());
                    break;
                }
            }
        }
        Ok(ActivityPlan {
            history: match (history, &better_history) {
                (None, Some(why)) => Err(why.clone()),
                (history, _) => Ok(history),
            },
            better_history: better_history.as_ref().map(ToString::to_string),
            held_back: held_back?,
            overdue: against_overdue?.map_or(Ok(overdue.cloned()), Err),
            other_states: other_states?,
        })
    }

    async fn plan_other_states(&self, session: &Session) -> Result<Choice<OtherStatesSource>, Error> {
        let mut last = None;
        for source in &self.inner.sql.activity.other_states {
            let trial =
                Trial { sql: &source.statement, index: "", needs_order: false, has_stand_in: false };
            last = self.objection(session, Some(trial)).await?;
            if last.is_none() {
                return Ok(Ok(Some(source.clone())));
            }
        }
        Ok(last.map_or(Ok(None), Err))
    }

    pub(in crate::queue::observe) async fn plan_held_back(
        &self,
        session: &Session,
    ) -> Result<Choice<HeldBackSource>, Error> {
        let mut first = None;
        for source in &self.inner.sql.activity.held_back {
            let trial =
                Trial { sql: &source.of_queue, index: "blockers", needs_order: false, has_stand_in: false };
            match self.objection(session, Some(trial)).await? {
                None => return Ok(Ok(Some(source.clone()))),
                why => first = first.or(why),
            }
        }
        Ok(first.map_or(Ok(None), Err))
    }

    /// Whether jobs can be looked up by their ids in each pass.
    pub(crate) async fn can_find_jobs(&self, session: &Session) -> Result<bool, Error> {
        let sql = self.builder().followed_jobs(&format!("array[{WANTED_ID}]"));
        let trial = Trial { sql: &sql, index: "", needs_order: false, has_stand_in: false };
        Ok(self.objection(session, Some(trial)).await?.is_none())
    }

    /// Why a statement can't be used.
    async fn objection(
        &self,
        session: &Session,
        trial: Option<Trial<'_>>,
    ) -> Result<Option<Trouble>, Error> {
        let Some(Trial { sql, index, needs_order, has_stand_in }) = trial else { return Ok(None) };
        let rows = ROWS.to_string();
        session.doubt(sql.text());
        let plan = match sql.plan(session, AS_MONITOR, &[LIMIT.with(rows.as_str())]).await {
            Ok(plan) => plan,
            Err(e) if e.is_session_lost() || matches!(e.trouble(), Trouble::Locked | Trouble::TimedOut) => {
                return Err(e);
            }
            Err(e) if e.trouble() == Trouble::Missing => {
                let why = "this version of the library doesn't record it";
                return Ok(Some(Trouble::NotApplicable(why.to_owned())));
            }
            Err(e) if matches!(e.trouble(), Trouble::Failed { .. }) && !e.is_misfit() => {
                return Ok(Some(e.trouble()));
            }
            Err(e) if has_stand_in => return Ok(Some(Trouble::NotApplicable(e.trouble().to_string()))),
            Err(e) => return Ok(Some(Trouble::Skipped(e.trouble().to_string()))),
        };
        let plan = &plan[0]["Plan"];
        let flaw = match needs_order && sorts(plan) {
            true => Some("it would sort the table".to_owned()),
            false => flaw(
                plan,
                &sizes(session, &relations(plan)).await?,
                Affordable::now_and_then(&self.inner.library),
            ),
        };
        let index = self.inner.library.index.get(index).map(String::as_str);
        Ok(flaw.map(|flaw| Trouble::Skipped(Lack::of_index(&flaw, index).to_string())))
    }
}

pub(in crate::queue::observe) fn sorts(plan: &Value) -> bool {
    let mut found = false;
    walk(plan, &mut |node| found |= node["Node Type"].as_str().is_some_and(|kind| kind.ends_with("Sort")));
    found
}
