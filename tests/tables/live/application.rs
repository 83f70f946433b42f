//! An application that knows nothing of pgwake. Its workers claim inside transactions, count only failures, and clear
//! their name on success. They keep a log, which is the only source of expected values.

use std::collections::BTreeMap;

use chrono::{DateTime, TimeDelta, Utc};
use tokio_postgres::Client;

use crate::support::queue::run;
use crate::support::{Db, connect};

const JOBS: usize = 70;
pub const WORKERS: [&str; 2] = ["w-east", "w-west"];
/// It has failed once.
pub const FIRST_JOB: i64 = 7001;

const TABLE: &str = "
create table mails (id bigint primary key, status text not null default 'pending', attempts int not null,
  created_at timestamptz not null, locked_by text, locked_at timestamptz, sent_at timestamptz)";

pub const PROFILE: &str = r#"
table = "mails"
attempts_count = "failures"

[columns]
status = "status"
attempts = "attempts"
created_at = "created_at"
locked_by = "locked_by"
locked_at = "locked_at"
finished_at = "sent_at"

[states]
ready = "pending"
running = "sending"
done = "sent"
"#;

pub struct Claim {
    pub worker: &'static str,
    pub job: i64,
    pub at: DateTime<Utc>,
    is_done: bool,
}

pub struct Log {
    /// The other jobs followed, one each ten seconds.
    first_added: DateTime<Utc>,
    pub claims: Vec<Claim>,
    pub reconnects: u32,
}

impl Log {
    pub fn ready(&self) -> usize {
        JOBS - self.claims.len()
    }

    pub fn oldest_added(&self) -> DateTime<Utc> {
        self.first_added + TimeDelta::seconds(10 * self.claims.len() as i64)
    }

    pub fn held(&self) -> Vec<&Claim> {
        self.claims.iter().filter(|claim| !claim.is_done).collect()
    }
}

pub struct Application {
    conninfo: String,
    sessions: BTreeMap<&'static str, Client>,
    pub log: Log,
}

impl Application {
    pub async fn start(db: &Db) -> Self {
        let first_added = Utc::now() - TimeDelta::minutes(15);
        let fill = format!(
            "{TABLE}; insert into mails (id, attempts, created_at)
             select {FIRST_JOB} + n, (n = 0)::int, timestamptz '{first_added}' + n * interval '10 s'
             from generate_series(0, {JOBS} - 1) n"
        );
        run(&db.connect().await, &fill).await;
        let log = Log { first_added, claims: Vec::new(), reconnects: 0 };
        let mut application = Self { conninfo: db.conninfo().to_owned(), sessions: BTreeMap::new(), log };
        for worker in WORKERS {
            application.connect(worker).await;
        }
        application
    }

    async fn connect(&mut self, worker: &'static str) {
        let session = connect(&format!("{} application_name={worker}", self.conninfo)).await;
        self.sessions.insert(worker, session);
    }

    pub async fn reconnect(&mut self, worker: &'static str) {
        self.sessions[worker]
            .batch_execute("select pg_terminate_backend(pg_backend_pid())")
            .await
            .unwrap_err();
        self.connect(worker).await;
        self.log.reconnects += 1;
    }

    /// Asks for a job in a transaction, and gets none. Until [`Application::end_poll`], the server shows the claim.
    pub async fn begin_poll(&self, worker: &str) {
        for statement in ["begin", "select id from mails where false for update skip locked"] {
            run(&self.sessions[worker], statement).await;
        }
    }

    pub async fn end_poll(&self, worker: &str) {
        run(&self.sessions[worker], "commit").await;
    }

    /// An earlier time stands for a job that has run since then.
    pub async fn claim(&mut self, worker: &'static str, at: DateTime<Utc>) {
        let claim = "update mails set status = 'sending', locked_by = $1, locked_at = $2
                     where id = (select id from mails where status = 'pending' order by id limit 1 for update skip locked)
                     returning id";
        let transaction = self.sessions.get_mut(worker).unwrap().transaction().await.unwrap();
        let job = transaction.query_one(claim, &[&worker, &at]).await.unwrap().get("id");
        transaction.commit().await.unwrap();
        self.log.claims.push(Claim { worker, job, at, is_done: false });
    }

    pub async fn finish(&mut self, worker: &'static str) {
        let finish = "update mails set status = 'sent', sent_at = now(), locked_by = null, locked_at = null where id = $1";
        let claim = self.log.claims.iter_mut().rfind(|claim| claim.worker == worker).unwrap();
        let transaction = self.sessions.get_mut(worker).unwrap().transaction().await.unwrap();
        transaction.execute(finish, &[&claim.job]).await.unwrap();
        transaction.commit().await.unwrap();
        claim.is_done = true;
    }

    pub async fn run_jobs(&mut self, worker: &'static str, jobs: usize) {
        for _ in 0..jobs {
            self.claim(worker, Utc::now()).await;
            self.finish(worker).await;
        }
    }
}
