//! Puts into words which jobs a worker takes from a hand-written table, and what it writes. No I/O.

use super::recognize::{find_order, is_default_order};
use crate::model::{JobState, WorkReview};
use crate::queue::profile::{Basis, LayoutSql, Role, Transition, Written, toml_text};
use crate::text::{clean, counted};

/// `is_like_own`: the worker uses the statements of pgwake's own queue.
pub(super) fn describe_work(table: LayoutSql<'_>, is_like_own: bool) -> WorkReview {
    let layout = table.layout;
    let unused = table.shape.columns.iter().map(|column| &column.name);
    let unused: Vec<&str> = unused
        .filter(|name| !layout.uses(name) && !table.shape.key.contains(name))
        .map(String::as_str)
        .collect();
    let mut review = WorkReview {
        takes: clean(&taken_jobs(table, is_like_own)),
        order: clean(&order(table)),
        holds: clean(&hold(table)),
        writes: clean(&writes(table)),
        gives: clean(&format!("{} on standard input", layout.column(Role::Payload).unwrap_or("nothing"))),
        ignores: if unused.is_empty() { "no column".to_owned() } else { clean(&unused.join(", ")) },
        warnings: endless_retries(table).into_iter().collect(),
        notes: about_failures(table).into_iter().chain(ageing_lock(table)).collect(),
        ..WorkReview::default()
    };
    // Only a worker with row locks runs its jobs one after the other by itself.
    let remarks = if layout.locks_rows() { &mut review.warnings } else { &mut review.notes };
    remarks.extend(better_order(table));
    review.notes.extend(ties(table));
    review
}

fn taken_jobs(table: LayoutSql<'_>, is_like_own: bool) -> String {
    let layout = table.layout;
    let mut conditions = Vec::new();
    if let Some(status) = layout.column(Role::Status) {
        let mut words = layout.words(JobState::Ready).to_vec();
        if is_like_own {
            words.truncate(1);
        }
        conditions.push(format!("{status} is '{}'", words.join("' or '")));
    }
    for rule in table.rules() {
        let Basis::Column(role) = rule.basis else { continue };
        if role == Role::Attempts || rule.state == JobState::Running && layout.has(Role::LockedUntil) {
            continue;
        }
        for column in layout.all(role).iter().filter_map(|name| table.shape.column(name)) {
            let condition = format!("{} is {}", column.name, column.no_mark().unwrap_or("unset"));
            if !conditions.contains(&condition) {
                conditions.push(condition);
            }
        }
    }
    for column in table.due_columns() {
        conditions.push(format!(
            "{} {}has passed",
            column.name,
            if column.not_null { "" } else { "is empty or " }
        ));
    }
    let mut text = match conditions.as_slice() {
        [] => "every row".to_owned(),
        all => format!("rows where {}", all.join(" and ")),
    };
    if let Some(end) = layout.column(Role::LockedUntil)
        && !layout.locks_rows()
    {
        text += &format!(", and running ones whose {end} has passed");
    }
    if let Some(limit) = layout.stated_limit().filter(|_| table.at_stated_limit().is_some()) {
        text += &format!(", until {}", counted(limit.into(), "attempt"));
    }
    let others = [&layout.conditions.done, &layout.conditions.failed, &layout.conditions.unclear];
    let others = Vec::from_iter(others.into_iter().flatten().map(|sql| table.shape.readable(sql)));
    if !others.is_empty() {
        text += &format!(", but not where {}", others.join(" or "));
    }
    text
}

/// The columns by which a claim sorts, up to the first that's unique.
fn sort_columns(table: LayoutSql<'_>) -> Vec<String> {
    let mut names = Vec::new();
    for key in table.layout.sort_keys() {
        names.push(if key.is_descending {
            format!("highest {}", key.column)
        } else {
            key.column.to_owned()
        });
        if table.shape.column(key.column).is_some_and(|column| column.traits.is_serial) {
            return names;
        }
    }
    let time = table.column(Role::RunAt).or(table.column(Role::CreatedAt));
    let last = time.map_or("id", |time| &time.name).to_owned();
    if !names.contains(&last) {
        names.push(last);
    }
    names
}

fn order(table: LayoutSql<'_>) -> String {
    format!("by {}", sort_columns(table).join(", then "))
}

fn better_order(table: LayoutSql<'_>) -> Option<String> {
    let better = find_order(table.shape, table.layout);
    if table.layout.sort_keys().next().is_some() || is_default_order(&better, table.shape, table.layout) {
        return None;
    }
    let values: Vec<String> = better.iter().map(|key| toml_text(key)).collect();
    let value =
        if let [one] = values.as_slice() { one.clone() } else { format!("[{}]", values.join(", ")) };
    Some(clean(&format!("Jobs may run out of order. To prevent that, add to the profile: order = {value}")))
}

/// Without a serial column, nothing says which of two rows was added first.
fn ties(table: LayoutSql<'_>) -> Option<String> {
    if table.shape.columns.iter().any(|column| column.traits.is_serial) {
        return None;
    }
    Some("No column numbers the rows, so those of one transaction may run in any order.".to_owned())
}

