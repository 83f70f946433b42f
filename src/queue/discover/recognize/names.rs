//! Guesses the meaning of each column from its name and type.
//!
//! If no column has a usual name for the job's type, pgwake takes a text column that ends in `type` or `kind`, is filled in
//! every sampled row, and has repeated values. It never takes one that names an error, a result, content, a user or a file.

use crate::queue::profile::{Column, Kind, Layout, Role, Shape, squash, usual_state};

/// Whether a name fits one of these patterns, which are separated by spaces. A pattern is made of parts that `+`
/// joins. Each must begin a word of the name: `^` at its start, `$` at its end, `!` not at all. Case and underscores don't count.
pub(in crate::queue) fn fits(name: &str, patterns: &str) -> bool {
    place(name, patterns).is_some()
}

/// The position of the first pattern that fits.
fn place(name: &str, patterns: &str) -> Option<usize> {
    let squashed = squash(name);
    let has = |part: &str| match (part.strip_prefix('^'), part.strip_suffix('$')) {
        (Some(start), Some(_)) => squashed == start.trim_end_matches('$'),
        (Some(start), None) => squashed.starts_with(start),
        (None, Some(end)) => squashed.ends_with(end),
        (None, None) => squashed.contains(part),
    };
    let holds = |part: &str| match part.strip_prefix('!') {
        Some(part) => !has(part),
        None => has(part) && (part.contains(['^', '$']) || begins_word(name, part)),
    };
    patterns.split(' ').position(|pattern| pattern.split('+').all(holds))
}

/// Whether a word begins with this part, so that `blocked` isn't `locked`. Words may be joined without any mark, as in
/// `islocked`. So only what can't be a word of its own rules the part out.
fn begins_word(name: &str, part: &str) -> bool {
    const PREFIXES: [&str; 14] =
        ["un", "re", "in", "en", "de", "ab", "up", "con", "pre", "dis", "non", "mis", "thres", "coun"];
    let mut letters = String::new();
    let mut word_starts = vec![0];
    let mut last = ' ';
    for c in name.chars() {
        if c.is_alphanumeric() {
            if !last.is_alphanumeric() || c.is_uppercase() && !last.is_uppercase() {
                word_starts.push(letters.len());
            }
            letters.extend(c.to_lowercase());
        }
        last = c;
    }
    letters.match_indices(part).any(|(at, _)| {
        let start = word_starts.iter().rfind(|start| **start <= at).unwrap_or(&0);
        let before = &letters[*start..at];
        // As in `nretries` and `email`.
        ["", "n", "e"].contains(&before) || before.len() > 1 && !PREFIXES.contains(&before)
    })
}

const LEASE: &str = "lock+!block lease claim reserv process hold held visib invisib hidden ownership acquir picked taken checkedout";
const END: &str = "until expir timeout deadline till$ end$ endsat$ endat$";
/// A time that says nothing about the state of a job.
const ASIDE: &str =
    "updat modif chang heartbeat prev ^first ^latest+!attempt ^last+!lock+!attempt+!tried+!start+!claim";
const HEARTBEAT: &str = "heartbeat ^lastbeat ^beatat keepalive aliveat lastalive ^lastping ^pingedat";
const UPDATED: &str = "^stat+chang ^stat+updat ^updat ^modif ^lastupdat ^lastmodif ^changed ^date+updat ^date+modif ^time+updat \
                       ^mtime$";
const EXPIRY: &str = "expir deadline ttl valid keep retain purge timeout";
const DUE: &str = "^next runat runafter runon schedul availab notbefore execute+!executed executiontime processat \
                   processafter retry+!last ^due+!date visible invisible ^vt$ ^eta$ delay readyat eligib backoff waituntil \
                   deliverat performat fireat sendat publishat dispatchat attemptat+!^last+!^latest after$ ^sendon$ \
                   triggerat triggertime wakeat wakeup deferuntil deferredto deferreduntil plannedat";
/// A date with such a name may be the due time, if no time is.
const DUE_DAY: &str =
    "^senddate$ ^rundate$ ^duedate$ ^processon$ ^processdate$ ^deliveron$ ^executiondate$";
