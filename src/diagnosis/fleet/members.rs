//! What is known about the databases of a fleet, and the rows that it makes.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::pattern::GivenPattern;
use super::servers::{ServerNames, Servers};
use crate::config::Thresholds;
use crate::diagnosis::findings::is_of_all_databases;
use crate::diagnosis::rule::finding::Level;
use crate::diagnosis::views::queue_row::{self, QueueRow, RowKind, verdict};
use crate::diagnosis::watch::Watch;
use crate::model::{
    ErrorDetails, FleetEvent, Link, Member, MemberKind, Outage, OutageKind, Unlisted, Visit,
};
use crate::text::{age, count, counted};

const NO_QUEUE: &str = "no job queue";
/// How long a member gets to answer although others at its address have failed. It may be on another server.
const OWN_CHANCE: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub struct Fleet {
    title: String,
    thresholds: Thresholds,
    fallback_s: f64,
    databases: BTreeMap<String, Database>,
    servers: Servers,
    pub(crate) pattern: Option<GivenPattern>,
    news: Option<String>,
}

#[derive(Debug)]
pub(crate) struct Database {
    pub member: Member,
    /// Whether its last answer had queues. That stays during an outage.
    pub has_queues: bool,
    /// When the server of its last answer started.
    pub(in crate::diagnosis) server_started: Option<DateTime<Utc>>,
    /// Whether another look follows soon.
    looks_again: bool,
    pub watch: Watch,
    pub down: Option<Down>,
    /// When it last answered (monotonic).
    answered_at: Option<Duration>,
    pub unlisted: Unlisted,
    /// The rows of the last look, as of its time.
    rows: Vec<QueueRow>,
}

#[derive(Debug)]
pub(crate) struct Down {
    pub outage: Outage,
    since: Duration,
    retry_at: Option<Duration>,
}

/// The fleet at one moment.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FleetView {
    /// The pattern or the server that was asked for.
    pub(crate) title: String,
    /// Worst first.
    pub(crate) rows: Vec<QueueRow>,
    pub(crate) queues: usize,
    /// Those that have a row or are part of one.
    pub(crate) databases: usize,
    pub(crate) unreachable: usize,
    /// Those that haven't answered or failed yet.
    pub(crate) awaited: usize,
    /// Listed databases without a queue.
    pub(crate) empty: usize,
    /// Listed databases that this role may not connect to.
    pub(crate) closed: usize,
    /// The closed ones that have a row, because they were watched before.
    pub(crate) closed_with_row: usize,
    /// The last note of any member.
    pub(crate) news: Option<String>,
}

impl Fleet {
    /// `fallback_s` is the fallback interval of the workers, in seconds.
    pub fn new(title: String, thresholds: Thresholds, fallback_s: f64) -> Self {
        Self {
            title,
            thresholds,
            fallback_s,
            databases: BTreeMap::new(),
            servers: Servers::default(),
            pattern: None,
            news: None,
        }
    }

    pub fn add(&mut self, name: &str, event: FleetEvent, mono: Duration) {
        match event {
            FleetEvent::Joined(member) => {
                self.servers.join(name, &member);
                let watch = Watch::in_fleet(self.thresholds, self.fallback_s);
                self.databases.insert(name.to_owned(), Database::new(member, watch));
            }
            FleetEvent::Left => {
                self.servers.leave(name);
                self.databases.remove(name);
            }
            FleetEvent::ServerStarted(started) => {
                if let Some(database) = self.databases.get_mut(name) {
                    self.servers.note_start(name, database.server_started.replace(started), started);
                }
            }
            FleetEvent::Note(note) => self.news = Some(format!("{name} / {}", note.text)),
            event => {
                if let Some(database) = self.databases.get_mut(name) {
                    database.add(event, mono);
                    if let Some(sample) = database.watch.newest().next() {
                        self.servers.note_answer(name, sample.taken_at);
                    }
                }
            }
        }
    }

    pub(crate) fn databases(&self) -> impl Iterator<Item = &Database> {
        self.databases.values()
    }