fn hold(table: LayoutSql<'_>) -> String {
    match table.layout.locks_rows() {
        true => "the lock on the row while the job runs".to_owned(),
        false => format!("by writing {}", sign_of(table, JobState::Running, table.lock_marker())),
    }
}

/// How a row shows a state: by its word, or else by this marker.
fn sign_of(table: LayoutSql<'_>, state: JobState, marker: Option<Role>) -> String {
    match table.layout.words(state).first() {
        Some(word) => format!("'{word}'"),
        None => {
            marker.and_then(|role| table.layout.column(role)).unwrap_or("what [writes] says").to_owned()
        }
    }
}

fn writes(table: LayoutSql<'_>) -> String {
    let layout = table.layout;
    let failed = sign_of(table, JobState::Failed, Some(Role::FailedAt));
    let end =
        match (layout.column(Role::Attempts), layout.column(Role::MaxAttempts), layout.default_limit()) {
            _ if layout.failure_doubt().is_some() || !table.marks_failed() => String::new(),
            (Some(_), Some(most), _) => format!(", or {failed} at {most}"),
            (_, _, None) => String::new(),
            (Some(_), None, Some(limit)) => {
                format!(", or {failed} after {}", counted(limit.into(), "attempt"))
            }
            (None, _, Some(_)) => format!(", or {failed} at the first failure"),
        };
    let running = sign_of(table, JobState::Running, table.lock_marker());
    let done = match layout.deletes_done() {
        true => "deletes the row".to_owned(),
        false => sign_of(table, JobState::Done, table.done_marker()),
    };
    let mut text = format!("{done} after a success{end}");
    let mut updates = vec![table.claiming()];
    if !layout.deletes_done() {
        updates.push(table.finishing(&[]));
    }
    if table.records_failures() {
        updates.extend([table.giving_up(&[], "''"), table.backing_off()]);
    }
    let mut names = Vec::new();
    for column in table.shape.columns.iter().filter(|column| table.is_writable(column)) {
        let is_written = updates.iter().any(|update| update.columns().any(|written| written == column));
        let is_named = [&running, &done, &failed].contains(&&column.name);
        if (is_written || layout.is(&column.name, &[Role::Attempts])) && !is_named {
            names.push(column.name.as_str());
        }
    }
    if !names.is_empty() {
        text += &format!("; also {}", names.join(", "));
    }
    text
}

fn about_failures(table: LayoutSql<'_>) -> Option<String> {
    let layout = table.layout;
    if !table.records_failures() {
        return Some("The table can't record a failure. If a job fails, its row stays as it was, and the worker stops.".to_owned());
    }
    if let Some(doubt) = layout.failure_doubt() {
        return Some(format!("If a job fails, the worker puts it back and stops, because {doubt}."));
    }
    if table.at_stated_limit().is_some() {
        return Some("The table has no state for failed jobs, so one without an attempt left is skipped, and still counts as waiting.".to_owned());
    }
    if !table.marks_failed() {
        let is_endless = table.used_up().is_none() && layout.conditions.failed.is_none();
        return is_endless.then(|| {
            "The table has no state for failed jobs, so one that always fails is tried for ever.".to_owned()
        });
    }
    let is_default =
        layout.has(Role::Attempts) && !layout.has(Role::MaxAttempts) && layout.attempt_limit.is_none();
    let limit = layout.default_limit().filter(|_| is_default)?;
    Some(format!("The limit of {limit} attempts is only pgwake's default. Set yours as attempt_limit."))
}

fn endless_retries(table: LayoutSql<'_>) -> Option<String> {
    let layout = table.layout;
    let has_own_limits = layout.has(Role::Attempts) && layout.has(Role::MaxAttempts);
    let is_settled = has_own_limits || layout.attempt_limit.is_some() || layout.default_limit().is_some();
    if is_settled || layout.failure_doubt().is_some() {
        return None;
    }
    let remedy = match layout.has(Role::Attempts) {
        true => "Set attempt_limit in the profile.",
        false => "Set attempt_limit = 1 in the profile. A higher limit needs a column for the attempts.",
    };
    Some(format!("A job that always fails is tried for ever. {remedy}"))
}

/// Many applications take a job back once its lock has some age. Only their code says which.
fn ageing_lock(table: LayoutSql<'_>) -> Option<String> {
    let layout = table.layout;
    let has_end = layout.writes_of(Transition::Claim).any(|(_, how)| *how == Written::LeaseEnd);
    if has_end || layout.locks_rows() || layout.has(Role::LockedUntil) || layout.has(Role::HeartbeatAt) {
        return None;
    }
    let mut starts = [Role::LockedAt, Role::StartedAt, Role::UpdatedAt]
        .into_iter()
        .filter_map(|role| table.column(role));
    let name = &starts.find(|start| table.now_in(start).is_some())?.name;
    Some(clean(&format!(
        "If your application takes jobs back by the age of {name}, a longer job runs twice. \
         heartbeat_at = \"{name}\" under [columns] keeps it fresh."
    )))
}
