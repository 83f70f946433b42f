//! Samples one queue pass after pass, and shows it as the dashboard and `status` do.

use std::time::{Duration, Instant};

use pgwake::config::Thresholds;
use pgwake::config::keys::Key;
use pgwake::demo::{Options, Server};
use pgwake::diagnosis::{self, Verdict, find};
use pgwake::export;
use pgwake::model::{Link, Message, Now, Sample};
use pgwake::sampler::{Sampler, Setup};
use pgwake::tui::state::{App, Msg, Setup as Screen, update};
use pgwake::tui::{Theme, draw};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use serde_json::Value;
use tokio_postgres::Client;

use crate::support::queue::{migrate_in, number, patient, run};
use crate::support::{DEADLINE, Db, backend_pid, copied, database_on, wait_until};

/// A migrated database on a server that no other test uses.
pub async fn alone(settings: &[(&str, &str)]) -> (Server, Db) {
    let settings = settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let server = Server::start(Options { settings, ..copied() }).unwrap();
    let db = database_on(&server).await;
    migrate_in(&db).await;
    (server, db)
}

/// Ends a session, and waits until it's gone.
pub async fn terminate(admin: &Client, victim: Client) {
    let pid = backend_pid(&victim).await;
    run(admin, &format!("select pg_terminate_backend({pid})")).await;
    let left = format!("select count(*) from pg_stat_activity where pid = {pid}");
    wait_until("the session is gone", DEADLINE, async || (number(admin, &left).await == 0).then_some(()))
        .await;
}

pub struct Watch {
    sampler: Sampler,
    tracker: diagnosis::Watch,
    app: App,
    began: Instant,
    /// The screen's clock. It stands still between passes, so that the figures never look stale.
    now: Now,
    pub sample: Sample,
}

impl Watch {
    /// Watches the first queue of a database.
    pub async fn start(text: &str) -> Self {
        Self::with(patient(text)).await
    }

    pub async fn with(setup: Setup) -> Self {
        let sampler = Box::pin(Sampler::connect(setup)).await.unwrap();
        let mut watch = Self {
            sampler,
            tracker: diagnosis::Watch::new(Thresholds::default(), 30.0),
            app: App::new(Screen::new("here")),
            began: Instant::now(),
            now: Now { mono: Duration::ZERO, wall: chrono::Utc::now() },
            sample: Sample::default(),
        };
        watch.send(Msg::Event(Box::new(Message::Link(Link::Up(Box::new(watch.sampler.server().clone()))))));
        watch.pass().await;
        watch
    }

    fn send(&mut self, message: Msg) {
        update(&mut self.app, message, self.now);
    }

    pub async fn pass(&mut self) {
        self.sample = Box::pin(self.sampler.sample()).await.unwrap().swap_remove(0);
        self.now = Now { mono: self.began.elapsed(), wall: chrono::Utc::now() };
        drop(self.tracker.observe(&self.sample, None));
        self.send(Msg::Event(Box::new(Message::Sample(Box::new(self.sample.clone())))));
    }

    /// Samples until the queue's JSON shows something, and returns it.
    pub async fn until(&mut self, what: &str, shows: impl Fn(&Value) -> bool) -> Value {
        let began = Instant::now();
        loop {
            self.pass().await;
            let json = self.json();
            if shows(&json) {
                return json;
            }
            assert!(began.elapsed() < DEADLINE, "never: {what}\n{}", self.text());
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    pub fn json(&self) -> Value {
        let samples = std::slice::from_ref(&self.sample);
        export::status(self.sampler.server(), samples, &self.tracker)["queues"][0].clone()
    }

    pub fn text(&self) -> String {
        export::status_text(self.sampler.server(), std::slice::from_ref(&self.sample), &self.tracker)
    }

    pub fn is_bad(&self, finding: &str) -> bool {
        find(finding).unwrap().1.judge(self.tracker.facts(&self.sample)).verdict == Verdict::Bad
    }

    /// The screen that this key opens.
    /// The Overview with the details of the Reconnects tile.
    pub fn reconnects_in_detail(&mut self) -> String {
        self.send(Msg::Row { list: pgwake::tui::state::lists::List::Tiles, row: 5, top: 0 });
        self.screen('i')
    }

    pub fn screen(&mut self, key: char) -> String {
        self.send(Msg::Resize(160, 40));
        self.send(Msg::Key(Key::Char(key)));
        let mut terminal = Terminal::new(TestBackend::new(160, 40)).unwrap();
        let (now, theme) = (self.now, Theme::load("dark").unwrap());
        terminal.draw(|frame| draw(frame, &self.app, now, &theme)).unwrap();
        terminal.backend().to_string()
    }
}