    pub(crate) fn database(&self, name: &str) -> Option<&Database> {
        self.databases.get(name)
    }

    /// Whether every member has a verdict or a reason, and none is about to get its second look.
    pub(crate) fn is_settled(&self, mono: Duration) -> bool {
        let looks_again = |it: &Database| it.down.is_none() && it.looks_again;
        // A server that's out of reach is the reason for all its members.
        let is_unknown = |row: &QueueRow| row.verdict.name == "connecting";
        !self.databases().any(looks_again)
            && (!self.databases().any(Database::is_awaited)
                || mono >= OWN_CHANCE
                    && self.databases().any(|it| it.down.is_some())
                    && !self.view(mono).rows.iter().any(is_unknown))
    }

    /// The names of each member's server, by the member's name.
    pub(crate) fn server_names(&self) -> HashMap<&str, ServerNames> {
        self.servers.names()
    }

    /// How to leave out the listed databases among `rows` that can't be read for a reason of their own.
    pub(in crate::diagnosis) fn how_to_exclude(&self, rows: &[QueueRow], at_most: usize) -> Option<String> {
        let pattern = self.pattern.as_ref()?;
        let mut parts = Vec::new();
        for row in rows {
            if matches!(row.kind, RowKind::Outage(OutageKind::Database | OutageKind::Closed))
                && parts.len() < at_most
                && let Some(database) = self.database(&row.target)
            {
                parts.extend(pattern.excluding(&database.member, self.databases().map(|it| &it.member)));
            }
        }
        (!parts.is_empty()).then(|| pattern.advice(&parts))
    }

    /// A server can be out of reach at one of its addresses, but its findings are the same at all of them.
    fn rows(&self, mono: Duration) -> Vec<QueueRow> {
        let names = self.server_names();
        let mut servers: BTreeMap<&str, Vec<&Database>> = BTreeMap::new();
        let mut readable: HashMap<&str, usize> = HashMap::new();
        for (name, database) in &self.databases {
            let server = &names[name.as_str()];
            servers.entry(&server.at_address).or_default().push(database);
            *readable.entry(&server.in_fleet).or_default() +=
                usize::from(database.has_queues && database.down.is_none());
        }
        let mut rows = Vec::new();
        let mut findings: BTreeMap<&str, Vec<QueueRow>> = BTreeMap::new();
        for mut row in
            servers.iter().flat_map(|(server, databases)| rows_at_address(server, databases, mono))
        {
            if row.kind == RowKind::Server
                && let Some(server) = names.get(row.target.as_str())
            {
                findings.entry(&server.in_fleet).or_default().push(row);
                continue;
            }
            if let Some(advice) = self.how_to_exclude(std::slice::from_ref(&row), 1) {
                row.verdict.detail = format!("{} · {advice}", row.verdict.detail);
            }
            rows.push(row);
        }
        for (server, found) in findings {
            rows.extend(merge_findings(server, found, readable[server]));
        }
        rows
    }

    pub fn view(&self, mono: Duration) -> FleetView {
        let mut rows = self.rows(mono);
        queue_row::sort(&mut rows);
        let count = |is_it: fn(&Database) -> bool| self.databases().filter(|it| is_it(it)).count();
        FleetView {
            title: self.title.clone(),
            news: self.news.clone(),
            queues: rows.iter().filter(|row| row.kind == RowKind::Queue).count(),
            rows,
            databases: count(Database::is_counted),
            // A server whose list can't be read has at least one database that can't.
            unreachable: count(|it| it.down.is_some() && it.is_counted())
                .max(count(|it| it.down.is_some() && !it.is_counted())),
            awaited: count(Database::is_awaited),
            empty: count(|it| matches!(it.member.kind, MemberKind::Listed(_)) && !it.is_counted()),
            closed: self.databases().map(|it| it.unlisted.closed).sum(),
            closed_with_row: count(|it| {
                it.down.as_ref().is_some_and(|it| it.outage.kind == OutageKind::Closed)
            }),
        }
    }
}

