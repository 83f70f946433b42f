//! The one statement that counts jobs. See `statement.sql`.

mod branch;

use self::branch::{Branch, Member};
use super::limits_of_type;
use crate::model::{ByType, JobState, Served};
use crate::queue::observe::counts::question::{Detail, LeaseLimits, Question, Rows, Wanted};
use crate::queue::observe::counts::subcounts::SUBCOUNTS;
use crate::queue::plans::MissingFigures;
use crate::queue::profile::PausesSql;
use crate::queue::sql::{ID, LibraryBuilder, NAME};
use crate::queue::statement::{Statement, fill};

/// With errors, a branch has a row for each [`crate::model::TimeSpan`].
const SPANS: &str = ",
             array_agg(first_end) filter (where first_end is not null) as span_firsts,
             array_agg(last_end) filter (where first_end is not null) as span_lasts,
             array_agg(jobs) filter (where first_end is not null) as span_jobs";
const SPAN_COLUMNS: &str = ",
       case when g.part = 'type' then g.span_firsts end as span_firsts,
       case when g.part = 'type' then g.span_lasts end as span_lasts,
       case when g.part = 'type' then g.span_jobs end as span_jobs";

/// Up to this many leases are always listed in full.
const FEW_LEASES: u32 = 300;
/// The largest types, errors and ranges that are returned for a state. The others only count in its total.
const MOST_TYPES: u32 = 500;
const MOST_ERRORS: u32 = 12_000;
const MOST_RANGES: u32 = 100_000;
/// Of the types that have the same limits, those with the longest waits are returned, too.
const LONGEST_WAITS: u32 = 5;

/// The pieces that keep named queues apart where types are left out. Each queue gets its number of ready jobs, and the type
/// that has waited longest.
#[derive(Default)]
struct OfNamedQueues {
    part: &'static str,
    set: &'static str,
    is_wanted: String,
    most: String,
    first: &'static str,
    rank: &'static str,
    is_first: String,
}

impl OfNamedQueues {
    fn new() -> Self {
        let (ready, most) = (JobState::Ready as usize, ByType::MOST_NAMED_QUEUES);
        Self {
            part: " when grouping(queue) = 0 then 'queue'",
            set: ",\n                              (state, is_paused, is_given_up, has_failed, is_at_limit, queue)",
            is_wanted: format!(
                "\n         and (grouping(queue) = 1 or state = {ready} and queue is not null)"
            ),
            most: format!(" when 'queue' then {most}"),
            first: ",\n           kind = first_value(kind) over (partition by part, state, is_paused, queue order by first_due, kind) as is_first",
            rank: ",\n         dense_rank() over (partition by part, state, is_first order by type_due, kind) as rank_of_queue",
            is_first: format!("\n   or g.state = {ready} and g.is_first and g.rank_of_queue <= {most}"),
        }
    }
}

/// A statement, and the states that each of its branches reads.
#[derive(Debug)]
pub(in crate::queue) struct GroupsSql {
    pub statement: Statement,
    pub branches: Vec<Vec<JobState>>,
}

/// What a queue adds to its profile.
#[derive(Clone, Copy)]
pub(in crate::queue) struct GroupsOf<'a> {
    pub missing: &'a MissingFigures,
    pub pauses: Option<&'a PausesSql>,
    pub has_pages: bool,
    pub has_marks: bool,
}

