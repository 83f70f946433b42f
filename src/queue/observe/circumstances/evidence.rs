//! Looks for causes of trouble in a queue: locked rows, jobs that no worker will ever take, triggers and table settings.

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::model::{
    HeldJob, HeldRows, Inconsistent, JobState, LockedRows, NotifyTrigger, RowLocker, worker_of_session,
};
use crate::postgres::{Error, Fields, Param, Session, clean_column, column, text_column, texts_column};
use crate::queue::Queue;
use crate::queue::plans::Part;
use crate::queue::profile::Role;
use crate::queue::statement::parameters::{LIMIT, MARK};
use crate::queue::statement::required;
use crate::text::clean;

const TRIGGERS: i64 = 50;

/// Common values of the status column, from the statistics.
const STATES: &str = "\
select v.value, v.share::float8
from pg_stats s, unnest(s.most_common_vals::text::text[], s.most_common_freqs) as v(value, share)
where s.schemaname = $1 and s.tablename = $2 and s.attname = $3 and not s.inherited and v.value <> all ($4::text[])
limit 10";

/// Triggers that notify, and disabled ones; $2 the payload column, or the empty text. A notification contains the row if the
/// trigger's function converts NEW or OLD to text or JSON, or reads its payload. pgwake's own debounced triggers don't count as
/// notifying, because they send one short wake-up per transaction (migration V4).
const NOTIFIERS: &str = "\
select t.tgname::text, p.proname::text, (t.tgtype & 1) = 1,
       n.notifies and (p.prosrc ~* '(row_to_json|to_jsonb?|hstore)\\s*\\(\\s*(new|old)\\M'
       or p.prosrc ~* '\\m(new|old)\\s*::\\s*(text|jsonb?)'
       or ($2 <> '' and p.prosrc ~* ('\\m(new|old)\\.\"?' || regexp_replace($2, '([^[:alnum:]_])', '\\\\\\1', 'g') || '\\M'))),
       t.tgenabled = 'D'
from pg_trigger t join pg_proc p on p.oid = t.tgfoid
cross join lateral (select p.prosrc ~* '\\m(pg_notify|notify)\\M'
                       and p.oid is distinct from to_regprocedure('pgwake.wake_jobs_debounced()')
                       and p.oid is distinct from to_regprocedure('pgwake.wake_outbox_debounced()')) n(notifies)
where t.tgrelid = to_regclass($1) and not t.tgisinternal and (n.notifies or t.tgenabled = 'D')
order by 1
limit $3";

impl Queue {
    /// Whether a watcher takes row locks for the leases.
    pub(crate) fn holds_by_lock(&self) -> bool {
        self.inner.library.holds_by_lock && !self.is_view()
    }

    /// Whether the states that the table lacks hide no job from the counts.
    pub(crate) fn counts_unmarked(&self) -> bool {
        self.inner.library.counts_unmarked
    }

    /// Finds the transactions that have some of the first `limit` due jobs locked.
    pub async fn locked_rows(&self, session: &Session, limit: i64) -> Result<LockedRows, Error> {
        if self.is_view() {
            return Err(Error::NotApplicable("a view doesn't show who has locked its rows".to_owned()));
        }
        self.ensure_listed(JobState::Ready)?;
        let Some(sql) = &self.inner.sql.locked_rows else {
            return Err(Error::NotApplicable(
                "this library keeps its ready jobs in more than one table".to_owned(),
            ));
        };
        let rows = self.query(session, sql, &[LIMIT.is(&limit), MARK.is(&self.read_from.ready.0)]).await?;
        let mut locked = read_lockers(&rows)?;
        if self.inner.library.only_drain_locks_rows {
            for locker in
                locked.by.iter_mut().filter(|locker| worker_of_session(&locker.application).is_none())
            {
                locker.held = None;
            }
        }
        Ok(locked)
    }

    pub async fn inconsistent(&self, session: &Session, cap: i64) -> Result<Inconsistent, Error> {
        let Some(p) = self.plain_table() else {
            return Err(Error::NotApplicable("not checked in another library's table".to_owned()));
        };
        self.ensure_shown(Part::Ready)?;
        self.ensure_shown(Part::Running)?;
        let row = required(&self.inner.sql.inconsistent)?.row(session, &[LIMIT.is(&(cap + 1))]).await?;
        let jobs = |name: &str| column::<i64>(&row, name);
        let (without, ever, parked) = (jobs("without_due")?, jobs("for_ever")?, jobs("parked")?);
        let known = p.written_words();
        let params: [Param<'_>; 4] = [
            (&p.schema, Type::TEXT),
            (&p.table, Type::TEXT),
            (&p.required(Role::Status), Type::TEXT),
            (&&known[..], Type::TEXT_ARRAY),
        ];
        let states = session.query(STATES, &params).await?;
        let number = |n: i64| u64::try_from(n.min(cap)).unwrap_or(0);
        Ok(Inconsistent {
            without_due: number(without),
            for_ever: number(ever),
            parked: number(parked),
            more: without > cap || ever > cap || parked > cap,
            unknown_states: states
                .iter()
                .map(|r| Ok((clean(r.field(0)?), r.field(1)?)))
                .collect::<Result<_, Error>>()?,
        })
    }