const LOCKED: &str = "lock+!block+!unlock claim reserv picked taken acquir fetched leased dequeu checkedout pulled \
                      runningsince processingat processingsince processingstart";
const STARTED: &str =
    "started ^starttime$ began begun runningat lastattempt latestattempt lasttried attemptedat";
const SENT: &str = "sent+!consent+!present sended published dispatched relayed delivered";
const DONE: &str = "processed complet ^done doneat handled consumed acked acknowledged executed synced";
const SUCCESS: &str = "succe";
/// Names of markers that end a job in some other way.
const OUT: &str =
    "archiv skip expired suppress paus ignor disabl invalid parked quarantin supersed abort obsolete";
const FINISHED: &str = "finish endedat ^endtime$ finalized";
const FAILED: &str = "fail dead+!deadline discard errored abandon gaveup poison";
const CREATED: &str = "creat insert enqueu queued added occurred submitted received requested publication \
                       ^timestamp$ ^ts$ ^ctime$";
/// Times of the row itself, whose names don't say whether it was added or changed then.
pub(super) const OF_ROW: &str =
    "^time$ ^date$ ^datetime$ ^dt$ ^at$ ^when$ ^stamp ^tstamp$ ^touched ^saved ^written ^since$";
/// Names of numbers that may count from 1970.
const EPOCH: &str = "at$+!format$+!repeat$ atms$ on$+!version$+!duration$+!position$+!partition$+!iteration$+!revision$ time$ \
                     timems$ until$ untilms$ after$ epoch unix millis edts$ timestamp ^vt$ ^created$ expires$ expiry$ ^time+ed$";
/// The same for numbers that are too wide to be meant as flags.
const WIDE_EPOCH: &str = "^scheduled$ ^eta$ ^due$ ^enqueued$ ^inserted$ ^nextrun$ ^notbefore$";
/// Flags for a failure, which may not be the last one.
pub(super) const ERROR_FLAG: &str =
    "^error$ ^iserror$ ^haserror ^haderror ^inerror$ ^errorflag$ errored ^failure$";

const CANCELLED: &str = "cancel aborted revoked abort+request stop+request kill+request";
/// Such a name is a setting for cancelling, or is about something else that's cancelled.
const NOT_CANCELLED: &str = "able ^cancancel allow auto ^un ^not ^no after until deadline expir timeout schedul ^next ^last \
                             ^cancelon cancelif cancelwhen prev others notif mail sent ^iscancellation$ periodend";

const NEGATED: &str = "^un ^isun ^not ^isnot ^should ^can ^auto ^allow";
const COUNT: &str = "attempt reattempt redeliverycount retr tries trycount sendcount failcount failurecount failures errorcount deliverycount \
                     receivecount readct runcount";
const LIMIT: &str = "max limit";
const LEFT: &str = "left remain";
const NO_COUNT: &str = "delay interval backoff after at$ ms$ sec id$ policy";

const HOLDER: &str = "lockedby lockby claimedby leasedby takenby pickedby reservedby processingby heldby \
                      acquiredby lockowner leaseowner claimowner leaseholder lockholder worker+!type+!class+!pool \
                      consumerid processorid executor runnerid instanceid nodeid ^owner$ ^pid$ lockpid";
const TOKEN: &str = "leasetoken claimtoken locktoken claimid leaseid lockid fencing";
const ERROR: &str = "lasterror errormessage errormsg ^error$ lastfailure failurereason failreason failedreason \
                     failuremessage exception errmsg lasterr error";
const PAYLOAD: &str = "payload args argument params serialized ^data$ jobdata taskdata eventdata body ^message$ \
                       content+!type ^input ^event$";
const JOB_TYPE: &str = "jobtype ^type$ ^kind$ topic ^task$ taskname tasktype jobname jobclass jobkind eventtype \
                        eventname messagetype handler ^queue$ queuename destination routingkey ^name$";

const VAGUE_TYPE: &str =
    "^class$ classname$ taskslug jobslug workflowslug ^slug$ ^job$ ^action$ ^command$ ^method$ ^function";
/// Ends like a type, as `operation_type` does.
const LOOSE_TYPE: &str = "type$ kind$";
/// The type of an error, a result, content, a user or a file.
const OTHER_TYPE: &str = "err exception fail fault result outcome response status content mime media payload body data \
                          encoding format user owner actor account customer creator author sender recipient file attachment \
                          document image";
