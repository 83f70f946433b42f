//! Random sequences of actions on tables of different shapes, beside a model. A stopped job stays stopped, and no action
//! loses or doubles a job.

use pgwake::model::{JobAction, JobMatch, JobState};
use pgwake::postgres::Session;
use pgwake::queue::Queue;
use pgwake::queue::profile::Profile;
use tokio_postgres::Client;

use crate::effort::effort;
use crate::support::queue::{act, act_on_all, ask, open_profile, run, session, shown};
use crate::support::{self, Db};

const SEED: u64 = 1;
const JOBS: usize = 3;

/// A table `work`, its profile, and the SET lists with which its application changes a job.
#[derive(Clone, Debug)]
struct Table {
    columns: String,
    profile: String,
    /// The jobs that the application's worker would take.
    claimable: &'static str,
    claim: &'static str,
    /// It writes no error, so that an old note would stay.
    fail: &'static str,
    delay: &'static str,
}

/// A table with a state column. `more` adds columns, `top`, `roles` and `words` add to the profile.
fn with_words(more: &str, top: &str, roles: &str, words: &str) -> Table {
    Table {
        columns: format!(
            "status text not null default 'new', run_at timestamptz not null default now(), tries int not null default 0,
             most int default 1, holder text, until timestamptz {more}"
        ),
        profile: format!(
            "{top}\n[columns]\nid = 'id'\nstatus = 'status'\nrun_at = 'run_at'\nattempts = 'tries'\nmax_attempts = 'most'
             locked_by = 'holder'\nlocked_until = 'until'\n{roles}
             [states]\nready = 'new'\nrunning = 'busy'\ndone = 'sent'\nfailed = 'failed'\n{words}"
        ),
        claimable: "status = 'new' and run_at <= now() and holder is null",
        claim: "status = 'busy', holder = 'w', until = now() - interval '1 s', tries = tries + 1",
        fail: "status = 'failed'",
        delay: "run_at = now() + interval '1 day'",
    }
}

fn with_markers(more: &str, roles: &str, claimable: &'static str) -> Table {
    Table {
        columns: format!(
            "due bigint not null default 1, locked boolean not null default false, failed_at timestamptz,
             done_at timestamptz {more}"
        ),
        profile: format!(
            "[times]\ndue = 'seconds'
             [columns]\nrun_at = 'due'\nlocked_at = 'locked'\nfailed_at = 'failed_at'\ndone_at = 'done_at'\n{roles}"
        ),
        claimable,
        claim: "locked = true",
        fail: "failed_at = now()",
        delay: "due = 4000000000",
    }
}

