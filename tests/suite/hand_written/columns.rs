//! The columns of a design, and how its application reads them.

use super::design::{Clock, Design, DueTime, Ends, Failures, Key, Marks};
use crate::suite::story::{MOST_ATTEMPTS, State};

const WORDS: [(&str, &str); 6] = [
    ("ready", "pending"),
    ("retry", "again"),
    ("running", "sending"),
    ("done", "sent"),
    ("failed", "dead"),
    ("cancelled", "withdrawn"),
];
pub const ENDS: [State; 3] = [State::Done, State::Failed, State::Cancelled];

pub const OTHERS: [&str; 4] = ["tenant", "order_no", "queue", "enqueue_time"];

pub struct Column {
    /// Its key under `[columns]`, from which it has its name. The [`OTHERS`] aren't keys.
    pub role: String,
    pub definition: String,
    /// An expression over a row of `story`.
    pub value: String,
    pub is_time: bool,
}

fn column(role: &str, definition: &str, value: &str) -> Column {
    Column {
        role: role.to_owned(),
        definition: definition.to_owned(),
        value: value.to_owned(),
        is_time: false,
    }
}

impl Design {
    pub fn name(&self, role: &str) -> String {
        let is_taken_for_good = self.has_unclear_names && self.marks == Marks::Times && !self.marks_running;
        let role = match role {
            "done_at" if self.clears_due_time => "last_finished_at",
            "done_at" if is_taken_for_good => "dequeued_at",
            "job_type" if self.has_one_queue => "task_slug",
            "created_at" if self.has_empty_enqueue_time => "sent_time",
            _ => role,
        };
        if self.quotes_names { format!("The {role}") } else { role.to_owned() }
    }

    pub fn quoted(&self, role: &str) -> String {
        format!("\"{}\"", self.name(role))
    }

    /// The value of the state column for a state, or for `retry`.
    pub fn word(&self, state: &str) -> String {
        let at = WORDS.iter().position(|(known, _)| *known == state).unwrap();
        let word = match state {
            "running" if self.has_unclear_names && !self.deletes_done => "consumed",
            "done" if self.has_unclear_names => "done",
            _ => WORDS[at].1,
        };
        match self.marks {
            Marks::Numbers => at.to_string(),
            Marks::Capitals => word.to_uppercase(),
            _ => word.to_owned(),
        }
    }

    pub fn ready_words(&self) -> Vec<String> {
        let states = if self.has_word_for_retries { &["ready", "retry"][..] } else { &["ready"] };
        states.iter().map(|state| self.word(state)).collect()
    }

    /// The states other than ready that have a word or a marker.
    pub fn marked_states(&self) -> Vec<State> {
        ENDS.into_iter().chain([State::Running]).filter(|state| self.marks_state(*state)).collect()
    }

    fn stored(&self, time: &str) -> String {
        match self.clock {
            Clock::WithZone => time.to_owned(),
            Clock::Local(zone) => format!("(({time}) at time zone '{zone}')"),
            Clock::Seconds => format!("floor(extract(epoch from {time}))::int"),
            Clock::Milliseconds => format!("floor(extract(epoch from {time}) * 1000)::bigint"),
            Clock::Text => {
                format!("to_char(({time}) at time zone 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.MS\"Z\"')")
            }
        }
    }

    fn time(&self, role: &str, constraints: &str, value: &str) -> Column {
        let kind = match self.clock {
            Clock::WithZone => "timestamptz",
            Clock::Local(_) => "timestamp",
            Clock::Seconds => "int",
            Clock::Milliseconds => "bigint",
            Clock::Text => "text",
        };
        Column { is_time: true, ..column(role, &format!("{kind} {constraints}"), &self.stored(value)) }
    }

    fn due_or_zero(&self) -> String {
        match self.zero_time {
            Some(zero) => format!("coalesce(nullif(due, added), '{zero}')"),
            None => "due".to_owned(),
        }
    }

    fn marker(&self, role: &str, is_set: &str, time: &str) -> Column {
        if self.marks == Marks::Flags {
            return column(role, "boolean not null default false", is_set);
        }
        self.time(role, "", &format!("case when {is_set} then {time} end"))
    }

    fn end_marker(&self, state: State) -> Column {
        self.marker(&format!("{}_at", state.word()), &format!("state = '{}'", state.word()), "ended")
    }

