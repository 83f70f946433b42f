//! A dashboard without a terminal, which sees a demo as `pgwake demo` does.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use pgwake::config::Settings;
use pgwake::demo::DemoOptions;
use pgwake::model::{Expected, Fault, Message, MessageSink, Now};
use pgwake::postgres::{ListenConfig, Listener};
use pgwake::sampler::{self, Sampler, SlowSampler};
use pgwake::tui::state::{App, Msg, Setup, update};
use tokio::sync::{mpsc, watch};

use super::light::Running;
use crate::support::{DEADLINE, wait_until};

pub struct Dashboard {
    app: Arc<Mutex<App>>,
    /// Dropping this ends the dashboard's sessions.
    _open: watch::Sender<bool>,
}

/// Settings under which effects show within seconds, and a busy machine is no problem of its own.
fn settings() -> Settings {
    let mut settings = Settings::default();
    settings.sampling.probe_timeout = Duration::from_secs(8);
    settings.sampling.slow_interval = Duration::from_secs(2);
    settings.thresholds.claim_p99_ms = 3_600_000.0;
    settings.thresholds.listener_transaction_s = 2.0;
    settings.thresholds.resolve_after_s = 1.0;
    settings
}

impl Dashboard {
    /// Starts a demo, and waits until the dashboard listens and knows all four workers.
    pub async fn with_demo(options: DemoOptions) -> (Running, Self) {
        let mut setup = Setup::new("demo");
        (setup.thresholds, setup.fallback_s) = (settings().thresholds, options.fallback.as_secs_f64());
        let app = Arc::new(Mutex::new(App::new(setup)));
        let (shown, also, start) = (app.clone(), options.sink.clone(), Instant::now());
        let sink: Arc<dyn MessageSink> = Arc::new(move |event: Message| {
            also.iter().for_each(|sink| sink.emit(event.clone()));
            let mut app = shown.lock().unwrap();
            let now = Now { mono: start.elapsed(), wall: chrono::Utc::now() };
            update(&mut app, Msg::Event(Box::new(event)), now);
        });
        let demo = Running::start(DemoOptions { sink: Some(sink.clone()), ..options }).await;
        let Settings { sampling, thresholds, .. } = settings();
        let setup = sampler::Setup { sampling, thresholds, ..sampler::Setup::new(demo.conninfo().clone()) };
        let (open, closed) = watch::channel(false);
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(read(setup, sink, closed));
        });
        wait_until("the dashboard has figures", DEADLINE, async || {
            let app = app.lock().unwrap();
            let listens = matches!(app.live().listen, pgwake::model::ListenState::Up { .. });
            (listens && app.sample()?.workers.current()?.len() == 4).then_some(())
        })
        .await;
        (demo, Self { app, _open: open })
    }

    /// The checklist on the screen, which must be that of `fault`.
    pub fn checklist(&self, fault: Fault) -> Vec<Expected> {
        let app = self.app.lock().unwrap();
        let (guide, _) = app.live().guide.as_ref().expect("a guide");
        assert_eq!(guide.title, fault.title());
        guide.expected.clone()
    }

    /// Waits until the first `n` items are ticked. The others must wait for the fault's end.
    pub async fn ticks_only(&self, fault: Fault, n: usize) {
        let list = self.until(fault, n).await;
        assert!(list.len() > n && list[n..].iter().all(|item| item.outcome.is_none()), "{list:#?}");
    }

    pub async fn ticks_all(&self, fault: Fault) {
        let list = self.until(fault, usize::MAX).await;
        assert!(list.len() >= 2, "{list:#?}");
    }

    pub async fn until(&self, fault: Fault, n: usize) -> Vec<Expected> {
        let began = Instant::now();
        loop {
            let list = self.checklist(fault);
            if list.iter().take(n).all(|item| matches!(item.outcome, Some((true, _)))) {
                println!("{fault:?}: {list:?}");
                return list;
            }
            assert!(began.elapsed() < DEADLINE, "{fault:?}: {list:#?}");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
}

async fn read(setup: sampler::Setup, sink: Arc<dyn MessageSink>, mut closed: watch::Receiver<bool>) {
    let fast = Sampler::connect(setup.clone()).await.unwrap();
    let mut config =
        ListenConfig::new(setup.conninfo.clone(), pgwake::queue::channels(fast.queues())).unwrap();
    config.deadline = DEADLINE;
    let _listener = Listener::start(config, sink.clone());
    let (_interval, intervals) = watch::channel(setup.sampling.interval);
    let (_watching, is_watching) = watch::channel(true);
    let (_asks, asked) = mpsc::channel(1);
    tokio::select! {
        () = sampler::watch(setup.conninfo.clone(), sink.clone(), is_watching) => {}
        () = SlowSampler::new(setup.clone()).run(sink.clone(), asked, closed.clone()) => {}
        () = fast.run(sink.clone(), intervals, closed.clone()) => {}
        _ = closed.changed() => {}
    }
}
