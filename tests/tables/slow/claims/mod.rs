//! Each library's claims are counted and their sessions followed, and its other statements aren't counted.
//!
//! A file in `statements` has short statements with the shape of the library's own, under `-- setup`, `-- claim` and
//! `-- other`. An older release without a file uses that of the current one.

use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::{StreamExt, stream};
use pgwake::demo::{Options, Server};
use pgwake::model::Clients;
use pgwake::queue::profile::{BUILTIN, Profile, all_builtin, builtin};
use pgwake::sampler::{Sampler, Setup};
use tokio_postgres::Client;

use crate::support::library::in_manual;
use crate::support::queue::{ask, patient, run};
use crate::support::schemas::load_schema;
use crate::support::{DEADLINE, Db, copied, database_on, wait_until};

const AT_ONCE: usize = 10;
/// After this pause, a sampler's second and third pass read the counters again.
const BETWEEN_READS: Duration = Duration::from_millis(550);

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

fn server() -> Server {
    let settings =
        [("shared_preload_libraries", "pg_stat_statements"), ("pg_stat_statements.max", "20000")];
    let settings = settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    Server::start(Options { settings, ..copied() }).unwrap()
}

struct Case {
    profile: Profile,
    current_release: String,
    db: Db,
    client: Client,
    claims: Vec<String>,
    others: Vec<String>,
}

impl Case {
    async fn of(server: &Server, name: &str) -> Self {
        let profile = builtin(name).unwrap().unwrap();
        let keys = serde_json::to_value(profile.library()).unwrap();
        let current_release = keys["like"].as_str().unwrap_or(name).to_owned();
        let db = database_on(server).await;
        let client = db.connect().await;
        run(&client, "create extension pg_stat_statements").await;
        load_schema(&db, &client, name).await;
        let read = |name: &str| {
            std::fs::read_to_string(path(&format!("tests/tables/slow/claims/statements/{name}.sql")))
        };
        let (mut claims, mut others) = (Vec::new(), Vec::new());
        for section in read(name).or_else(|_| read(&current_release)).unwrap().split("\n\n") {
            let (heading, sql) = section.split_once('\n').unwrap();
            run(&client, sql).await;
            match heading {
                "-- setup" => {}
                "-- claim" => claims.push(sql.to_owned()),
                _ => others.push(sql.to_owned()),
            }
        }
        run(&client, "select").await;
        Self { profile, current_release, db, client, claims, others }
    }

    /// A sampler that has made its first pass.
    async fn watch(&self) -> Sampler {
        let setup = Setup { profiles: vec![self.profile.clone()], ..patient(self.db.conninfo()) };
        let mut sampler = Box::pin(Sampler::connect(setup)).await.unwrap();
        Box::pin(sampler.sample()).await.unwrap();
        sampler
    }

    async fn after(&self, sql: &str, sampler: &mut Sampler) -> Clients {
        run(&self.client, sql).await;
        next_read(sampler).await
    }

    /// The library's cell under "claim success".
    fn in_manual(&self) -> String {
        in_manual(&self.current_release, "claim success").unwrap()
    }

    async fn assert_sessions_are_followed(&self) {
        let mut sampler = self.watch().await;
        let mut sessions = Vec::new();
        for _ in &self.claims {
            sessions.push(self.db.connect().await);
        }
        wait_until(&format!("{}'s sessions are followed", self.profile.name), DEADLINE, async || {
            for (session, claim) in sessions.iter().zip(&self.claims) {
                run(session, claim).await;
            }
            (next_read(&mut sampler).await.followed.current() == Some(&(sessions.len() as u64)))
                .then_some(())
        })
        .await;
    }

    async fn assert_only_claims_count(&self) {
        let name = &self.profile.name;
        for claim in &self.claims {
            let mut sampler = self.watch().await;
            let seen = self.after(claim, &mut sampler).await;
            assert_eq!(seen.claim_success.current(), Some(&Some(1.0)), "{name}: {claim}\n{seen:?}");
            let seen = self.after(&self.others.concat(), &mut sampler).await;
            assert_eq!(
                seen.claims.current().map(|claims| claims.per_second),
                Some(0.0),
                "{name}: {seen:?}"
            );
        }
    }