    pub fn columns(&self) -> Vec<Column> {
        let mut all = match self.key {
            Key::Number => vec![column("id", "bigserial", "n")],
            Key::Uuid => vec![column("id", "uuid", "md5(n::text)::uuid")],
            Key::Text => vec![column("id", "text", "'msg_' || left(md5(n::text), 8)")],
            Key::TenantAndNumber => vec![column("tenant", "int", "n % 2"), column("id", "int", "n / 2")],
            Key::None => Vec::new(),
        };
        all.push(column("order_no", "int not null", "order_no"));
        all.extend(self.state_columns());
        all.extend(self.payload.map(|kind| self.payload_column(kind)));
        let default = format!("default {}", self.stored("now()"));
        let always = format!("not null {default}");
        let finished = "state in ('done', 'failed', 'cancelled')";
        let is_locked = format!("(state = 'running' or {} and {finished})", self.keeps_finished_locks);
        let if_locked = |value: &str| format!("case when {is_locked} then {value} end");
        let limit = MOST_ATTEMPTS.to_string();
        let first = self.first_attempt;
        for (is_there, column) in [
            (self.has_type, column("job_type", "varchar(40) not null", "kind")),
            (self.has_error, column("last_error", "text", "error")),
            (self.has_added, self.time("created_at", &always, "added")),
            (self.has_updated, self.time("updated_at", &always, "coalesce(ended, started, added)")),
            (self.has_one_queue, column("queue", "text not null default 'default'", "'default'")),
            (self.has_empty_enqueue_time, self.time("enqueue_time", "", "null::timestamptz")),
            (
                self.due == DueTime::Always && !self.clears_due_time,
                self.time("run_at", &always, &self.due_or_zero()),
            ),
            (self.clears_due_time, self.time("run_at", &default, "case when state <> 'done' then due end")),
            (self.due == DueTime::IfLater, self.time("run_at", "", "nullif(due, added)")),
            (self.due == DueTime::IfLaterWithDefault, self.time("run_at", &default, "nullif(due, added)")),
            (
                self.has_attempts,
                column(
                    "attempts",
                    &format!("smallint not null default {first}"),
                    &format!("attempts + {first}"),
                ),
            ),
            (
                self.has_max_attempts,
                column("max_attempts", &format!("int not null default {limit}"), &limit),
            ),
            (self.has_holder, column("locked_by", "text", &if_locked("worker"))),
            (self.has_lock_time, self.marker("locked_at", &is_locked, "started")),
            (self.has_lease_end, self.time("locked_until", "", &if_locked("lease_end"))),
            (self.has_token, column("lease_token", "uuid", &if_locked("md5(order_no::text)::uuid"))),
            (self.ends == Ends::All, self.marker("finished_at", finished, "ended")),
            (self.ends == Ends::NullUnlessDone, self.marker("finished_at", "state = 'done'", "ended")),
            (matches!(self.ends, Ends::DoneAt | Ends::DoneAtAndFailedAt), self.end_marker(State::Done)),
            (self.ends == Ends::DoneAtAndFailedAt, self.end_marker(State::Failed)),
        ] {
            if is_there {
                all.push(column);
            }
        }
        all
    }

    fn payload_column(&self, kind: &str) -> Column {
        let text = format!(
            "case when state <> 'done' or not {} then payload::text end",
            self.clears_done_payloads
        );
        let value = if kind == "bytea" {
            format!("convert_to({text}, 'UTF8')")
        } else {
            format!("({text})::{kind}")
        };
        column("payload", kind, &value)
    }

    fn state_columns(&self) -> Vec<Column> {
        let kind = match self.marks {
            Marks::Words => "text",
            Marks::Capitals => "varchar(20)",
            Marks::Enum => "phase",
            Marks::Numbers => "smallint",
            Marks::Times | Marks::Flags => {
                return ENDS
                    .into_iter()
                    .filter(|it| self.marks_state(*it))
                    .map(|it| self.end_marker(it))
                    .collect();
            }
        };
        let mut cases = String::new();
        for state in self.marked_states() {
            cases += &format!("when state = '{}' then '{}' ", state.word(), self.word(&state.word()));
        }
        let (ready, retry) = (self.word("ready"), self.ready_words().pop().unwrap());
        let value = format!("(case {cases}when attempts > 0 then '{retry}' else '{ready}' end)::{kind}");
        vec![column("status", &format!("{kind} not null default '{ready}'"), &value)]
    }

    /// Whether a row has the word or the marker of a state.
    pub fn is_marked(&self, state: State) -> String {
        let role = match state {
            _ if self.has_status() => {
                return format!("{} = '{}'", self.quoted("status"), self.word(&state.word()));
            }
            State::Running if self.has_lock_time => "locked_at".to_owned(),
            State::Running if self.has_lease_end => "locked_until".to_owned(),
            State::Running => "locked_by".to_owned(),
            _ => format!("{}_at", state.word()),
        };
        let is_flag = self.marks == Marks::Flags && role.ends_with("_at");
        format!("{} is {}", self.quoted(&role), if is_flag { "true" } else { "not null" })
    }

    pub fn is_used_up(&self) -> String {
        let limit = match self.has_max_attempts {
            true => format!("t.{}", self.quoted("max_attempts")),
            false => MOST_ATTEMPTS.to_string(),
        };
        let first =
            if self.first_attempt > 0 { format!(" + {}", self.first_attempt) } else { String::new() };
        format!("t.{} >= {limit}{first}", self.quoted("attempts"))
    }

    /// The state of the row `t`.
    pub fn state(&self) -> String {
        let mut cases = String::new();
        for state in self.marked_states() {
            cases += &format!("when {} then '{}' ", self.is_marked(state), state.word());
        }
        if self.failures == Failures::UsedUp {
            cases += &format!("when {} then 'failed' ", self.is_used_up());
        }
        if self.due != DueTime::None {
            cases +=
                &format!("when {} > {} then 'scheduled' ", self.quoted("run_at"), self.stored("now()"));
        }
        let waits = match self.has_status() {
            true => format!("{} in ('{}')", self.quoted("status"), self.ready_words().join("', '")),
            false => "true".to_owned(),
        };
        format!("case {cases}when {waits} then 'ready' else 'no state' end")
    }
}