impl FleetView {
    /// `214 queues in 87 databases`, and then what's left out.
    pub(crate) fn describe(&self) -> Vec<String> {
        let databases = counted(self.databases as u64, "database");
        let all = format!("{} in {databases}", counted(self.queues as u64, "queue"));
        let others = [
            (self.unreachable, "can't be read"),
            (self.awaited, "not read yet"),
            (self.empty, "more without a queue"),
            (self.closed.saturating_sub(self.closed_with_row), "more closed to this role"),
        ];
        let others = others.into_iter().filter(|(n, _)| *n > 0);
        std::iter::once(all)
            .chain(others.map(|(n, words)| format!("{} {words}", count(n as u64))))
            .collect()
    }
}

impl Database {
    fn new(member: Member, watch: Watch) -> Self {
        let (unlisted, rows) = (Unlisted::default(), Vec::new());
        Self {
            member,
            has_queues: false,
            server_started: None,
            looks_again: false,
            watch,
            down: None,
            answered_at: None,
            unlisted,
            rows,
        }
    }

    fn add(&mut self, event: FleetEvent, mono: Duration) {
        match event {
            FleetEvent::Failed(outage) => {
                let since = self.down.as_ref().map_or(mono, |down| down.since);
                let retry_at = outage.retry_in.map(|pause| mono + pause);
                self.watch.add_link(Link::Down(ErrorDetails::new(None, &outage.reason)), mono);
                self.down = Some(Down { outage, since, retry_at });
                return;
            }
            FleetEvent::Read(visit) => self.add_visit(*visit, mono),
            FleetEvent::NoQueue => {
                self.watch.add_link(Link::Down(ErrorDetails::new(None, NO_QUEUE)), mono);
                self.has_queues = false;
                self.looks_again = false;
                self.rows.clear();
            }
            FleetEvent::Listed(unlisted) => self.unlisted = unlisted,
            FleetEvent::Joined(_)
            | FleetEvent::Left
            | FleetEvent::ServerStarted(_)
            | FleetEvent::Note(_) => {}
        }
        (self.down, self.answered_at) = (None, Some(mono));
    }

    fn add_visit(&mut self, visit: Visit, mono: Duration) {
        self.watch.add_link(Link::Up(Box::new(visit.server.clone())), mono);
        for sample in visit.samples {
            self.watch.add_sample(Arc::new(sample), mono);
        }
        let mut rows = Vec::new();
        let watch = &self.watch;
        let sampled = || watch.queues.iter().filter_map(|queue| Some((queue, queue.newest()?)));
        for (queue, sample) in sampled() {
            let row =
                QueueRow::of_queue(queue, Some(watch.facts(sample)), &watch.link, watch.moment(queue));
            let is_guessed = visit.server.queues.iter().any(|it| it.name == sample.queue && it.is_guessed);
            let guessed = if is_guessed { " (guessed)" } else { "" };
            rows.push(QueueRow { name: format!("{} / {}{guessed}", self.member.name, row.name), ..row });
        }
        if let Some((queue, sample)) = sampled().next() {
            rows.extend(QueueRow::of_server(
                &self.member.name,
                queue,
                watch.facts(sample),
                watch.moment(queue),
            ));
        }
        if !visit.left_out.is_empty() {
            let why = visit.left_out.join(" · ");
            let headline =
                visit.server.name_unread(3).unwrap_or_else(|| "some queues aren't read".to_owned());
            rows.push(self.row(RowKind::Database, "left-out", &headline, &why));
        }
        self.rows = rows.into_iter().map(|row| self.own(row)).collect();
        self.has_queues = true;
        self.looks_again = visit.looks_again;
    }

    fn own(&self, row: QueueRow) -> QueueRow {
        let Member { name, label, bar, .. } = &self.member;
        QueueRow { target: name.clone(), label: label.clone(), bar: bar.clone(), ..row }
    }

