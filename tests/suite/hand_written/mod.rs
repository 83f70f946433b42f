//! A hand-written table that's drawn from a seed, with a correct profile.

mod columns;
mod design;
mod writes;

use super::story::{MOST_ATTEMPTS, State, Story};
use super::table::Table;
use crate::program::home;
use crate::support::database;
use design::{Clock, Design, DueTime, Ends, Failures, Index, Key, Marks};

pub async fn store(seed: u64) -> Table {
    let design = Design::draw(seed);
    let mut story = Story::until_now();
    story.jobs.retain(|job| design.has_state(job.state));
    if design.due == DueTime::None {
        // Its application can't put a retry off.
        for job in &mut story.jobs {
            job.due = job.added;
        }
    }
    let db = database().await;
    let client = db.connect().await;
    story.load(&client).await;
    let (create, profile) = (design.create(), design.profile());
    client.batch_execute(&format!("{create}; {}", design.insert())).await.expect(&create);
    let sequences = "select setval(seqrelid, 100) from pg_sequence";
    client.batch_execute(sequences).await.unwrap();
    let file = home().join(format!("{}-suite.toml", db.name));
    std::fs::write(&file, &profile).unwrap();
    let mut options = vec!["--profile".to_owned(), file.display().to_string()];
    if !design.is_superuser {
        let (role, schema) = (&db.name, design.schema());
        let grants = format!(
            "create role {role} login in role pg_monitor; grant usage on schema \"{schema}\" to {role};
             grant select, update, delete on {} to {role}",
            design.relation()
        );
        client.batch_execute(&grants).await.unwrap();
        options.extend(["-U".to_owned(), role.clone()]);
    }
    let id = match design.key {
        Key::None => {
            "ctid::text || '/' || to_hex(hashtext(concat(xmin, ' ', pg_relation_filenode(tableoid))))"
                .to_owned()
        }
        _ => format!("concat_ws('/', {})", design.key_list()),
    };
    Table {
        description: format!("seed {seed}\n{create}\n{profile}"),
        db,
        client,
        options,
        built_in: None,
        story,
        records: Box::new(move |job, fact| design.records(job, fact)),
        changes: design.changes(),
        writes: design.writes(),
        order_column: Some(design.name("order_no")),
        has_unread_schedules: true,
        select_rows: format!(
            "select {} as order_no, {id} as id, {} as state, to_json(t)::text as whole from {} t",
            design.quoted("order_no"),
            design.state(),
            design.relation()
        ),
    }
}

/// A table that pgwake has to guess.
pub struct Unprofiled {
    pub seed: u64,
    /// No row is running or has failed, so none shows how the application holds a job.
    pub is_quiet: bool,
}

impl std::fmt::Display for Unprofiled {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{}", self.seed, if self.is_quiet { "quiet" } else { "whole" })
    }
}

impl Unprofiled {
    /// Old rows can't show a zone that's neither UTC nor the server's. A guess then says that it assumes one.
    pub fn has_guessable_zone(&self) -> bool {
        !matches!(Design::draw(self.seed).clock, Clock::Local(zone) if zone != "UTC")
    }

    pub async fn store(&self) -> Table {
        let (mut table, design) = (store(self.seed).await, Design::draw(self.seed));
        table.options.splice(..2, ["--table".to_owned(), design.relation()]);
        if self.is_quiet {
            let (relation, state) = (design.relation(), design.state());
            let delete = format!(
                "delete from {relation} t where {state} in ('running', 'failed'); analyze {relation}"
            );
            table.client.batch_execute(&delete).await.unwrap();
        }
        table
    }
}

impl Design {
    fn schema(&self) -> &str {
        if self.quotes_names { "Shop" } else { "public" }
    }

    fn relation(&self) -> String {
        format!("\"{}\".{}", self.schema(), self.quoted("messages"))
    }

    fn key_list(&self) -> String {
        match self.key {
            Key::TenantAndNumber => format!("{}, {}", self.quoted("tenant"), self.quoted("id")),
            _ => self.quoted("id"),
        }
    }

