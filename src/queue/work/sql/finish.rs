//! Statements that finish, renew or give back claimed jobs. They find each job by primary key and change it only if the
//! caller still holds the lease.

use std::fmt::Display;

use crate::queue::profile::Role;
use crate::queue::sql::Builder;
use crate::queue::statement::parameters::{
    DELAYS_S, ERRORS, HOLDER, LEASE_S, REFUNDS, SENT_AGO_S, TOKEN, TOKENS, WANTED_ID, WANTED_IDS,
};
use crate::queue::statement::{Statement, fill};

/// Tolerance, in seconds, for adjustments to the server's clock since a claim.
const CLOCK_STEP: u32 = 10;
/// Payloads are sent in chunks of this many bytes.
const CHUNK: u32 = 262_144;

/// What a statement does to a job's row.
#[derive(Clone, Copy)]
pub(super) enum Write<'a> {
    /// With the items of the SET list.
    Update(&'a [String]),
    Delete,
}

/// What the row `f` has for each job, beside its id, its token and its place in the batch. Places count from 1.
#[derive(Clone, Copy)]
enum Input {
    Claims,
    Failures,
    Refunds,
}

impl Input {
    fn sql(self) -> String {
        let (arrays, names) = match self {
            Self::Claims => (String::new(), ""),
            Self::Failures => (format!(", {ERRORS}, {DELAYS_S}"), "error, delay, "),
            Self::Refunds => (format!(", {REFUNDS}"), "refund, "),
        };
        format!("unnest({WANTED_IDS}, {TOKENS}{arrays}) with ordinality as f(job, token, {names}place)")
    }
}

/// One use of `finish/fenced.sql`.
struct Fenced<'a> {
    write: Write<'a>,
    input: Input,
    /// Whether an expired lease counts as lost.
    needs_live_lease: bool,
    /// The condition that the job has now failed for good.
    gave_up: &'a str,
}

impl<'a> Fenced<'a> {
    fn of(write: Write<'a>) -> Self {
        Self { write, input: Input::Claims, needs_live_lease: false, gave_up: "false" }
    }
}