    /// A row that says why something isn't known.
    fn row(&self, kind: RowKind, name: &'static str, headline: &str, detail: &str) -> QueueRow {
        self.own(QueueRow::new(kind, &self.member.name, verdict(name, Level::Unknown, headline, detail)))
    }

    /// The level of its server's worst problem, as its last look saw it.
    pub(in crate::diagnosis) fn server_level(&self) -> Option<Level> {
        self.rows
            .iter()
            .filter(|row| row.finding().is_some_and(is_of_all_databases))
            .map(QueueRow::level)
            .max()
    }

    pub(crate) fn is_awaited(&self) -> bool {
        self.answered_at.is_none() && self.down.is_none()
    }

    /// Whether it's a database that has queues, or may have.
    pub(crate) fn is_counted(&self) -> bool {
        match self.member.kind {
            MemberKind::Named => true,
            MemberKind::List => false,
            MemberKind::Listed(_) => self.has_queues || self.down.is_some() || self.is_awaited(),
        }
    }

    pub(crate) fn age_s(&self, mono: Duration) -> Option<f64> {
        Some(mono.saturating_sub(self.answered_at?).as_secs_f64())
    }

    fn is_stale(&self, mono: Duration) -> bool {
        self.has_queues && self.watch.fresh(mono).next().is_none()
    }

    /// The watch, if its last look still describes the database.
    pub(crate) fn current(&self, mono: Duration) -> Option<&Watch> {
        self.watch.is_up(mono).then_some(&self.watch)
    }

    /// Why the last look read no queue, if it should have.
    pub(crate) fn failure(&self) -> Option<&str> {
        if let Some(down) = &self.down {
            return Some(&down.outage.reason);
        }
        (self.member.kind == MemberKind::Named && !self.has_queues && !self.is_awaited())
            .then_some(NO_QUEUE)
    }

    fn rows(&self, mono: Duration) -> Vec<QueueRow> {
        let age_s = self.age_s(mono);
        let is_stale = self.is_stale(mono);
        let rows = match (&self.down, &self.member.kind) {
            (Some(down), _) => vec![self.outage_row(down, mono)],
            _ if self.is_awaited() => {
                let kind = RowKind::Outage(OutageKind::Server);
                vec![self.row(kind, "connecting", "connecting", "nothing is known yet")]
            }
            (None, MemberKind::List) if self.unlisted.is_cut => {
                let why =
                    "the server has more databases than a list may have; choose some with --fleet=PATTERN";
                vec![self.row(RowKind::Database, "left-out", "the list is cut", why)]
            }
            (None, MemberKind::Named) if !self.has_queues => {
                let why = format!("to see what it has instead, run: pgwake status @{}", self.member.name);
                vec![self.row(RowKind::Outage(OutageKind::Database), "no-queue", NO_QUEUE, &why)]
            }
            _ => self.rows.clone(),
        };
        let dated = |row: QueueRow| match is_stale && self.down.is_none() {
            true => stale(QueueRow { age_s, ..row }),
            false => QueueRow { age_s, ..row },
        };
        rows.into_iter().map(dated).collect()
    }

    fn outage_row(&self, down: &Down, mono: Duration) -> QueueRow {
        let Outage { kind, reason, detail, .. } = &down.outage;
        let next = match down.retry_at.map(|at| at.saturating_sub(mono).as_secs_f64().ceil()) {
            Some(0.0) => "trying now · ".to_owned(),
            Some(seconds) => format!("next attempt in {seconds:.0}s · "),
            None => String::new(),
        };
        let worst = self.rows.iter().filter(|row| row.level() >= Level::Warn).max_by_key(|row| row.level());
        let before = worst.map(|row| format!(" · last seen: {}", row.verdict.headline)).unwrap_or_default();
        self.row(RowKind::Outage(*kind), "unreachable", reason, &format!("{next}{detail}{before}"))
    }
}