    fn create(&self) -> String {
        let mut statements = vec![format!("create schema if not exists \"{}\"", self.schema())];
        if self.marks == Marks::Enum {
            let mut words = self.ready_words();
            words.extend(self.marked_states().iter().map(|state| self.word(&state.word())));
            statements.push(format!("create type phase as enum ('{}')", words.join("', '")));
        }
        let (mut parts, mut indexed) = (Vec::new(), Vec::new());
        for column in self.columns() {
            parts.push(format!("{} {}", self.quoted(&column.role), column.definition));
            if ["status", "created_at", "run_at"].contains(&column.role.as_str()) {
                indexed.push(self.quoted(&column.role));
            }
        }
        if self.key != Key::None {
            parts.push(format!("primary key ({})", self.key_list()));
        }
        statements.push(format!("create table {} ({})", self.relation(), parts.join(", ")));
        if self.index != Index::None && !indexed.is_empty() {
            let mut index = format!("create index on {} ({})", self.relation(), indexed.join(", "));
            if self.index == Index::Partial && !self.deletes_done {
                index += &format!(" where not {}", self.is_marked(State::Done));
            }
            statements.push(index);
        }
        statements.join(";\n")
    }

    fn insert(&self) -> String {
        let values: Vec<String> = self.columns().into_iter().map(|column| column.value).collect();
        let (table, values, deletes) = (self.relation(), values.join(", "), self.deletes_done);
        format!(
            "insert into {table} select {values} from story where state <> 'done' or not {deletes} order by n; analyze {table}"
        )
    }

    fn allows_fencing(&self) -> bool {
        let has_markers = self.has_lock_time || self.ends == Ends::DoneAtAndFailedAt;
        let has_lease = self.has_lease_end && (self.has_token || self.has_holder);
        let has_id = !matches!(self.key, Key::None | Key::TenantAndNumber);
        let has_due_time = self.due == DueTime::Always || self.due != DueTime::None && self.has_added;
        let is_stored_plainly =
            self.clock != Clock::Text && (self.first_attempt == 0 || !self.has_attempts);
        is_stored_plainly && self.has_four_words() && has_id && has_lease && has_due_time && !has_markers
    }

    fn profile(&self) -> String {
        let mut lines = vec![
            "name = 'messages'".to_owned(),
            format!("schema = '{}'", self.schema()),
            format!("table = '{}'", self.name("messages")),
        ];
        if let Clock::Local(zone) = self.clock {
            lines.push(format!("zone = '{zone}'"));
        }
        if self.has_attempts && self.first_attempt > 0 {
            lines.push(format!("attempts_from = {}", self.first_attempt));
        }
        if self.deletes_done && !self.has_status() {
            lines.push("every_row_waits = true".to_owned());
        }
        if !self.has_four_words() {
            let marks = if self.has_status() { "word" } else { "marker" };
            lines.push(format!("hold = '{}'", if self.marks_running { marks } else { "row-lock" }));
        }
        if self.deletes_done {
            lines.push("finish = 'delete'".to_owned());
        }
        if self.has_full_profile && self.allows_fencing() {
            lines.push(format!("fencing = '{}'", if self.has_token { "token" } else { "none" }));
            if self.due != DueTime::Always {
                lines.push(format!("columns.run_at_unset = '{}'", self.name("created_at")));
            }
        }
        if self.failures == Failures::UsedUp && (self.has_full_profile || !self.has_max_attempts) {
            lines.push(format!("conditions.failed = '{}'", self.is_used_up()));
        }
        if self.failures == Failures::UsedUp && !self.has_max_attempts {
            lines.push(format!("attempt_limit = {MOST_ATTEMPTS}"));
        }
        // The story's failed jobs all have the same attempts, which looks like a limit.
        if self.failures != Failures::UsedUp && self.has_attempts && !self.has_max_attempts {
            lines.push(format!("intended = '{}'", self.name("attempts")));
        }
        if self.has_status() {
            lines.push(format!("states.ready = {:?}", self.ready_words()));
            for state in self.marked_states() {
                lines.push(format!("states.{} = '{}'", state.word(), self.word(&state.word())));
            }
        }
        for column in self.columns() {
            let name = self.name(&column.role);
            match column.role.as_str() {
                role if columns::OTHERS.contains(&role) => {}
                "id" => lines.push(format!("columns.id = [{}]", self.key_list())),
                role => lines.push(format!("columns.{role} = '{name}'")),
            }
            // Its claim goes by the marker, and not by the lock that failed jobs keep.
            if self.keeps_finished_locks && !self.has_status() && column.role.starts_with("locked") {
                lines.push(format!("writes.give_up.'{name}' = 'clear'"));
            }
            match self.clock {
                // Otherwise the rows show it.
                Clock::Text if column.is_time && self.has_full_profile => {
                    lines.push(format!("forms.'{name}' = 'YYYY-MM-DDThh:mm:ss.sssZ'"))
                }
                Clock::Seconds if column.is_time => lines.push(format!("times.'{name}' = 'seconds'")),
                Clock::Milliseconds if column.is_time => {
                    lines.push(format!("times.'{name}' = 'milliseconds'"))
                }
                _ => {}
            }
        }
        lines.join("\n")
    }
}