    /// Names of time columns without a time zone, and the zone in which this session reads them.
    pub async fn times_without_zone(&self, session: &Session) -> Result<(Vec<String>, String), Error> {
        let sql =
            "select array(select a.attname::text from pg_attribute a where a.attrelid = to_regclass($1)
                     and a.attname = any ($2) and a.atttypid = 'timestamp'::regtype order by a.attnum),
                   current_setting('TimeZone')";
        let mut names = self.inner.library.has.clone();
        names.extend(
            self.profile()
                .layout()
                .into_iter()
                .flat_map(|layout| layout.roles())
                .map(|(_, name)| name.to_owned()),
        );
        let relation = self.profile().relation();
        let rows = session.query(sql, &[(&relation, Type::TEXT), (&names, Type::TEXT_ARRAY)]).await?;
        let Some(row) = rows.first() else { return Ok((Vec::new(), String::new())) };
        Ok((row.field(0)?, clean(row.field(1)?)))
    }

    pub async fn autovacuum_is_off(&self, session: &Session) -> Result<bool, Error> {
        let sql = "select coalesce(bool_or(case when o.option_name = 'autovacuum_enabled' then not o.option_value::boolean end), false)
                   from pg_class c, pg_options_to_table(c.reloptions) o where c.oid = to_regclass($1)";
        let rows = session.query(sql, &[(&self.profile().relation(), Type::TEXT)]).await?;
        rows.first().map_or(Ok(false), |r| r.field(0))
    }

    pub async fn notify_triggers(&self, session: &Session) -> Result<Vec<NotifyTrigger>, Error> {
        let all = self.raw_notify_triggers(session).await?.into_iter();
        let enabled = all.filter_map(|(trigger, is_disabled)| (!is_disabled).then_some(trigger));
        Ok(enabled
            .map(|t| NotifyTrigger { name: clean(&t.name), function: clean(&t.function), ..t })
            .collect())
    }

    /// Triggers that notify, and whether each is disabled. Their names aren't cleaned, so that SQL can refer to them.
    pub async fn raw_notify_triggers(
        &self,
        session: &Session,
    ) -> Result<Vec<(NotifyTrigger, bool)>, Error> {
        let p = self.profile();
        let of_library = self.inner.description.payload_column.as_deref();
        let payload =
            self.plain_table().and_then(|table| table.column(Role::Payload)).or(of_library).unwrap_or("");
        let params: [Param<'_>; 3] =
            [(&p.relation(), Type::TEXT), (&payload, Type::TEXT), (&TRIGGERS, Type::INT8)];
        let read = |row: &Row| {
            let (name, function) = (row.field(0)?, row.field(1)?);
            let trigger =
                NotifyTrigger { name, function, per_row: row.field(2)?, carries_row: row.field(3)? };
            Ok((trigger, row.field(4)?))
        };
        session.query(NOTIFIERS, &params).await?.iter().map(read).collect()
    }
}

fn read_held(row: &Row) -> Result<Option<HeldRows>, Error> {
    if row.columns().iter().all(|column| column.name() != "ids") {
        return Ok(None);
    }
    let ids = texts_column(row, "ids")?;
    let kinds = texts_column(row, "kinds")?;
    Ok(Some(HeldRows {
        jobs: ids
            .into_iter()
            .zip(kinds)
            .map(|(id, kind)| HeldJob { id: clean(&id), job_type: clean(&kind) })
            .collect(),
        since: column(row, "since")?,
        user: clean(&text_column(row, "role_name")?.unwrap_or_default()),
        connected_at: column(row, "backend_start")?,
        is_silent: column(row, "is_silent")?,
        waited_s: column(row, "waited_s")?,
        free_waited_s: column(row, "free_waited_s")?,
    }))
}

pub(in crate::queue::observe) fn read_lockers(rows: &[Row]) -> Result<LockedRows, Error> {
    let number = |n: i64| u64::try_from(n).unwrap_or(0);
    let seen = rows.first().map_or(Ok(0), |r| column::<i64>(r, "seen"))?;
    let mut by = Vec::new();
    for r in rows {
        let Some(n) = column::<Option<i64>>(r, "jobs")? else { continue };
        by.push(RowLocker {
            rows: number(n),
            pid: column(r, "pid")?,
            prepared: clean_column(r, "prepared")?,
            application: clean_column(r, "application")?.unwrap_or_default(),
            state: clean_column(r, "state")?,
            seconds: column(r, "seconds")?,
            is_probable: column(r, "is_probable")?,
            held: read_held(r)?,
        });
    }
    Ok(LockedRows { seen: number(seen), by })
}