fn tables() -> Vec<Table> {
    let errors = [
        "text",
        "text not null default ''",
        "varchar(20) default 'timeout'",
        "json default '{\"code\": 421}'",
        "jsonb",
        "jsonb not null default '[\"timeout\"]'",
        "text[]",
    ];
    let mut all = Vec::new();
    for top in ["", "fencing = 'holder-attempts'"] {
        for error in errors {
            all.push(with_words(&format!(", error {error}"), top, "last_error = 'error'", ""));
        }
        all.push(with_words(", error int", top, "last_error = 'error'", "cancelled = 'off'"));
    }
    all.push(with_words(", off boolean", "", "cancelled_at = 'off'", ""));
    all.push(with_markers(
        ", error varchar(255)",
        "last_error = 'error'",
        "due < 4000000000 and not locked and failed_at is null",
    ));
    all.push(with_markers(
        ", off timestamptz",
        "cancelled_at = 'off'",
        "due < 4000000000 and not locked and failed_at is null and off is null",
    ));
    all
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Model {
    Ready,
    Scheduled,
    Running,
    Failed,
    Stopped,
}

impl Model {
    /// `None` if the action must leave such a job alone.
    fn after(self, action: JobAction, includes_stopped: bool) -> Option<Self> {
        match (action, self) {
            (JobAction::Release, Self::Running)
            | (JobAction::Retry, Self::Failed)
            | (JobAction::RunNow, Self::Scheduled) => Some(Self::Ready),
            (JobAction::Retry, Self::Stopped) if includes_stopped => Some(Self::Ready),
            (JobAction::GiveUp, Self::Ready | Self::Scheduled) => Some(Self::Stopped),
            _ => None,
        }
    }

    fn is_shown_as(self, state: JobState) -> bool {
        match self {
            Self::Ready => state == JobState::Ready,
            Self::Scheduled => state == JobState::Scheduled,
            Self::Running => state == JobState::Running,
            Self::Failed => state == JobState::Failed,
            Self::Stopped => matches!(state, JobState::Failed | JobState::Cancelled),
        }
    }
}

struct Scene {
    table: Table,
    client: Client,
    session: Session,
    queue: Queue,
    /// The id of a job is its index.
    jobs: [Model; JOBS],
    steps: Vec<String>,
}

impl Scene {
    async fn new(db: &Db, table: Table) -> Self {
        let (client, session) = (db.connect().await, session(db).await);
        let create = format!(
            "set synchronous_commit = off; drop table if exists work; create table work (id int primary key, {});
             insert into work (id) select generate_series(0, {JOBS} - 1)",
            table.columns
        );
        run(&client, &create).await;
        let profile = Profile::parse(&format!("table = 'work'\n{}", table.profile), "test").unwrap();
        let queue = open_profile(&session, profile).await;
        Self { table, client, session, queue, jobs: [Model::Ready; JOBS], steps: Vec::new() }
    }

    fn story(&self) -> String {
        format!("{}\n{}\n{:#?}", self.table.columns, self.table.profile, self.steps)
    }

    async fn application_acts(&mut self, id: usize, puts_off: bool) {
        let (set, next) = match self.jobs[id] {
            Model::Ready if puts_off => (self.table.delay, Model::Scheduled),
            Model::Ready => (self.table.claim, Model::Running),
            Model::Running => (self.table.fail, Model::Failed),
            _ => return,
        };
        self.steps.push(format!("job {id} becomes {next:?}"));
        run(&self.client, &format!("update work set {set} where id = {id}")).await;
        self.jobs[id] = next;
    }

    async fn act_on_one(&mut self, action: JobAction, id: usize) {
        self.steps.push(format!("{action:?} job {id}"));
        let seen = shown(&self.session, &self.queue, &id.to_string()).await;
        let next = match (action, self.jobs[id]) {
            (JobAction::GiveUp, Model::Running) => Some(Model::Stopped),
            (_, job) => job.after(action, true),
        };
        assert_eq!(
            act(&self.session, &self.queue, action, &seen).await,
            next.is_some(),
            "{}",
            self.story()
        );
        assert!(!act(&self.session, &self.queue, action, &seen).await, "twice: {}", self.story());
        self.jobs[id] = next.unwrap_or(self.jobs[id]);
    }

    async fn act_on_many(&mut self, action: JobAction, cancelled: bool) {
        self.steps.push(format!("{action:?} all, cancelled: {cancelled}"));
        let only = JobMatch { cancelled, live: true, ..JobMatch::default() };
        let changed: u64 = act_on_all(&self.session, &self.queue, action, &only).await.iter().sum();
        let mut expected = 0;
        for job in &mut self.jobs {
            if let Some(next) = job.after(action, cancelled) {
                *job = next;
                expected += 1;
            }
        }
        assert_eq!(changed, expected, "{}", self.story());
    }

    /// Compares the model with what the application would run, and with what pgwake shows for one job.
    async fn check(&self, id: usize) {
        let sql = format!(
            "select string_agg((({}) is true)::text, ' ' order by id) from work",
            self.table.claimable
        );
        let expected = self.jobs.map(|job| (job == Model::Ready).to_string()).join(" ");
        assert_eq!(ask(&self.client, &sql).await.unwrap(), expected, "{}", self.story());
        let facts = self.queue.job(&self.session, &id.to_string(), false).await.unwrap().unwrap();
        let state = facts.row.state;
        assert!(
            state.is_some_and(|state| self.jobs[id].is_shown_as(state)),
            "{id} is {state:?}: {}",
            self.story()
        );
    }
}

/// A postponement needs the due times of a preview, which these steps skip.
const ACTIONS: [JobAction; 4] =
    [JobAction::Release, JobAction::Retry, JobAction::GiveUp, JobAction::RunNow];

#[tokio::test]
async fn a_stopped_job_stays_stopped_and_no_job_is_lost_or_doubled() {
    let db = support::database().await;
    let mut random = fastrand::Rng::with_seed(SEED);
    // The last five have markers, words for stopped jobs, and fencing.
    for table in tables().into_iter().rev() {
        let mut scene = Scene::new(&db, table).await;
        for _ in 0..effort(20, 40) {
            let (id, action) = (random.usize(..JOBS), random.choice(ACTIONS).unwrap());
            match random.u8(..10) {
                0..4 => scene.application_acts(id, random.u8(..4) == 0).await,
                4..7 => scene.act_on_one(action, id).await,
                7 => scene.act_on_many(action, true).await,
                _ => scene.act_on_many(JobAction::Retry, false).await,
            }
            scene.check(id).await;
        }
    }
}

#[tokio::test]
async fn a_retry_by_id_takes_the_giving_up_back() {
    let db = support::database().await;
    for table in tables() {
        let mut scene = Scene::new(&db, table).await;
        let error = "select to_jsonb(work) ->> 'error' from work where id = 0";
        let before = ask(&scene.client, error).await;
        scene.act_on_one(JobAction::GiveUp, 0).await;
        scene.act_on_many(JobAction::Retry, false).await;
        scene.act_on_one(JobAction::Retry, 0).await;
        // A short column has no room for the earlier error, and an array stays an array.
        if !["varchar(20)", "text[]"].iter().any(|name| scene.table.columns.contains(name)) {
            assert_eq!(ask(&scene.client, error).await, before, "{}", scene.story());
        }
        scene.application_acts(0, false).await;
        scene.application_acts(0, false).await;
        scene.act_on_many(JobAction::Retry, false).await;
        scene.check(0).await;
    }
}

#[tokio::test]
async fn a_table_that_cannot_show_who_was_given_up_says_so_in_both_previews() {
    let db = support::database().await;
    for top in ["", "fencing = 'holder-attempts'"] {
        for roles in ["", "last_error = 'code'", "last_error = 'short'"] {
            let mut scene =
                Scene::new(&db, with_words(", code int, short varchar(8)", top, roles, "")).await;
            let (give_up, retry) =
                (scene.queue.effect(JobAction::GiveUp), scene.queue.effect(JobAction::Retry));
            assert!(give_up.contains("a retry of all failed jobs includes it"), "{give_up}");
            assert!(retry.contains("doesn't show which failed jobs somebody gave up"), "{retry}");
            scene.act_on_one(JobAction::GiveUp, 0).await;
            scene.check(0).await;
        }
    }
}