/// Columns that make a table worth a closer look, as a regular expression for the server.
pub(super) const TELLING_COLUMNS: &str = "stat(us|e)|attempt|retr|tries|lock|lease|claim|reserved|payload|error|\
                                          process|publish|sent|dispatch|complet|finish|done|run_?a|schedul|availab";

pub(super) fn is_expiry(name: &str) -> bool {
    fits(name, EXPIRY)
}

/// Whether a claim or a delay may move this time ahead to hide a row, as with `timeout`. It then starts as the present.
pub(super) fn may_hide_row(column: &Column) -> bool {
    const PRESENT: &str =
        "now currenttimestamp localtimestamp clocktimestamp statementtimestamp transactiontimestamp";
    let is_present = column.default.as_deref().is_some_and(|sql| fits(sql, PRESENT) && !sql.contains('+'));
    is_present && may_hold_times(column) && !fits(&column.name, "expir ttl keep retain purge")
}

pub(super) fn is_aside(name: &str) -> bool {
    fits(name, ASIDE)
}

pub(super) fn is_sent(name: &str) -> bool {
    fits(name, SENT)
}

/// Whether a time or a flag says that a job was cancelled, or should be.
pub(in crate::queue) fn is_cancel_mark(column: &Column) -> bool {
    if !fits(&column.name, CANCELLED) || fits(&column.name, NOT_CANCELLED) {
        return false;
    }
    let is_flag = column.kind == Kind::Bool && column.default_value().as_deref() != Some("true");
    is_flag || column.is_number_flag() || may_hold_times(column) && starts_unset(column)
}

/// Whether a time or a flag is named after something that a worker does with a job.
pub(in crate::queue) fn is_step_of_work(column: &Column) -> bool {
    let steps =
        [LOCKED, STARTED, HEARTBEAT, FAILED, DONE, FINISHED, "lasterror processing running inprogress"];
    let is_setting =
        column.kind == Kind::Bool && fits(&column.name, "on+!done$ enable allow should auto notif");
    (may_hold_times(column) || column.kind == Kind::Bool)
        && !is_setting
        && (is_lease_end(&column.name) || steps.iter().any(|patterns| fits(&column.name, patterns)))
}

/// Whether a column may name a worker. Only its values can confirm that.
pub(in crate::queue) fn may_name_worker(column: &Column) -> bool {
    const VAGUE: &str = "handl runner owner holder agent node host machine server pod instance process consumer \
                         daemon dispatcher thread claim lock+!key lease assign runby runningon startedby executedby";
    matches!(column.kind, Kind::Text | Kind::Uuid | Kind::Integer | Kind::Other)
        && !may_hold_times(column)
        && (fits(&column.name, HOLDER) || fits(&column.name, VAGUE))
}

pub(super) fn is_lock_time(column: &Column) -> bool {
    may_hold_times(column) && fits(&column.name, LOCKED)
}

/// Whether it holds the time of something that happened to a job after its creation.
pub(super) fn records_change(column: &Column) -> bool {
    let names = ["updat modif chang ^last", STARTED, LOCKED, FAILED, DONE, FINISHED];
    may_hold_times(column)
        && !is_lease_end(&column.name)
        && names.iter().any(|patterns| fits(&column.name, patterns))
}

pub(in crate::queue) fn is_lease_end(name: &str) -> bool {
    fits(name, LEASE) && fits(name, END)
}

/// Whether a column may hold times. For a number, its values decide later.
pub(in crate::queue) fn may_hold_times(column: &Column) -> bool {
    if !column.kind.is_number() {
        return column.kind.is_time();
    }
    let is_wide = column.kind == Kind::Number || column.type_name == "bigint";
    fits(&column.name, EPOCH)
        || ends_with_ts(&column.name)
        || has_epoch_default(column)
        || is_wide && fits(&column.name, WIDE_EPOCH)
}