impl Builder<'_> {
    pub(super) fn finish(&self, write: Write<'_>) -> Statement {
        self.fenced(Fenced::of(write))
    }

    pub(super) fn finish_at_once(&self, write: Write<'_>) -> Statement {
        let (mut is_kept_open, mut kept_open, mut finished) = (String::new(), "", "did");
        if self.p.is_hand_written() && matches!(write, Write::Update(_)) {
            // A trigger may well schedule a recurring job again.
            let is_due = match self.work {
                Some(work) => work.is_ready.clone(),
                None => format!("{} and {} <= now()", self.p.is_ready(), self.p.run_at()),
            };
            is_kept_open = format!(", ({} or {is_due}) is true as is_kept_open", self.is_running_by_key());
            kept_open = ", array(select place from did where is_kept_open)::text as kept_open";
            finished = "did where not is_kept_open";
        }
        // See `Batch::short_values`.
        let token = format!("coalesce(f.token, (select ({TOKENS})[cardinality({TOKENS})]))");
        Statement::new(&fill!(
            "finish/at_once.sql",
            write = self.write(write),
            input = Input::Claims.sql(),
            is_leased = self.is_leased("f.job", token),
            is_kept_open,
            finished,
            kept_open,
            usual_path = self.usual_path_for_triggers()
        ))
    }

    pub(super) fn still(&self, needs_live_lease: bool) -> Statement {
        // The jobs that are still leased with their tokens.
        Statement::new(&format!(
            "select f.place::text as place\nfrom {input} join {table} t on {is_leased}",
            input = Input::Claims.sql(),
            table = self.p.relation(),
            is_leased = self.is_in_batch(needs_live_lease)
        ))
    }

    pub(super) fn failed(&self) -> Statement {
        self.end_attempt(&self.writes().failed)
    }

    /// The attempt doesn't count.
    pub(super) fn defer(&self) -> Statement {
        self.end_attempt(&self.writes().deferred)
    }

    pub(super) fn give_back(&self) -> Statement {
        self.fenced(Fenced {
            input: Input::Refunds,
            ..Fenced::of(Write::Update(&self.writes().given_back))
        })
    }

    /// With nothing to write, a renewal only checks that the jobs are still the worker's.
    pub(super) fn renew(&self) -> Statement {
        match self.writes().renewed.as_slice() {
            [] => self.still(false),
            set => self.fenced(Fenced { needs_live_lease: true, ..Fenced::of(Write::Update(set)) }),
        }
    }

    /// Gives back the jobs of a claim whose answer got lost. `WANTED_IDS` are those that the worker knows it holds.
    pub(super) fn undo_claim(&self) -> Option<Statement> {
        let p = self.p;
        let until = p.column(Role::LockedUntil)?;
        let is_own = match (p.column(Role::LeaseToken), p.column(Role::LockedBy)) {
            (Some(token), _) => format!("{}::text = {TOKEN}", p.t(token)),
            (None, Some(holder)) => {
                // Without a token column, a lost claim has the jobs that are leased to the worker, and that it doesn't know of.
                format!(
                    "{holder}::text = {HOLDER} and not exists (select from unnest({WANTED_IDS}, {TOKENS}) k(id, token)\n      \
                     where k.id = {id}::text and k.token = {token})",
                    holder = p.t(holder),
                    id = p.id(),
                    token = p.token()
                )
            }
            (None, None) => return None,
        };
        // Tokens aren't indexed, so the leases of a lost claim are found by their end, which is roughly known.
        Some(self.give_back_where(&format!(
            "{until} <= now() + make_interval(secs => {LEASE_S})\n    \
             and {until} >= now() + make_interval(secs => {LEASE_S} - {SENT_AGO_S} - {CLOCK_STEP}) and {is_own}",
            until = p.t(until)
        )))
    }

    /// Gives back the running jobs that meet a condition, and counts them.
    pub(super) fn give_back_where(&self, is_taken: &str) -> Statement {
        Statement::new(&fill!(
            "finish/undo_claim.sql",
            place = self.place(),
            id = self.id(),
            table = self.p.relation(),
            is_running = self.work.map_or_else(|| self.p.is_running(), |work| work.is_running.clone()),
            is_taken,
            write = self.write(Write::Update(&self.writes().unclaimed)),
            is_same_row = self.is_at("f"),
            usual_path = self.usual_path_for_triggers()
        ))
    }

    pub(super) fn payload(&self) -> Option<Statement> {
        let payload = self.p.column(Role::Payload)?;
        Some(self.in_chunks(&format!("textsend({}::text)", self.p.t(payload)), TOKEN))
    }

    /// Returns bytes of the job with `WANTED_ID`, in ordered chunks.
    pub(super) fn in_chunks(&self, bytes: &str, token: impl Display) -> Statement {
        Statement::new(&fill!(
            "finish/chunks.sql",
            chunk = CHUNK,
            bytes,
            table = self.p.relation(),
            is_leased = self.is_leased(WANTED_ID, token)
        ))
    }

    /// With nothing to write, it only checks that the jobs are still the worker's.
    fn end_attempt(&self, set: &[String]) -> Statement {
        if set.is_empty() {
            return self.still(false);
        }
        let is_failed = self.work.map_or_else(|| self.p.is_failed(), |work| work.is_failed.clone());
        self.fenced(Fenced {
            input: Input::Failures,
            gave_up: &is_failed,
            ..Fenced::of(Write::Update(set))
        })
    }

    fn fenced(&self, fenced: Fenced<'_>) -> Statement {
        let (mut new_token, mut no_token) = (String::new(), "");
        if self.goes_by_version() {
            new_token = format!(", {} as token", self.returned_token());
            no_token = ", null";
        }
        // A handler may have inserted a row with a foreign key to its job. That lock conflicts only with a delete.
        let lock = match fenced.write {
            Write::Update(_) => "for no key update",
            Write::Delete => "for update",
        };
        Statement::new(&fill!(
            "finish/fenced.sql",
            place = self.place(),
            id = self.id(),
            input = fenced.input.sql(),
            table = self.p.relation(),
            is_leased = self.is_in_batch(fenced.needs_live_lease),
            lock,
            write = self.write(fenced.write),
            is_same_row = self.is_at("f"),
            gave_up = fenced.gave_up,
            new_token,
            no_token,
            usual_path = self.usual_path_for_triggers()
        ))
    }

    /// The start of the change. The rows `f` follow it.
    fn write(&self, write: Write<'_>) -> String {
        let table = self.p.relation();
        match write {
            Write::Update(set) => format!("update {table} t set {}\n  from", set.join(", ")),
            Write::Delete => format!("delete from {table} t using"),
        }
    }

    /// Whether the job has the claim `f`.
    fn is_in_batch(&self, needs_live_lease: bool) -> String {
        let is_leased = self.is_leased("f.job", "f.token");
        match self.is_alive() {
            Some(is_alive) if needs_live_lease => format!("{is_leased} and {is_alive}"),
            _ => is_leased,
        }
    }

    /// Whether the job is running, and its lease has this token.
    fn is_leased(&self, id: impl Display, token: impl Display) -> String {
        let has_id = match self.work {
            Some(work) => work.has_id(id),
            None => format!("{} = {id}::{}", self.p.id(), self.types.id),
        };
        let locks_rows = self.work.is_some_and(|work| work.locks_rows);
        let is_running = if locks_rows { "true".to_owned() } else { self.is_running_by_key() };
        format!("{has_id} and {} = {token} and {is_running}", self.claim_token())
    }

    fn is_running_by_key(&self) -> String {
        self.work.map_or_else(|| self.p.is_running_by_key(), |work| work.is_running_by_key.clone())
    }

    /// `None` if leases don't end.
    fn is_alive(&self) -> Option<String> {
        match self.work {
            Some(work) => Some(format!("not {}", work.lease_end.as_ref()?.is_over)),
            None => Some(format!("{} > now()", self.p.t(self.p.column(Role::LockedUntil)?))),
        }
    }
}
