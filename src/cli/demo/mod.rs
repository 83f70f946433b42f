//! `pgwake demo`: a throwaway PostgreSQL with producers and workers, and the dashboard on it.

pub(super) mod drill;
mod fleet;

use std::path::PathBuf;
use std::sync::{Arc, mpsc as std_mpsc};
use std::time::{Duration, Instant};

use clap::Args;
use tokio::sync::watch;

use super::dashboard::network::Network;
use super::dashboard::run_dashboard;
use super::options::settings;
use super::screen::event_loop::{Appearance, ScreenError, utc_offset_s};
use super::signals::QuitSignals;
use super::watch::State;
use super::{Failure, Outcome, block_on, print, print_err, runtime};
use crate::config::{self, Settings};
use crate::demo::{Demo, DemoOptions, Options};
use crate::export;
use crate::model::{Fault, Guide, Lesson, Moments};
use crate::sampler::{self, Depth, EventBuffer, Runner, Sampler};
use crate::tui::state::{self, timeline::Steps};
use crate::worker::Practice;

#[derive(Debug, Args)]
pub struct DemoArgs {
    /// Folder with the PostgreSQL server programs.
    #[arg(long, value_name = "DIR")]
    pub pg_bin: Option<PathBuf>,
    /// Jobs per second that the producers add.
    #[arg(long, default_value_t = 40.0)]
    pub rate: f64,
    /// Run without a screen and print the final sample as JSON.
    #[arg(long)]
    pub headless: bool,
    /// Seconds to run with --headless.
    #[arg(long, value_name = "N", default_value_t = 20, requires = "headless")]
    pub seconds: u64,
    /// Begin with this lesson's question. With --headless, print what happened and end; an unexpected outcome is an error.
    #[arg(long, value_name = "NAME", value_parser = lesson)]
    pub lesson: Option<Lesson>,
    /// Show a dozen databases in one table, two of them in trouble.
    #[arg(long, conflicts_with_all = ["lesson", "record", "rate"])]
    pub fleet: bool,
    /// Print the name and the subject of each lesson.
    #[arg(long)]
    pub list: bool,
    #[command(flatten)]
    pub appearance: Appearance,
    /// Also write every event to this new file, as JSON lines without payloads.
    #[arg(long, value_name = "FILE", conflicts_with = "headless")]
    pub record: Option<PathBuf>,
}

/// How long workers and server may take to stop. After that, the server's reaper cleans up.
const SHUTDOWN: Duration = Duration::from_secs(15);

fn lesson(name: &str) -> Result<Lesson, String> {
    Lesson::from_word(name)
        .ok_or_else(|| format!("the lessons are {}", Lesson::ALL.map(Lesson::name).join(", ")))
}

pub(super) fn run(connect: &super::Connect, args: &DemoArgs) -> Outcome {
    if args.list {
        let line = |lesson: Lesson| format!("{:24} {}\n", lesson.name(), lesson.title());
        return print(&Lesson::ALL.map(line).concat());
    }
    if !(0.0..=5000.0).contains(&args.rate) {
        return Err(Failure::usage("--rate: must be between 0 and 5000 jobs per second"));
    }
    match (args.fleet, args.headless) {
        (true, true) => block_on(fleet::headless(server_options(args), Duration::from_secs(args.seconds))),
        (true, false) => fleet::on_screen(connect, server_options(args), &args.appearance),
        (false, true) => block_on(headless(args)),
        (false, false) => on_screen(connect, args),
    }
}

fn server_options(args: &DemoArgs) -> Options {
    Options { pg_bin: args.pg_bin.clone(), ..Options::default() }
}

fn on_screen(connect: &super::Connect, args: &DemoArgs) -> Outcome {
    let start = Instant::now();
    crate::tui::terminal::Guard::check().map_err(|e| Failure::usage(ScreenError::NoTerminal(e)))?;
    // Load the configuration before starting the server, so that mistakes in it are reported immediately.
    let found = settings::load(connect)?;
    print_err("pgwake: starting a throwaway PostgreSQL …");
    let events = Arc::new(EventBuffer::default());
    let options = DemoOptions {
        server: server_options(args),
        rate: args.rate,
        sink: Some(events.clone()),
        ..DemoOptions::default()
    };
    let fallback = options.fallback;
    // A recording doesn't wait for the class to guess.
    let at_once = args.lesson.filter(|_| args.record.is_some());
    let (demo, thread) = DemoThread::start(options, at_once)?;
    let mut setup = state::Setup::new(demo.conninfo().address());
    setup.label = Some("DEMO".to_owned());
    setup.faults = Fault::ALL.to_vec();
    setup.first_lesson = args.lesson.filter(|_| at_once.is_none());
    setup.psql_command = Some(demo.psql_hint());
    setup.worker = state::WorkerSetup::Available { handler: "simulate".to_owned() };
    setup.fallback_s = fallback.as_secs_f64();
    setup.utc_offset_s = utc_offset_s();
    let screen = settings::screen_options(&found, &args.appearance, start);
    let mut sampler = sampler::Setup::new(demo.conninfo().clone());
    // The first picture needs all rows of the past, on a busy machine too.
    sampler.sampling.be_patient();
    let network = Network {
        sampler,
        handler: Some(Practice::Simulate { pace: 100 }.into()),
        worker: config::WorkerSettings { fallback, ..config::WorkerSettings::default() },
        demo: Some(demo),
        watch: true,
        is_of_fleet: false,
        options: None,
    };
    let outcome = run_dashboard(setup, screen, network, events, args.record.as_deref());
    outcome.and(thread.shutdown())
}