/// Whether `ts` is a word of its own, and not the end of a plural such as `attempts`.
fn ends_with_ts(name: &str) -> bool {
    const JOINED: &str = "lockts$ runts$ duets$ startts$ endts$ nextts$ retryts$ attemptts$ createts$ updatets$ sentts$ donets$";
    let last_word = name.rsplit(|c: char| !c.is_alphanumeric()).next().unwrap_or_default();
    let is_camel_case = ["Ts", "TS"]
        .iter()
        .any(|end| last_word.strip_suffix(end).is_some_and(|rest| rest.ends_with(char::is_lowercase)));
    last_word.eq_ignore_ascii_case("ts") || is_camel_case || fits(name, JOINED)
}

/// Whether a column may hold times, and has no role that rules this out. A column of the key may have a second role.
pub(super) fn may_hold_times_in(layout: &Layout, column: &Column) -> bool {
    let has_other_role =
        layout.roles().any(|(role, name)| name == column.name && !role.is_time() && role != Role::Id);
    may_hold_times(column) && !has_other_role
}

/// The time of a row's last run, if the row is rescheduled after each.
pub(in crate::queue) fn last_run(shape: &Shape) -> Option<&Column> {
    const RUN: &str =
        "run ran execut succe finish complet done process fetch sync poll check crawl refresh";
    let is_of_run = |column: &&Column| {
        may_hold_times(column)
            && fits(&column.name, "^last ^latest ^prev")
            && !fits(&column.name, "fail error")
    };
    let found = shape
        .columns
        .iter()
        .filter(is_of_run)
        .filter_map(|column| Some((place(&column.name, RUN)?, column)));
    found.min_by_key(|(place, _)| *place).map(|(_, column)| column)
}

/// The columns that count a row's failures. A count of all its runs isn't among them.
pub(in crate::queue) fn failure_counts<'a>(shape: &'a Shape, layout: &Layout) -> Vec<&'a Column> {
    let counts_failures = |column: &&Column| {
        let is_named = fits(&column.name, "fail error") && !fits(&column.name, "code status max limit id$");
        let is_attempts = layout.is(&column.name, &[Role::Attempts]) && !fits(&column.name, "runcount");
        column.kind == Kind::Integer && !may_hold_times_in(layout, column) && (is_named || is_attempts)
    };
    shape.columns.iter().filter(counts_failures).collect()
}

/// For a text, whose values decide.
pub(super) fn is_named_like_a_time(column: &Column) -> bool {
    let last_word = column.name.rsplit(|c: char| !c.is_alphanumeric()).next().unwrap_or_default();
    // Without its own word, `on` would also fit `reason` and `description`.
    let ends_with_on =
        last_word.eq_ignore_ascii_case("on") || fits(last_word, "edon$") || last_word.ends_with("On");
    column.labels.is_empty()
        && (ends_with_on
            || fits(
                &column.name,
                "at$+!format+!chat+!seat+!lat$ time$ date$+!candidate until$ after$ utc$ timestamp ^ts$ ^created$ ^updated$ ^modified$ expires$ expiry$ ^eta$ ^due$ ^nextrun$ ^nextretry$ ^nextattempt$",
            ))
}

/// Whether a number starts out as the present. An id that's made from the time doesn't count.
pub(super) fn has_epoch_default(column: &Column) -> bool {
    !fits(&column.name, "id$ version")
        && column.default.as_deref().is_some_and(|sql| fits(sql, "epoch+now epoch+timestamp"))
}

/// The column that counts the attempts that a job has left.
pub(super) fn attempts_left(shape: &Shape) -> Option<&Column> {
    shape.columns.iter().find(|c| c.kind == Kind::Integer && fits(&c.name, COUNT) && fits(&c.name, LEFT))
}

pub(in crate::queue::discover) fn priority(shape: &Shape) -> Option<&Column> {
    shape.columns.iter().find(|column| fits(&column.name, "priority$ ^prio$"))
}

/// A flag that says whether a job that has ended was a success.
pub(super) fn success_flag(shape: &Shape) -> Option<&Column> {
    shape.columns.iter().find(|c| c.kind == Kind::Bool && fits(&c.name, SUCCESS) && !fits(&c.name, NEGATED))
}

/// Whether a column may mark rows that no worker takes, for a reason that has no role.
pub(super) fn may_take_rows_out(column: &Column) -> bool {
    (column.kind == Kind::Bool || column.kind.is_time() && starts_unset(column))
        && fits(&column.name, OUT)
        && !is_cancel_mark(column)
}