impl LibraryBuilder<'_> {
    pub(in crate::queue) fn groups(&self, question: &Question, of: GroupsOf<'_>) -> GroupsSql {
        let mut selects = vec![branch::first_clock(self.types)];
        let mut branches = Vec::new();
        for branch in self.branches(question, of) {
            selects.push(branch.select());
            selects.push(branch::clock());
            branches.push(branch.states());
        }
        let leases =
            if question.leases.is_some() { self.leases_of_groups(of.missing) } else { String::new() };
        let has_errors = question.wanted.iter().any(|wanted| wanted.detail == Detail::Errors);
        let most_types = if has_errors { MOST_ERRORS } else { MOST_TYPES };
        let most_ranges = if has_errors { 0 } else { MOST_RANGES };
        let mut same_limits = "part, state, is_paused".to_owned();
        if !question.named_types.is_empty() {
            same_limits += &format!(", {}", limits_of_type());
        }
        let (mut subcounts, mut subcount_sums) = (Vec::new(), Vec::new());
        for key in SUBCOUNTS.iter().map(|subcount| subcount.key) {
            subcounts.push(format!("g.{key}"));
            subcount_sums.push(format!("sum({key})::int8 as {key}"));
        }
        let has_types_in_queues = self.description.habits.workers_serve == Served::Queue
            && self.l.job.kind.is_some()
            && self.l.job.kind != self.l.job.queue;
        let named = if has_types_in_queues && !has_errors {
            OfNamedQueues::new()
        } else {
            OfNamedQueues::default()
        };
        let sql = fill!(
            "statement.sql",
            queue_part = named.part,
            queue_set = named.set,
            is_queue_wanted = named.is_wanted,
            most_queues = named.most,
            first_of_queue = named.first,
            rank_of_queue = named.rank,
            is_first_of_queue = named.is_first,
            subcounts = subcounts.join(", "),
            subcount_sums = subcount_sums.join(", "),
            branches = selects.join("\nunion all\n"),
            lease_columns = if leases.is_empty() { "" } else { "l.*, " },
            type_name = self.types.excerpt("g.kind", NAME),
            queue = self.types.excerpt("min(queue)", NAME),
            example_id = self.types.excerpt("g.example[2]", ID),
            leases,
            spans = if has_errors { SPANS } else { "" },
            span_columns = if has_errors { SPAN_COLUMNS } else { "" },
            ranges = if has_errors { "greatest(count(distinct start), 1)" } else { "count(*)" },
            size = if has_errors { "jobs desc, kind, error" } else { "type_jobs desc, kind" },
            same_limits,
            longest_waits = if has_errors { 0 } else { LONGEST_WAITS },
            most_types,
            most_ranges
        );
        GroupsSql { statement: Statement::new(&sql), branches }
    }

    /// The statement of a pass while all states that have an index are small, for those who want to see it.
    pub(super) fn usual_groups(&self, missing: &MissingFigures, has_marks: bool) -> Statement {
        let mut question = Question::default();
        for state in JobState::OPEN_OR_FAILED {
            if !missing.lacks_state(state) && !missing.placed().contains(&state) {
                question.wanted.push(Wanted { state, rows: Rows::UpTo(0), detail: Detail::Failures });
            }
        }
        question.leases =
            question.of_state(JobState::Running).map(|_| LeaseLimits { most: 0, first: None });
        self.groups(&question, GroupsOf { missing, pauses: None, has_pages: false, has_marks }).statement
    }

    fn branches<'a>(&'a self, question: &'a Question, of: GroupsOf<'a>) -> Vec<Branch<'a>> {
        let branch = |builder, members, from_mark| Branch { builder, question, of, members, from_mark };
        let mut branches = Vec::new();
        let mut in_job_table = Vec::new();
        for wanted in &question.wanted {
            let builder = if wanted.rows == Rows::OnPages { self.for_pages() } else { *self };
            for (as_stated, source) in
                self.l.sources(wanted.state).iter().zip(builder.l.sources(wanted.state))
            {
                let member = Member { wanted: *wanted, source };
                if question.scan.as_ref().is_some_and(|scan| !scan.has(as_stated)) {
                    continue;
                }
                if wanted.rows == Rows::OnPages && source.from.is_none() {
                    in_job_table.push(member);
                    continue;
                }
                let marks = match wanted.state {
                    _ if !of.has_marks || wanted.rows == Rows::OnPages => vec![String::new()],
                    JobState::Ready => self.due_since(),
                    JobState::Running => self.leased_since(),
                    _ => vec![String::new()],
                };
                branches
                    .extend(marks.into_iter().map(|from_mark| branch(builder, vec![member], from_mark)));
            }
        }
        if !in_job_table.is_empty() {
            // Most rows of a large table are done, so that condition comes first.
            in_job_table.sort_by_key(|member| member.wanted.state != JobState::Done);
            branches.push(branch(self.for_pages(), in_job_table, String::new()));
        }
        branches
    }

    /// The join with the leases. Empty if they can't be listed.
    fn leases_of_groups(&self, missing: &MissingFigures) -> String {
        let running = JobState::Running as usize;
        // Without an index, the leases are on the pages on which this very statement has found running jobs.
        let pages = format!(
            "array(select distinct generate_series(first_page, last_page) from pgwake_groups where state = {running})"
        );
        let lists = LibraryBuilder { placed: missing.placed(), running_pages: Some(&pages), ..*self };
        let Some(leases) = lists.leases(missing) else { return String::new() };
        format!("\n{}", fill!("leases.sql", leases, running, few = FEW_LEASES))
    }
}
