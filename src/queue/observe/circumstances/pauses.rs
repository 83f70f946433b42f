//! Types and queues that a person has paused. pgwake's workers read them with each heartbeat, and claim none of those jobs.

use tokio_postgres::Row;

use crate::model::Pause;
use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::profile::PausesSql;
use crate::text::clean;

impl Queue {
    pub fn pauses_table(&self) -> Option<&str> {
        self.inner.pauses.as_ref().map(|sql| sql.table.as_str())
    }

    /// Whether pauses apply to a library's named queues rather than to individual job types.
    pub fn pauses_named_queues(&self) -> bool {
        self.is_watched_through_sql()
    }

    pub async fn pauses(&self, session: &Session) -> Result<Vec<Pause>, Error> {
        let has_queues = self.inner.library.job.queue.is_some();
        let is_read_only = self.pause_refusal(false).is_some();
        let pause = |r: &Row| {
            let is_kind: bool = column(r, "is_kind")?;
            Ok(Pause {
                job_type: clean(column(r, "name")?),
                is_queue: has_queues && !is_kind,
                in_every_queue: has_queues && is_kind,
                since: column(r, "since")?,
                began_earlier: column(r, "began_earlier")?,
                by: clean(column(r, "who")?),
                is_read_only,
            })
        };
        self.read_pauses(session).await?.iter().map(pause).collect()
    }

    /// The paused job types as stored, not cleaned. An empty string stands for the whole queue.
    pub async fn paused_types(&self, session: &Session) -> Result<Vec<String>, Error> {
        self.read_pauses(session).await?.iter().map(|r| column(r, "name")).collect()
    }

    pub(in crate::queue) fn pauses_sql(&self) -> Result<&PausesSql, Error> {
        self.inner
            .pauses
            .as_ref()
            .ok_or_else(|| Error::NotApplicable("this queue can't be paused".to_owned()))
    }

    async fn read_pauses(&self, session: &Session) -> Result<Vec<Row>, Error> {
        session.query(&self.select_pauses()?, &[]).await
    }

    /// Its first column is the paused name.
    pub(crate) fn select_pauses(&self) -> Result<String, Error> {
        let pauses = self.pauses_sql()?;
        let select = |list: &str, is_kind: bool| {
            format!(
                "select p.name::text as name, coalesce(p.since::timestamptz, now()) as since, p.since is null as began_earlier,\n       \
             coalesce(p.who::text, '') as who, {is_kind} as is_kind\n\
             from ({list}) p(name, since, who) where p.name is not null"
            )
        };
        let mut all = vec![select(&pauses.list, false)];
        all.extend(pauses.kinds.as_deref().map(|kinds| select(kinds, true)));
        Ok(format!("{} order by 1 limit {}", all.join(" union all "), Pause::MOST + 1))
    }

    pub(in crate::queue::observe) fn offers_pause(&self) -> bool {
        self.pauses_table().is_some() && self.pause_refusal(true).is_none()
    }

    /// Why pgwake doesn't pause (`on`) or resume this library's jobs, although it reads its pauses.
    pub(crate) fn pause_refusal(&self, on: bool) -> Option<String> {
        let sql = self.inner.pauses.as_ref()?;
        let (word, statement) = if on { ("pause", &sql.pause) } else { ("resume", &sql.resume) };
        let library = self.library_name().filter(|_| statement.is_empty())?;
        let why = sql.refuse.as_deref().unwrap_or("its profile only reads pauses; do it in the library");
        Some(format!("cannot {word} jobs of {library}: {}", clean(why)))
    }
}