/// Whether it's the time of something that may have ended a job, such as `resolved_at`.
pub(super) fn is_unexplained_event(column: &Column) -> bool {
    let is_of_attempt = fits(&column.name, "attempt tried retr start")
        || fits(&column.name, CREATED)
        || is_lock_time(column);
    starts_unset(column)
        && fits(&column.name, "edat$ edon$ ed$ edtime$")
        && !is_of_attempt
        && !may_take_rows_out(column)
}

/// Times such as `last_finished_at`. A recurring job has one, and may be due again.
pub(super) fn last_ends<'a>(shape: &'a Shape, layout: &Layout) -> Vec<&'a Column> {
    let is_end = |column: &&Column| {
        may_hold_times(column)
            && starts_unset(column)
            && [FINISHED, DONE, SUCCESS].iter().any(|ends| fits(&column.name, ends))
    };
    shape.columns.iter().filter(is_end).filter(|column| !layout.uses(&column.name)).collect()
}

/// The columns that may have a job's type, the most likely name first. Only the rows can speak for the last ones.
pub(super) fn type_columns<'a>(shape: &'a Shape, layout: &Layout) -> Vec<&'a Column> {
    let patterns = format!("{JOB_TYPE} {VAGUE_TYPE}");
    let mut found = Vec::new();
    for column in shape.columns.iter().filter(|column| matches!(column.kind, Kind::Text | Kind::Enum)) {
        if layout
            .roles()
            .all(|(role, name)| name != column.name || matches!(role, Role::JobType | Role::Id))
        {
            found.extend(place(&column.name, &patterns).map(|place| (place, column)));
        }
    }
    found.sort_by_key(|(place, _)| *place);
    found.into_iter().map(|(_, column)| column).collect()
}

/// The columns that only end like a type. Empty if a better name gives the type.
pub(super) fn loose_type_columns<'a>(shape: &'a Shape, layout: &Layout) -> Vec<&'a Column> {
    let is_loose = |column: &&Column| {
        matches!(column.kind, Kind::Text | Kind::Enum)
            && !layout.uses(&column.name)
            && fits(&column.name, LOOSE_TYPE)
            && !fits(&column.name, OTHER_TYPE)
    };
    if layout.has(Role::JobType) { Vec::new() } else { shape.columns.iter().filter(is_loose).collect() }
}

/// The columns without a role that may say that a row is over.
pub(in crate::queue) fn out_marks(shape: &Shape, layout: &Layout) -> Vec<String> {
    let is_event = |column: &Column| {
        may_hold_times(column) && is_unexplained_event(column) && !fits(&column.name, FAILED)
    };
    let marks = shape.columns.iter().filter(|column| may_take_rows_out(column) || is_event(column));
    marks.filter(|column| !layout.uses(&column.name)).map(|column| column.name.clone()).collect()
}

/// Gives roles to the columns. Without `with_status`, only marker columns say what state a row is in.
pub(super) fn assign(shape: &Shape, with_status: bool) -> Layout {
    let (schema, table) = (Some(shape.schema.clone()), shape.table.clone());
    let layout = Layout { schema, table, is_guessed: true, strict: true, ..Layout::default() };
    let mut roles = Roles { shape, layout };
    shape.key.iter().for_each(|name| roles.layout.add(Role::Id, name));
    if shape.key.is_empty() {
        roles.take(Role::Id, "^id$", |_| true);
    }
    if let Some(status) = state_column(shape).filter(|_| with_status) {
        roles.layout.add(Role::Status, &status.name);
    }
    for mark in shape.columns.iter().filter(|column| is_cancel_mark(column)) {
        roles.layout.add(Role::CancelledAt, &mark.name);
    }
    roles.take_times();
    roles.take_booleans();
    roles.take_others();
    roles.layout
}

