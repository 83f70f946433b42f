//! Claims due jobs: one short statement gives up to N of them a lease.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chrono::{DateTime, SubsecRound, Utc};

use super::claim_values::ClaimValues;
use super::whole_rows::{ClaimedRow, RowExcerpt};
use crate::model::{ErrorDetails, ScanReason};
use crate::postgres::{Error, Session, TextRow, column, random_u64};
use crate::queue::compare_ids;
use crate::queue::sql::SentRows;
use crate::queue::statement::parameters::{TOKEN, WANTED_ID};
use crate::queue::statement::{Statement, required};
use crate::queue::{Mark, Queue};

/// A claimed job, as the handler gets it.
#[derive(Clone, Debug, PartialEq)]
pub struct Job {
    /// The queue's name.
    pub queue: String,
    /// Id as text, whatever its type.
    pub id: String,
    /// Unique per job and stable across attempts, so that receivers can apply a job only once. If your own table has
    /// no column for it, it's made from the names of the database and the table, the id and the time of creation.
    pub idempotency_key: String,
    /// Identifies this claim, so that only its worker can finish the job.
    pub token: String,
    /// Type or topic.
    pub job_type: String,
    /// Raw JSON text, not sanitized for display.
    pub payload: String,
    /// Whether the payload has yet to be fetched, because it's large. That's done before a handler gets the job.
    pub is_payload_missing: bool,
    /// Message key, if the table has one.
    pub key: Option<String>,
    /// Number of this attempt, starting at 1, if the table counts attempts.
    pub attempt: Option<i64>,
    /// Attempts allowed.
    pub max_attempts: Option<i64>,
    /// When the lease ends, by the server's clock.
    pub expires: Option<DateTime<Utc>>,
    /// How long the lease lasts from now, and again after each renewal.
    pub lease: Duration,
    /// Whether an earlier lease on the job had expired.
    pub was_expired: bool,
    /// Whether the job was scheduled or is a retry, so that no wake-up announced it.
    pub was_scheduled: bool,
    /// Why the scan that found this job began.
    pub reason: Option<ScanReason>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Claim {
    /// The jobs, in due order.
    pub jobs: Vec<Job>,
    /// Jobs whose lease expired on their last attempt: marked failed, not run.
    pub gave_up: u64,
    /// The due time of each job.
    pub due: Vec<Mark>,
    /// The latest due time among the jobs.
    pub last_due: Mark,
    /// Jobs that can't be claimed because the server rejects the change, for example by a constraint or a trigger. Later
    /// claims skip them for a while.
    pub refused: Vec<(String, ErrorDetails)>,
    /// Ids of due jobs that were left, because their leases have expired so often that they may kill their worker. Each
    /// should run alone.
    pub suspects: Vec<String>,
    /// Execution time on the server, excluding network and commit.
    pub took: Duration,
    /// By id, if the queue sends rows.
    pub rows: BTreeMap<String, ClaimedRow>,
    /// Whether the jobs are in the profile's order instead.
    pub has_own_order: bool,
}

impl Claim {
    /// Adds the outcome of another statement of the same claim.
    pub(super) fn merge(&mut self, other: Self) {
        self.jobs.extend(other.jobs);
        self.due.extend(other.due);
        self.refused.extend(other.refused);
        self.rows.extend(other.rows);
        self.has_own_order |= other.has_own_order;
        self.gave_up += other.gave_up;
        self.took += other.took;
        self.last_due = self.last_due.max(other.last_due);
        self.sort();
    }