/// A problem stays until a new look clears it. Old figures never count as healthy.
fn stale(mut row: QueueRow) -> QueueRow {
    let old = format!("no sample for {}", age(row.age_s.unwrap_or_default().floor()));
    if row.level() == Level::Ok {
        let finding = &crate::diagnosis::findings::numbers_stale::FINDING;
        row.verdict = verdict(finding.name, Level::Unknown, finding.title, &old);
    } else {
        row.verdict.detail = format!("{old} · {}", row.verdict.detail);
    }
    QueueRow { is_stale: true, ..row }
}

fn rows_at_address(server: &str, databases: &[&Database], mono: Duration) -> Vec<QueueRow> {
    let lost = lost_together(databases, mono);
    let is_lost = |it: &Database| lost.iter().any(|lost| std::ptr::eq(*lost, it));
    let is_crowded =
        |it: &Database| it.down.as_ref().is_some_and(|it| it.outage.kind == OutageKind::Crowded);
    let crowded: Vec<&Database> = databases.iter().copied().filter(|it| is_crowded(it)).collect();
    let rest = databases.iter().filter(|it| !is_lost(it) && !is_crowded(it)).flat_map(|it| it.rows(mono));
    let mut rows: Vec<QueueRow> = rest.collect();
    rows.extend(shared_outage_row(server, &lost, mono));
    match crowded.as_slice() {
        [only] => rows.extend(only.rows(mono)),
        several => rows.extend(shared_outage_row(server, several, mono)),
    }
    rows
}

/// One row for members that can't be read for the same reason.
fn shared_outage_row(server: &str, lost: &[&Database], mono: Duration) -> Option<QueueRow> {
    let downs = lost.iter().filter_map(|it| Some((*it, it.down.as_ref()?)));
    let (database, down) = downs.max_by_key(|(_, down)| down.since)?;
    let covers: Vec<String> = lost.iter().map(|it| it.member.name.clone()).collect();
    let mut row = database.outage_row(down, mono);
    let all = counted(lost.iter().filter(|it| it.is_counted()).count() as u64, "database");
    row.verdict.detail = format!("{all} · {}", row.verdict.detail);
    let age_s = lost.iter().filter_map(|it| it.age_s(mono)).min_by(f64::total_cmp);
    Some(QueueRow { name: format!("server {server}"), covers, age_s, ..row })
}

/// The members that one row stands for, because their server is out of reach: two of them have failed since
/// any member last answered.
fn lost_together<'a>(databases: &[&'a Database], mono: Duration) -> Vec<&'a Database> {
    let answered = databases.iter().filter_map(|it| it.answered_at).max();
    let downs = databases.iter().filter_map(|it| it.down.as_ref());
    let since_then =
        downs.filter(|down| down.outage.kind == OutageKind::Server && Some(down.since) > answered);
    if since_then.count() < 2 {
        return Vec::new();
    }
    let is_lost = |it: &&Database| match &it.down {
        Some(down) => down.outage.kind == OutageKind::Server,
        None => it.is_awaited() || it.is_stale(mono),
    };
    databases.iter().copied().filter(is_lost).collect()
}

/// Makes one row of a server's problem that several databases report. A database can be read-only by
/// itself.
fn merge_findings(server: &str, rows: Vec<QueueRow>, readable: usize) -> Vec<QueueRow> {
    let mut by_finding: BTreeMap<&str, Vec<QueueRow>> = BTreeMap::new();
    for row in rows {
        by_finding.entry(row.verdict.name).or_default().push(row);
    }
    let mut merged = Vec::new();
    for mut same in by_finding.into_values() {
        let may_be_own = same[0].finding().is_some_and(|finding| !is_of_all_databases(finding));
        if may_be_own && (same.len() < readable || readable == 1) {
            merged.extend(same.into_iter().map(|row| QueueRow { kind: RowKind::Database, ..row }));
            continue;
        }
        let covers = same.iter().map(|row| row.target.clone()).collect();
        same.sort_by(|a, b| a.age_s.unwrap_or_default().total_cmp(&b.age_s.unwrap_or_default()));
        merged.push(QueueRow { name: format!("server {server}"), covers, ..same.swap_remove(0) });
    }
    merged
}