fn state_column(shape: &Shape) -> Option<&Column> {
    const OF_OTHERS: &str =
        "http response code prev last old reason statusmessage detail text payment order";
    let usual_words = |column: &Column| {
        let default = column.default_value();
        let words = column.labels.iter().chain(&column.common).chain(&default);
        words.filter(|word| usual_state(word).is_some()).count()
    };
    let is_exact = |column: &Column| fits(&column.name, "^status$ ^state$");
    let can_be = |column: &&Column| {
        if column.refers_to.is_some() && fits(&column.name, "^status ^state+!statement") {
            return true;
        }
        let is_of_others =
            fits(&column.name, OF_OTHERS) && (column.kind == Kind::Integer || usual_words(column) < 2);
        let fits_kind = matches!(column.kind, Kind::Text | Kind::Enum | Kind::Integer);
        let is_named = fits(&column.name, "status state+!statement stage phase") && !is_of_others;
        is_named && (fits_kind || is_exact(column) && column.kind == Kind::Bool)
    };
    let weight = |column: &&Column| {
        (
            !fits(&column.name, OF_OTHERS),
            usual_words(column).min(2),
            is_exact(column),
            column.kind != Kind::Integer,
        )
    };
    shape.columns.iter().rev().filter(can_be).max_by_key(weight)
}

struct Roles<'a> {
    shape: &'a Shape,
    layout: Layout,
}

