//! Statements that finish, renew or give back claimed jobs. They find each job by primary key and change it only if the
//! caller still holds the lease.

use crate::queue::profile::JOB_ID;
use crate::queue::sql::Builder;

/// The SQL that follows `unnest(`: ids and tokens. `place` is the 1-based array position.
const PAIRS: &str = "$1::text[], $2::text[]) with ordinality as f(job, token, place)";

/// Like [`PAIRS`], with errors and delays.
const FAILURES: &str = "$1::text[], $2::text[], $3::text[], $4::float8[]) with ordinality as f(job, token, error, delay, place)";

/// Tolerance, in seconds, for adjustments to the server's clock since a claim.
const CLOCK_STEP: u32 = 10;
/// Payloads are sent in chunks of this many bytes.
const PART: u32 = 262_144;

impl Builder<'_> {
    /// Updates or deletes the jobs whose id, token and state show that the caller still holds the lease. Returns each
    /// changed job's position in the input arrays, and whether the job has now failed permanently. The position is negative
    /// if the row was locked and yet not changed, as when a trigger skips it.
    ///
    /// Rows locked by another session are skipped, which also avoids deadlocks. Waiting for one row that somebody holds
    /// in an open transaction would let the whole batch's leases expire. For jobs missing from the result,
    /// [`Builder::still`] distinguishes locked rows from lost leases.
    pub(super) fn fenced(&self, change: &str, extra: &str, input: &str, gave_up: &str) -> String {
        let p = self.p;
        let new_token = if self.goes_by_version() {
            format!(", {} as token", self.returned_token())
        } else {
            String::new()
        };
        format!(
            "with held as materialized (\n  \
               select {place}, {id} as id, f.*\n  \
               from unnest({input} join {rel} t on {is_leased}{extra}\n  \
               {lock} of t skip locked\n\
             ), did as (\n  \
               {change} held f\n  where {at}\n  returning f.place::text as place, ({gave_up}) as gave_up{new_token}\n\
             )\n\
             select * from did where {usual_path}\n\
             union all select (-f.place)::text, false{no_token} from held f where f.place::text not in (select place from did)",
            no_token = if new_token.is_empty() { "" } else { ", null" },
            // A handler may have inserted a row with a foreign key to its job. That lock conflicts only with a delete.
            lock = if change.starts_with("delete") { "for update" } else { "for no key update" },
            usual_path = self.usual_path_for_triggers(),
            place = self.place(),
            at = self.is_at("f"),
            rel = p.relation(),
            id = self.id(),
            is_leased = self.is_leased("f.job", "f.token"),
        )
    }

    /// Whether the job is running, and its lease has this token.
    fn is_leased(&self, id: &str, token: &str) -> String {
        let p = self.p;
        let (running, id_type) = (self.is_running_by_key(), &self.types.id);
        if let Some(work) = self.work {
            let running = if work.locks_rows { "true" } else { &running };
            return format!(
                "{} and {} = {token} and {running}",
                work.by_id.replace(JOB_ID, id),
                self.claim_token()
            );
        }
        format!("{} = {id}::{id_type} and {} = {token} and {running}", p.id(), p.claim_token())
    }

    /// Like [`Builder::finish`], but waits for locked rows. It locks each row once instead of twice, which saves a quarter of
    /// the work. The caller sets a very short lock timeout and then falls back to the other statement. If a row changes while
    /// it waits, the server checks the conditions again. Manual: "Read Committed Isolation Level".
    ///
    /// Returning one row per job would cost more than checking the tokens, so the result is a single row: `all`, or an
    /// array with the input positions of the changed jobs. A position is negative if a trigger has kept the job open.
    pub(super) fn finish_at_once(&self, change: &str) -> String {
        let (mut place, mut changed) = ("f.place".to_owned(), "");
        if self.p.is_hand_written() && !change.starts_with("delete") {
            // A trigger may well schedule a recurring job again.
            let is_due = match self.work {
                Some(work) => work.is_ready.clone(),
                None => format!("{} and {} <= now()", self.p.is_ready(), self.p.run_at()),
            };
            place = format!(
                "case when {} or {is_due} then -f.place else f.place end as place",
                self.is_running_by_key()
            );
            changed = " where place > 0";
        }
        format!(
            "with did as (\n  \
               {change} unnest({PAIRS}\n  where {is_leased}\n  \
               returning {place}\n\
             )\n\
             select case when (select count(*) from did{changed}) = cardinality($1::text[]) then 'all' else array(select place from did)::text end\n\
             where {usual_path}",
            usual_path = self.usual_path_for_triggers(),
            is_leased = self.is_leased("f.job", "f.token"),
        )
    }

    /// $1 ids, $2 tokens. Returns the array positions of the jobs that are still leased with their token. With `alive`,
    /// expired leases are excluded.
    pub(super) fn still(&self, alive: bool) -> String {
        let alive = if alive { self.is_alive() } else { String::new() };
        let (relation, is_leased) = (self.p.relation(), self.is_leased("f.job", "f.token"));
        format!("select f.place::text\nfrom unnest({PAIRS} join {relation} t on {is_leased}{alive}")
    }

    /// Finishes jobs. `change` is a delete for queues that keep no history, or an update.
    pub(super) fn finish(&self, change: &str) -> String {
        self.fenced(change, "", PAIRS, "false")
    }

    pub(super) fn update(&self, set: &[String]) -> String {
        format!("update {} t set {}\nfrom", self.p.relation(), set.join(", "))
    }

    pub(super) fn failed(&self) -> String {
        self.end_attempt(&self.writes().failed)
    }

    /// $1 ids, $2 tokens, $3 reasons, $4 delays in seconds. The attempt doesn't count.
    pub(super) fn defer(&self) -> String {
        self.end_attempt(&self.writes().deferred)
    }

    /// With nothing to write, it only checks that the jobs are still the worker's.
    fn end_attempt(&self, set: &[String]) -> String {
        if set.is_empty() {
            return self.still(false).replacen(PAIRS, FAILURES, 1);
        }
        let is_failed = self.work.map_or_else(|| self.p.is_failed(), |work| work.is_failed.clone());
        self.fenced(&self.update(set), "", FAILURES, &is_failed)
    }

    fn is_running_by_key(&self) -> String {
        self.work.map_or_else(|| self.p.is_running_by_key(), |work| work.is_running_by_key.clone())
    }

    pub(super) fn give_back(&self) -> String {
        self.fenced(
            &self.update(&self.writes().given_back),
            "",
            "$1::text[], $2::text[], $3::int[]) with ordinality as f(job, token, refund, place)",
            "false",
        )
    }

    /// $1 holder, $2 token, $3 and $4 ids and tokens of the jobs the worker knows it holds, $5 seconds since the claim
    /// was sent, $6 lease in seconds.
    ///
    /// Tokens aren't indexed, so the leases are found by their expiry, which is roughly known. Without a token column,
    /// any job that is leased to the worker but not listed in $3 and $4 is attributed to the lost claim.
    pub(super) fn undo_claim(&self) -> String {
        let (p, c) = (self.p, &self.p.columns);
        let Some(until) = c.locked_until.as_ref().map(|until| p.t(until)) else { return String::new() };
        let taken = match (&c.lease_token, &c.locked_by) {
            (Some(token), _) => format!("{}::text = $2", p.t(token)),
            (None, Some(holder)) => format!(
                "{}::text = $1 and not exists (select from unnest($3::text[], $4::text[]) k(id, token)\n      \
                 where k.id = {}::text and k.token = {})",
                p.t(holder),
                p.id(),
                p.token()
            ),
            (None, None) => return String::new(),
        };
        let is_taken = format!(
            "{until} <= now() + make_interval(secs => $6)\n    \
             and {until} >= now() + make_interval(secs => $6 - $5 - {CLOCK_STEP}) and {taken}"
        );
        self.give_back_where(&is_taken)
    }

    /// Gives back the running jobs that meet a condition, and counts them.
    pub(super) fn give_back_where(&self, is_taken: &str) -> String {
        let p = self.p;
        format!(
            "with held as materialized (\n  \
               select {place}, {id} as id\n  from {rel} t\n  \
               where {running} and {is_taken}\n  \
               for no key update of t\n\
             ), did as (\n  {update} held f\n  where {at}\n  returning 1\n)\n\
             select count(*)::text from did where {usual_path}",
            usual_path = self.usual_path_for_triggers(),
            place = self.place(),
            id = self.id(),
            rel = p.relation(),
            running = self.work.map_or_else(|| p.is_running(), |work| work.is_running.clone()),
            update = self.update(&self.writes().unclaimed),
            at = self.is_at("f"),
        )
    }

    /// $1 id, $2 token. Returns the payload in ordered chunks. Each row also has the total size in bytes.
    pub(super) fn payload(&self) -> String {
        let Some(payload) = &self.p.columns.payload else { return String::new() };
        self.in_chunks(&format!("textsend({}::text)", self.p.t(payload)), "$2")
    }

    pub(super) fn in_chunks(&self, bytes: &str, token: &str) -> String {
        // Without OFFSET 0 the payload would be read and converted again for each chunk.
        format!(
            "select octet_length(p.bytes), substring(p.bytes from n for {PART})\n\
             from (select {bytes} as bytes from {rel} t\n      \
                   where {is_leased} offset 0) p,\n     \
                  lateral generate_series(1, greatest(octet_length(p.bytes), 1), {PART}) n",
            rel = self.p.relation(),
            is_leased = self.is_leased("$1::text", token),
        )
    }

    pub(super) fn is_alive(&self) -> String {
        if let Some(work) = self.work {
            return work
                .lease_end
                .as_ref()
                .map_or_else(String::new, |end| format!(" and not {}", end.is_over));
        }
        self.p
            .columns
            .locked_until
            .as_ref()
            .map_or_else(String::new, |u| format!(" and {} > now()", self.p.t(u)))
    }

    /// With nothing to write, a renewal only checks that the jobs are still the worker's.
    pub(super) fn renew(&self) -> String {
        match self.writes().renewed.as_slice() {
            [] => prepared_apart(&self.still(false)),
            set => self.fenced(&self.update(set), &self.is_alive(), PAIRS, "false"),
        }
    }
}

/// A session knows its prepared statements by their text, so the same one with other parameters needs another text.
pub(super) fn prepared_apart(sql: &str) -> String {
    format!("{sql} /* with other parameters */")
}