    async fn reason(&self) -> String {
        let seen = next_read(&mut self.watch().await).await;
        seen.claim_success
            .trouble()
            .unwrap_or_else(|| panic!("{}: {seen:?}", self.profile.name))
            .to_string()
    }
}

async fn next_read(sampler: &mut Sampler) -> Clients {
    tokio::time::sleep(BETWEEN_READS).await;
    Box::pin(sampler.sample()).await.unwrap().swap_remove(0).clients
}

async fn check_library(server: &Server, name: &str) {
    let case = Case::of(server, name).await;
    if case.claims.is_empty() {
        assert_eq!(case.in_manual(), "no", "{name}");
        assert!(
            case.reason()
                .await
                .starts_with(case.profile.library().unwrap().library.trim_end_matches(" inbox")),
            "{name}"
        );
        return;
    }
    if case.current_release == name {
        // This also leaves pgwake's own statements on the server, none of which may count.
        case.assert_sessions_are_followed().await;
    }
    case.assert_only_claims_count().await;
    let second_queue = match name {
        "pgmq" => "create table pgmq.q_unwatched ()",
        "absurd" => "create table absurd.r_unwatched ()",
        _ => return assert_eq!(case.in_manual(), "yes", "{name}"),
    };
    assert_eq!(case.in_manual(), "with one queue", "{name}");
    run(&case.client, second_queue).await;
    assert!(case.reason().await.contains("pg_stat_statements.track = all"), "{name}");
    run(&case.client, "set pg_stat_statements.track = 'all'; discard plans").await;
    run(&case.client, &case.claims.concat()).await;
    case.assert_only_claims_count().await;
}

#[tokio::test]
async fn every_library() {
    let names: Vec<String> = all_builtin()
        .into_iter()
        .filter(|profile| profile.library().is_some())
        .map(|profile| profile.name)
        .collect();
    let server = server();
    stream::iter(&names).for_each_concurrent(AT_ONCE, |name| check_library(&server, name)).await;
}

#[tokio::test]
async fn a_profile_without_patterns_is_guessed_at_or_names_its_function() {
    let server = server();
    for name in ["graphile-worker", "procrastinate"] {
        let mut case = Case::of(&server, name).await;
        let (_, text) = BUILTIN.iter().find(|(known, _)| *known == name).unwrap();
        case.profile = Profile::parse(&text.replace("\nclaim.", "\n# claim."), name).unwrap();
        case.assert_only_claims_count().await;
    }
}

#[tokio::test]
async fn since_postgresql_18_claims_are_unknown_beside_a_like_table_in_another_schema() {
    let server = server();
    let case = Case::of(&server, "oban").await;
    run(&case.client, "create schema archive; create table archive.oban_jobs (note text)").await;
    case.assert_only_claims_count().await;
    run(&case.client, "create schema south; create table south.oban_jobs (like public.oban_jobs)").await;
    let version = ask(&case.client, "select current_setting('server_version_num')").await.unwrap();
    if version.parse::<u32>().unwrap() >= 180_000 {
        assert!(case.reason().await.contains("another schema has a table of this name"));
    } else {
        case.assert_only_claims_count().await;
    }
}

#[test]
fn a_description_that_cannot_work_is_refused() {
    for (keys, says) in [
        ("statements = ['...']", "a pattern needs words"),
        ("shared = ['select next_job']", "shared_by"),
        ("unknown = ''", "must be a reason"),
        ("unknown = 'no', statements = ['select next_job']", "not both"),
    ] {
        let text = format!("name = 'mine'\nlike = 'river'\nclaim = {{ {keys} }}");
        let error = Profile::parse(&text, "mine.toml").unwrap_err().to_string();
        assert!(error.contains(says), "{keys}: {error}");
    }
}