impl<'a> Roles<'a> {
    /// A column of the key may have a second role.
    fn free(&self) -> impl Iterator<Item = &'a Column> + use<'a, '_> {
        let is_free =
            |name: &str| self.layout.roles().all(|(role, taken)| taken != name || role == Role::Id);
        self.shape.columns.iter().filter(move |column| is_free(&column.name))
    }

    /// Gives the role to the column that fits the earliest pattern, unless the role is taken.
    fn take(&mut self, role: Role, patterns: &str, accepts: impl Fn(&Column) -> bool) {
        let fitting = self.free().filter(|column| accepts(column));
        let fitting = fitting.filter_map(|column| Some((place(&column.name, patterns)?, column)));
        let best = fitting.min_by_key(|(place, _)| *place);
        if let Some((_, column)) = best.filter(|_| !self.layout.has(role)) {
            self.layout.add(role, &column.name);
        }
    }

    fn take_times(&mut self) {
        let is_time = |c: &Column| may_hold_times(c) && !is_aside(&c.name);
        let is_event = |c: &Column| is_time(c) && !is_expiry(&c.name) && !is_lease_end(&c.name);
        let is_marker = |c: &Column| is_event(c) && !fits(&c.name, "^next schedul") && starts_unset(c);
        let has_status = self.layout.has(Role::Status);
        self.take(Role::HeartbeatAt, HEARTBEAT, |c| {
            may_hold_times(c) && !fits(&c.name, END) && !fits(&c.name, DUE)
        });
        self.take(Role::UpdatedAt, UPDATED, may_hold_times);
        self.take(Role::LockedUntil, LEASE, |c| is_time(c) && is_lease_end(&c.name));
        let due: Vec<&Column> = self.free().filter(|c| is_event(c) && fits(&c.name, DUE)).collect();
        due.iter().for_each(|column| self.layout.add(Role::RunAt, &column.name));
        for patterns in [DUE, DUE_DAY] {
            self.take(Role::RunAt, patterns, |c| {
                c.kind == Kind::Date && !is_aside(&c.name) && !is_expiry(&c.name)
            });
        }
        self.take(Role::LockedAt, LOCKED, is_marker);
        self.take(Role::StartedAt, STARTED, is_marker);
        self.take(Role::FailedAt, FAILED, is_marker);
        self.take(Role::DeletedAt, "deleted", is_marker);
        self.take(Role::FinishedAt, FINISHED, is_marker);
        // Beside a state column, applications also set such a time when a job has failed.
        self.take(if has_status { Role::FinishedAt } else { Role::DoneAt }, DONE, is_marker);
        self.take(Role::DoneAt, SENT, is_marker);
        self.take(Role::DoneAt, SUCCESS, |c| is_marker(c) && !has_status);
        self.take(Role::CreatedAt, CREATED, |c| is_event(c) && !starts_unset(c));
        self.take(Role::CreatedAt, CREATED, is_event);
        let is_now = |c: &Column| c.default.as_deref().is_some_and(|sql| fits(sql, "now timestamp"));
        self.take(Role::CreatedAt, "", |c| is_event(c) && is_now(c));
    }

    fn take_booleans(&mut self) {
        // Beside a state or a total, numbers such as `processed` and `failed` count the items of a batch.
        let may_count = self.layout.has(Role::Status) || self.free().any(|c| fits(&c.name, "^total"));
        let is_flag = |c: &Column| {
            (c.kind == Kind::Bool || c.is_number_flag() && !may_count) && !fits(&c.name, NEGATED)
        };
        let done = format!("{DONE} done$ {SENT} finished ^received$ {SUCCESS} ^issend+!ing+!er");
        // A flag says more than a time beside it, which may be set for other reasons.
        if !self.layout.has(Role::Status) && self.free().any(|c| is_flag(c) && fits(&c.name, &done)) {
            let time = self.layout.columns.remove(&Role::DoneAt);
            self.layout.columns.extend(time.map(|time| (Role::FinishedAt, time)));
            self.take(Role::DoneAt, &done, is_flag);
        }
        self.take(
            Role::LockedAt,
            "locked+!block picked processing running claimed inprogress inprocess inflight reserved taken sending",
            is_flag,
        );
        self.take(Role::FailedAt, "failed dead+!deadline poison", is_flag);
        if !self.layout.has(Role::Status) {
            self.take(Role::FailedAt, "discarded abandoned gaveup givenup", is_flag);
            self.take(Role::FailedAt, ERROR_FLAG, is_flag);
        }
        self.take(Role::DeletedAt, "deleted", is_flag);
    }

    fn take_others(&mut self) {
        let is_count =
            |c: &Column| c.kind == Kind::Integer && !fits(&c.name, NO_COUNT) && !fits(&c.name, LEFT);
        let is_name = |c: &Column| matches!(c.kind, Kind::Text | Kind::Uuid | Kind::Integer);
        let is_token = |c: &Column| matches!(c.kind, Kind::Text | Kind::Uuid);
        let is_content = |c: &Column| matches!(c.kind, Kind::Text | Kind::Data);
        self.take(Role::MaxAttempts, COUNT, |c| is_count(c) && fits(&c.name, LIMIT));
        // Beside a count that starts at 0, one that starts higher is the limit, or what's left of it.
        let starts_higher = |c: &Column| c.default_value().is_some_and(|first| first != "0");
        self.take(Role::Attempts, COUNT, |c| is_count(c) && !fits(&c.name, LIMIT) && !starts_higher(c));
        self.take(Role::Attempts, COUNT, |c| is_count(c) && !fits(&c.name, LIMIT));
        self.take(Role::LeaseToken, TOKEN, is_token);
        if self.layout.has(Role::LockedUntil) {
            self.take(Role::LeaseToken, "^token$", is_token);
        }
        self.take(Role::LockedBy, HOLDER, |c| is_name(c) && starts_unset(c));
        self.take(Role::LastError, ERROR, is_content);
        self.take(Role::Payload, PAYLOAD, is_content);
        self.take(Role::Payload, "^job$ ^task$", |c| c.kind == Kind::Data);
        self.take(Role::JobType, JOB_TYPE, |c| matches!(c.kind, Kind::Text | Kind::Enum));
        self.take(Role::Key, "^key$ ^messagekey$ ^dedupekey$", |c| c.kind == Kind::Text);
        self.take(Role::IdempotencyKey, "^idempotencykey$", is_token);
    }
}

/// Whether a new row has no value in this column.
pub(super) fn starts_unset(column: &Column) -> bool {
    match column.default_value() {
        Some(value) => (column.not_null || column.kind.is_number()) && (value.is_empty() || value == "0"),
        None => !column.not_null && column.default.as_deref().is_none_or(|sql| sql.starts_with("NULL")),
    }
}

pub(super) fn is_lock(name: &str) -> bool {
    fits(name, LOCKED)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_must_begin_a_word() {
        for name in ["locked", "is_locked", "IsLocked", "islocked", "JOB_LOCKED"] {
            assert!(fits(name, "locked"), "{name}");
        }
        for name in ["blocked", "is_blocked", "isBlocked", "unlocked", "clocked_in"] {
            assert!(!fits(name, "locked"), "{name}");
        }
        for (name, patterns) in [("released_at", LOCKED), ("entries", COUNT), ("unpublished_at", SENT)] {
            assert!(!fits(name, patterns), "{name}");
        }
    }
}