    fn sort(&mut self) {
        if self.has_own_order {
            return;
        }
        let mut all: Vec<(Mark, Job)> = self.due.drain(..).zip(self.jobs.drain(..)).collect();
        all.sort_by(|(due, job), (other_due, other)| {
            due.0.total_cmp(&other_due.0).then_with(|| compare_ids(&job.id, &other.id))
        });
        (self.due, self.jobs) = all.into_iter().unzip();
    }
}

#[derive(Clone, Debug)]
pub struct ClaimRequest {
    pub holder: String,
    pub limit: usize,
    pub lease: Duration,
    /// Skip jobs that were due before this.
    pub from: Mark,
    /// Only jobs that became due at exactly these times, in seconds since 1970. Empty: at any time.
    pub due: Vec<f64>,
    pub which: JobFilter,
    /// Skip jobs with an expired lease, if waiting jobs have an index of their own. Such a claim is faster, and an old
    /// snapshot doesn't slow it down.
    pub only_waiting: bool,
    /// A new UUID, stored with each claimed job so that [`Queue::undo_claim`] can find it if the response is lost.
    pub token: String,
}

impl ClaimRequest {
    /// A claim of jobs of all types, starting with the one that was due first.
    pub fn new(holder: &str, limit: usize, lease: Duration) -> Self {
        Self {
            holder: holder.to_owned(),
            limit,
            lease,
            from: Mark::HEAD,
            due: Vec::new(),
            which: JobFilter::default(),
            only_waiting: false,
            token: new_token(),
        }
    }

    pub(super) fn values<'a>(
        &'a self,
        skipped_ids: &'a [&'a str],
        types: &'a [&'a str],
    ) -> ClaimValues<'a> {
        ClaimValues {
            limit: self.limit,
            holder: &self.holder,
            lease: self.lease,
            token: &self.token,
            mark: self.from,
            due_times: &self.due,
            skipped_ids,
            types,
            only_small: self.which.only_small,
            ..ClaimValues::default()
        }
    }
}

/// Selects the jobs that a claim may take. The claim doesn't lock any other jobs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JobFilter {
    /// Only these types; `None`: all.
    pub types: Option<Vec<String>>,
    pub except: Vec<String>,
    /// Only jobs whose payload is small enough to be sent with the claim.
    pub only_small: bool,
    /// Skip the jobs with these ids.
    pub except_ids: Vec<String>,
}

impl JobFilter {
    pub(super) fn skipped_ids<'a>(&'a self, refused: &'a [String]) -> Vec<&'a str> {
        self.except_ids.iter().chain(refused).map(String::as_str).collect()
    }

    /// The types to pass as a parameter. `true`: only these are wanted; `false`: all but these.
    pub(super) fn types(&self) -> (Vec<&str>, bool) {
        let Some(wanted) = &self.types else {
            return (self.except.iter().map(String::as_str).collect(), false);
        };
        let wanted: BTreeSet<&str> = wanted.iter().map(String::as_str).collect();
        (wanted.into_iter().filter(|t| !self.except.iter().any(|e| e == t)).collect(), true)
    }
}