/// Runs the demo on its own thread, so that the dashboard is as fast as with a real server.
struct DemoThread {
    stop: watch::Sender<bool>,
    ended: std_mpsc::Receiver<Outcome>,
}

impl DemoThread {
    fn start(options: DemoOptions, lesson: Option<Lesson>) -> Result<(Arc<Demo>, Self), Failure> {
        let runtime = runtime()?;
        // A lesson begins at once, on its own screen.
        let past_rate = if lesson.is_some() { 0.0 } else { options.rate };
        let demo = Arc::new(runtime.block_on(Demo::start_with_past(options, past_rate))?);
        let (stop, mut stopped) = watch::channel(false);
        let (done, ended) = std_mpsc::channel();
        let used = demo.clone();
        let run = async move {
            if let Some(lesson) = lesson {
                tokio::select! {
                    _ = used.teach(lesson) => {}
                    _ = stopped.wait_for(|stopped| *stopped) => {}
                }
            }
            let _ = stopped.wait_for(|stopped| *stopped).await;
            match Arc::try_unwrap(used) {
                Ok(demo) => demo.shutdown().await.map_err(Failure::failed),
                // Another thread still uses the demo. The reaper cleans up after this process exits.
                Err(_) => Ok(()),
            }
        };
        let thread = std::thread::Builder::new().name("demo".to_owned());
        thread.spawn(move || done.send(runtime.block_on(run)))?;
        Ok((demo, Self { stop, ended }))
    }

    fn shutdown(self) -> Outcome {
        let _ = self.stop.send(true);
        self.ended.recv_timeout(SHUTDOWN).unwrap_or(Ok(()))
    }
}

/// Runs a lesson, or the demo for a while, and prints what happened.
async fn headless(args: &DemoArgs) -> Outcome {
    let rate = if args.lesson.is_some() { 0.0 } else { args.rate };
    let options = DemoOptions { server: server_options(args), rate, ..DemoOptions::default() };
    let demo = Demo::start(options).await?;
    let outcome = match args.lesson {
        Some(lesson) => demo.teach(lesson).await.map_err(Failure::failed).map(|(guide, moments)| {
            let text = lesson_text(&guide, moments);
            (text, guide.is_proven())
        }),
        None => sample_for(&demo, Duration::from_secs(args.seconds)).await.map(|text| (text, true)),
    };
    let ended = demo.shutdown().await.map_err(Failure::failed);
    let (text, is_proven) = outcome?;
    print(&text)?;
    if !is_proven {
        return Err(Failure::failed("the lesson did not go as expected"));
    }
    ended
}

fn lesson_text(guide: &Guide, moments: Vec<Moments>) -> String {
    let mut steps = Steps::default();
    moments.into_iter().for_each(|moments| steps.add(moments));
    let mut text = format!("{}\n\n", guide.title);
    for line in steps.story(guide.since.unwrap_or_default(), guide.until.unwrap_or_default()) {
        text += &format!("{:>9}  {:13}  {}\n", line.after(), line.who, line.text);
        text += &format!("{:26}{}\n", "", guide.script.sql_of(line.at, &line.step));
    }
    text.push('\n');
    for expected in &guide.expected {
        text += &match expected.outcome {
            Some((true, seconds)) => format!("yes, after {seconds:4.1} s: {}\n", expected.text),
            _ => format!("NO: {}\n", expected.text),
        };
    }
    text + "\n" + &guide.advice + "\n"
}

/// Samples the demo for `time`, and returns the final sample as JSON.
async fn sample_for(demo: &Demo, time: Duration) -> Result<String, Failure> {
    let mut ends = QuitSignals::new()?;
    let sampler = Sampler::connect(sampler::Setup::new(demo.conninfo().clone())).await?;
    let state = State::quiet(&Settings::default());
    let mut runner = Runner::start(sampler, state.clone());
    tokio::select! {
        looked = runner.look(Depth::Findings, |progress| progress.lasted >= time) => looked?,
        name = ends.next() => return Err(Failure::failed(format!("stopped by {name}"))),
    }
    let watch = state.watch();
    Ok(format!("{:#}\n", export::status(runner.sampler.server(), &watch.samples(), &watch)))
}