/// A random UUID, version 4.
fn new_token() -> String {
    let (a, b) = (random_u64(), random_u64());
    let (high, low) = (a & !0xf000 | 0x4000, b & (u64::MAX >> 2) | 1 << 63);
    let hex = format!("{high:016x}{low:016x}");
    format!("{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum NextDue {
    /// A job is due. It became due after the claim, or another session has locked it.
    DueNow,
    In(Duration),
    /// No job is waiting or running.
    Nothing,
}

/// Where the rows of a claim have each job's values. Looking them up by name in every row would cost more than reading them.
struct JobColumns {
    id: usize,
    token: usize,
    job_type: usize,
    payload: usize,
    is_payload_missing: usize,
    key: usize,
    idempotency_key: usize,
    attempts: usize,
    max_attempts: usize,
    expired: usize,
    timed: usize,
    due: usize,
}

impl JobColumns {
    fn of(line: &TextRow) -> Self {
        Self {
            id: line.place_of("id"),
            token: line.place_of("token"),
            job_type: line.place_of("job_type"),
            payload: line.place_of("payload"),
            is_payload_missing: line.place_of("is_payload_missing"),
            key: line.place_of("key"),
            idempotency_key: line.place_of("idempotency_key"),
            attempts: line.place_of("attempts"),
            max_attempts: line.place_of("max_attempts"),
            expired: line.place_of("expired"),
            timed: line.place_of("timed"),
            due: line.place_of("due"),
        }
    }
}

/// Timeout between two chunks of a payload. The whole transfer has no limit, since it depends on the network's speed.
const STANDSTILL: Duration = Duration::from_secs(30);

impl Queue {
    /// Claims up to `request.limit` due jobs. In a table that counts crashes, at most one of them is a
    /// [suspect](Claim::suspects). If the session is lost, the server may have claimed jobs or may still do so: see
    /// [`Queue::undo_claim`].
    #[cfg(feature = "internals")]
    pub async fn claim_with(&self, session: &Session, request: &ClaimRequest) -> Result<Claim, Error> {
        let mut claim = self.claim_unsuspected(session, request).await?;
        let most =
            if self.plain_table().is_some_and(|table| table.counts_crashes()) { 1 } else { request.limit };
        let suspects: Vec<String> = claim.suspects.drain(..most.min(claim.suspects.len())).collect();
        for id in suspects {
            match self.claim_by_id(session, request, &id).await {
                Ok(one) => claim.merge(one),
                Err(e) if claim.jobs.is_empty() || e.is_session_lost() => return Err(e),
                // Don't lose the jobs that were claimed already.
                Err(_) => break,
            }
        }
        Ok(claim)
    }

    /// Claims one job if it's due, even if it's a suspect. Ignores the request's filter and limit.
    pub(crate) async fn claim_by_id(
        &self,
        session: &Session,
        request: &ClaimRequest,
        id: &str,
    ) -> Result<Claim, Error> {
        let values = ClaimValues { limit: 1, mark: Mark::HEAD, wanted_id: id, ..request.values(&[], &[]) };
        let mut claim = match self.run_claim(session, &self.inner.sql.claim_one, values).await {
            Err(e) if e.is_about_a_row() => {
                self.inner.refused.add([id.to_owned()].into_iter());
                Claim { refused: vec![(id.to_owned(), e.details())], ..Claim::default() }
            }
            claimed => claimed?,
        };
        claim.jobs.iter_mut().for_each(|job| job.lease = request.lease);
        Ok(claim)
    }

    /// Like [`Queue::claim_with`], but leaves all suspects to the caller.
    pub(crate) async fn claim_unsuspected(
        &self,
        session: &Session,
        request: &ClaimRequest,
    ) -> Result<Claim, Error> {
        if self.locks_rows() {
            return Err(Error::NotApplicable("only a worker can hold a job by a row lock".to_owned()));
        }
        let (postponed, now) = (&self.inner.postponed, Instant::now());
        if postponed.rest(now).is_some() {
            return Ok(Claim::default());
        }
        let held_back = self.held_back_ids();
        let skipped = request.which.skipped_ids(&held_back);
        let (types, is_typed) = request.which.types();
        let mut values = request.values(&skipped, &types);
        let looks_for_postponed = request.due.is_empty() && postponed.has_due_job(now);
        if looks_for_postponed || self.passes_over_jobs() {
            values.mark = Mark::HEAD;
        }
        if let Some(claim) = self.claim_listed(session, request, values, is_typed).await? {
            return Ok(claim);
        }
        let sql = &self.inner.sql;
        let claim = match (request.due.is_empty(), request.only_waiting, is_typed) {
            (false, _, false) => &sql.claim_due_at,
            (false, _, true) => &sql.claim_due_at_types,
            (true, true, false) => &sql.claim_waiting,
            (true, true, true) => &sql.claim_waiting_types,
            (true, false, false) => &sql.claim,
            (true, false, true) => &sql.claim_types,
        };
        let pick = if is_typed { &sql.pick_types } else { &sql.pick };
        let claimed = self.run_claim(session, claim, values).await;
        let mut claim = match claimed {
            // One bad row must not block the others, so find out which it is.
            Err(e) if e.is_about_a_row() => self.claim_singly(session, required(pick)?, values, e).await?,
            claimed => claimed?,
        };
        self.inner.upcoming.note_claim(claim.jobs.len() >= request.limit, claim.took);
        if looks_for_postponed && claim.jobs.len() < request.limit {
            postponed.forget_due(now);
        }
        claim.jobs.iter_mut().for_each(|job| job.lease = request.lease);
        Ok(claim)
    }

    /// Whether due jobs may be below the mark: those that a list lacks, or that share the id of a running job.
    fn passes_over_jobs(&self) -> bool {
        self.lists_ids() || self.may_repeat_ids()
    }

    /// `None` if the list of upcoming jobs has none to take.
    async fn claim_listed(
        &self,
        session: &Session,
        request: &ClaimRequest,
        values: ClaimValues<'_>,
        is_typed: bool,
    ) -> Result<Option<Claim>, Error> {
        self.list_upcoming(session, values, is_typed).await?;
        let upcoming = &self.inner.upcoming;
        for misses in 0.. {
            let ids = upcoming.first(request.limit, misses);
            if ids.is_empty() {
                break;
            }
            let list = Vec::from_iter(ids.iter().map(String::as_str));
            let values = ClaimValues { wanted_ids: &list, ..values };
            let mut claim = match self.run_claim(session, self.claim_listed_sql(is_typed), values).await {
                // A claim without the list finds out which row it is.
                Err(e) if e.is_about_a_row() => {
                    upcoming.forget();
                    break;
                }
                claimed => claimed?,
            };
            if claim.jobs.is_empty() && claim.suspects.is_empty() && claim.gave_up == 0 {
                upcoming.pass(&ids);
                continue;
            }
            for job in &mut claim.jobs {
                job.lease = request.lease;
            }
            if let Some(last) = ids.iter().rfind(|id| claim.jobs.iter().any(|job| job.id == **id)) {
                upcoming.skip_to(last);
            }
            return Ok(Some(claim));
        }
        Ok(None)
    }

    pub(super) async fn run_claim(
        &self,
        session: &Session,
        claim: &Option<Statement>,
        values: ClaimValues<'_>,
    ) -> Result<Claim, Error> {
        Ok(self.read_claim(&required(claim)?.text_rows(session, &values.named()).await?))
    }

    pub(super) fn read_claim(&self, lines: &[TextRow]) -> Claim {
        let has_own_order = self.work_sql().is_some_and(|work| work.own_order.is_some());
        let attempt_limit = self.profile().layout().and_then(|layout| layout.stated_limit());
        let mut claim = Claim { has_own_order, ..Claim::default() };
        // The values of the whole claim are in each row, or in one row without a job.
        let Some(of_claim) = lines.iter().find(|line| line.text_in("took").is_some()) else { return claim };
        if let Some(suspects) = of_claim.text_in("suspects") {
            claim.suspects = serde_json::from_str(suspects).unwrap_or_default();
        }
        claim.gave_up = of_claim.number_in("gave_up").unwrap_or(0);
        claim.took =
            Duration::try_from_secs_f64(of_claim.number_in("took").unwrap_or(0.0)).unwrap_or_default();
        // `None` for infinity and dates outside chrono's range
        let mut expires = of_claim
            .number_in("until")
            .and_then(|s: f64| DateTime::from_timestamp_micros((s * 1e6) as i64));
        if self.profile().is_hand_written() {
            // As it was written.
            expires = expires.map(|end| end.trunc_subsecs(3));
        }
        let at = JobColumns::of(of_claim);
        for line in lines {
            let (Some(id), Some(token)) = (line.cell(at.id), line.cell(at.token)) else { continue };
            let text = |column: usize| line.cell(column).map(str::to_owned);
            let attempts: Option<i64> = line.number(at.attempts);
            let mut is_payload_missing = line.is_true(at.is_payload_missing);
            if self.inner.types.sent_rows != SentRows::default() {
                let row = ClaimedRow {
                    json: line.text_in("whole_row").map(str::to_owned),
                    before: line.text_in("row_before").and_then(RowExcerpt::parse),
                };
                // A large row is fetched together with the payload.
                is_payload_missing |= self.sends_rows() && row.json.is_none();
                claim.rows.insert(id.to_owned(), row);
            }
            let job = Job {
                queue: self.name().to_owned(),
                id: id.to_owned(),
                idempotency_key: text(at.idempotency_key)
                    .unwrap_or_else(|| format!("{}/{id}", self.name())),
                token: token.to_owned(),
                job_type: text(at.job_type).unwrap_or_default(),
                payload: text(at.payload).unwrap_or_default(),
                is_payload_missing,
                key: text(at.key),
                // Add 1 for this attempt, unless the claim has counted it.
                attempt: match self.profile().attempts_count() {
                    crate::queue::profile::AttemptsCount::Claims if !self.locks_rows() => attempts,
                    _ => attempts.map(|a| a + 1),
                },
                max_attempts: line.number(at.max_attempts).or(attempt_limit.map(i64::from)),
                expires,
                lease: Duration::ZERO,
                was_expired: line.is_true(at.expired),
                was_scheduled: line.is_true(at.timed),
                reason: None,
            };
            let due: f64 = line.number(at.due).unwrap_or(f64::NEG_INFINITY);
            claim.last_due = claim.last_due.max(Mark(due));
            claim.due.push(Mark(due));
            claim.jobs.push(job);
        }
        claim.sort();
        claim
    }

    /// Fetches the payload of a claimed job. `None` if the caller has lost the lease.
    ///
    /// Fails if the server can't send the payload, or if no data arrives for 30 seconds.
    pub async fn payload(&self, session: &Session, id: &str, token: &str) -> Result<Option<String>, Error> {
        let Some(chunks) = &self.inner.sql.payload else { return Ok(Some(String::new())) };
        let payload = Self::fetch_chunks(session, chunks, id, token).await?;
        let text = payload.map(String::from_utf8).transpose();
        text.map_err(|_| Error::Value("the payload isn't valid UTF-8".to_owned()))
    }

    /// Null is empty. `None` if the caller has lost the lease.
    pub(super) async fn fetch_chunks(
        session: &Session,
        chunks: &Statement,
        id: &str,
        token: &str,
    ) -> Result<Option<Vec<u8>>, Error> {
        let mut bytes: Option<Vec<u8>> = None;
        let params = chunks.bind(&[WANTED_ID.is(&id), TOKEN.is(&token)])?;
        session
            .each_row(chunks.text(), &params, STANDSTILL, |row| {
                let size = usize::try_from(column::<Option<i32>>(row, "size")?.unwrap_or(0)).unwrap_or(0);
                let all = bytes.get_or_insert_with(|| Vec::with_capacity(size));
                all.extend_from_slice(column::<Option<&[u8]>>(row, "chunk")?.unwrap_or_default());
                Ok(())
            })
            .await?;
        Ok(bytes)
    }

    /// Finds out when a claim with these options could next take a job. Locks no rows.
    pub async fn next_due(
        &self,
        session: &Session,
        from: Mark,
        which: &JobFilter,
        only_waiting: bool,
    ) -> Result<NextDue, Error> {
        if let Some(wait) = self.wait_for_first_job() {
            return Ok(NextDue::In(wait));
        }
        let held_back = self.held_back_ids();
        let skipped = which.skipped_ids(&held_back);
        let (types, is_typed) = which.types();
        let sql = &self.inner.sql;
        let earliest = match (only_waiting, is_typed) {
            (false, false) => &sql.earliest,
            (false, true) => &sql.earliest_types,
            (true, false) => &sql.earliest_waiting,
            (true, true) => &sql.earliest_waiting_types,
        };
        let values = ClaimValues {
            mark: if self.passes_over_jobs() { Mark::HEAD } else { from },
            skipped_ids: &skipped,
            types: &types,
            only_small: which.only_small,
            ..ClaimValues::default()
        };
        let lines = required(earliest)?.text_rows(session, &values.named()).await?;
        let in_table = match lines.first().map(|line| line.number_in::<f64>("seconds").unwrap_or(0.0)) {
            None => NextDue::Nothing,
            Some(seconds) if seconds <= 0.0 => NextDue::DueNow,
            Some(seconds) => NextDue::In(Duration::from_secs_f64(seconds.min(86_400.0))),
        };
        Ok(self.inner.postponed.next_due(in_table, Instant::now()))
    }
}
