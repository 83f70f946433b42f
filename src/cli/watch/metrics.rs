//! `pgwake metrics`: serves metrics for Prometheus. It samples at its own pace, so scrapes cost the database nothing and
//! never wait for it.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Args;
use clap::builder::ArgPredicate;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};

use crate::cli::fleet::{FleetArgs, Purpose, Selection, State};
use crate::cli::options::settings;
use crate::cli::signals::{Request, Signals};
use crate::cli::{Connect, Failure, Options, Outcome, print, print_err};
use crate::export::http::{self, Limits, Page};
use crate::export::metrics::{CONTENT_TYPE, Exporter, FleetExporter};
use crate::model::{Event, FleetEvent, FleetSink, Link, Sink};
use crate::postgres::{Backoff, ListenConfig, Listener};
use crate::sampler::{Setup, SlowSampler, watch_fleet};
use crate::tui::terminal;

#[derive(Debug, Args)]
pub struct MetricsArgs {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// Address and port to serve on. There is no TLS and no password: unless it's a loopback address, everyone who can
    /// reach the port can read the metrics.
    #[arg(long, alias = "listen", value_name = "ADDRESS:PORT", default_value = "127.0.0.1:9188")]
    pub address: SocketAddr,
    /// Host name that clients may use, as in http://NAME:9188/metrics. Repeatable. `localhost`, the loopback address and
    /// the address given with --address always work. Requests for other names are refused, so that no web page can read the
    /// metrics through a browser.
    #[arg(long, value_name = "NAME")]
    pub allow_host: Vec<String>,
    /// Time between samples, 100ms to 1h. Scrapes in between get the newest sample [default: 5s, or a fleet's own].
    #[arg(long, value_name = "TIME", default_value = "5s", hide_default_value = true)]
    #[arg(
        default_value_if("fleet", ArgPredicate::IsPresent, AS_SET),
        default_value_if("each_database", "true", AS_SET)
    )]
    pub interval: String,
    /// Print the metrics once and exit.
    #[arg(long, conflicts_with = "address")]
    pub once: bool,
    #[command(flatten)]
    pub fleet: FleetArgs,
}

/// The interval of a fleet if the command line has none.
const AS_SET: &str = "as set";

/// How long `--once` waits for the slowest member of a fleet.
const FLEET_WITHIN: Duration = Duration::from_secs(60);

/// What HTTP requests are answered from.
trait Metrics: Send + Sync + 'static {
    fn text(&self) -> String;
    fn is_up(&self) -> bool;
}

fn page(metrics: &dyn Metrics, path: &str) -> Option<Page> {
    match path {
        "/metrics" => Some(Page { status: 200, content_type: CONTENT_TYPE, text: metrics.text() }),
        "/" => Some(Page::plain(
            200,
            "pgwake serves its metrics at /metrics. /ready says whether the database answers, /healthz whether \
             this exporter does.",
        )),
        "/healthz" => Some(Page::plain(200, "alive")),
        "/ready" => Some(match metrics.is_up() {
            true => Page::plain(200, "up"),
            false => Page::plain(503, "the database doesn't answer"),
        }),
        _ => None,
    }
}

/// Feeds events to an exporter, with the time.
struct Endpoint<E = Exporter> {
    exporter: Mutex<E>,
    start: Instant,
}

impl<E> Endpoint<E> {
    fn new(exporter: E) -> Arc<Self> {
        Arc::new(Self { exporter: Mutex::new(exporter), start: Instant::now() })
    }

    fn with_exporter<T>(&self, ask: impl FnOnce(&mut E, Duration) -> T) -> T {
        let mut exporter = self.exporter.lock();
        ask(&mut exporter, self.start.elapsed())
    }
}

impl Metrics for Endpoint {
    fn text(&self) -> String {
        self.with_exporter(|exporter, mono| exporter.text(mono))
    }

    fn is_up(&self) -> bool {
        self.with_exporter(|exporter, mono| exporter.is_up(mono))
    }
}

impl Metrics for Endpoint<FleetExporter> {
    fn text(&self) -> String {
        self.with_exporter(|exporter, mono| exporter.text(mono))
    }

    fn is_up(&self) -> bool {
        self.with_exporter(|exporter, mono| exporter.is_up(mono))
    }
}

impl FleetSink for Endpoint<FleetExporter> {
    fn emit(&self, name: &str, event: FleetEvent) {
        if let Some(line) = self.with_exporter(|exporter, mono| exporter.add(name, event, mono)) {
            print_err(format_args!("pgwake: {line}"));
        }
    }
}

impl Sink for Endpoint {
    fn emit(&self, event: Event) {
        if let Event::Note(note) = &event {
            print_err(format_args!("pgwake: {}{}", if note.warn { "warning: " } else { "" }, note.text));
        }
        self.with_exporter(|exporter, mono| exporter.add(event, mono));
    }
}

pub(in crate::cli) async fn run(connect: &Connect, args: MetricsArgs) -> Outcome {
    if args.fleet.is_given() {
        return run_fleet(connect, args).await;
    }
    let mut setup = Options::load(connect, args.conninfo.clone())?.watch_setup()?;
    let mut settings = settings::load(connect)?.settings;
    settings::set_option(&mut settings, ("sampling", "interval"), Some(&args.interval))?;
    setup.sampling.interval = settings.sampling.interval;
    let endpoint = Endpoint::new(Exporter::new(setup.thresholds, settings.worker.fallback.as_secs_f64()));
    if args.once {
        return print_once(setup, &endpoint).await;
    }
    let sample =
        async |left| sample_and_listen(connect.clone(), setup.clone(), endpoint.clone(), left).await;
    serve(args, endpoint.clone(), sample).await
}

async fn run_fleet(connect: &Connect, args: MetricsArgs) -> Outcome {
    let mut selection =
        Selection::find(&Options::load(connect, args.conninfo.clone())?, &args.fleet, Purpose::Monitoring)?;
    let mut settings = settings::load(connect)?.settings;
    let interval = Some(args.interval.as_str()).filter(|interval| *interval != AS_SET);
    settings::set_option(&mut settings, ("fleet", "interval"), interval)?;
    selection.setup.settings = settings.fleet;
    let endpoint = Endpoint::new(FleetExporter::new(selection.setup.thresholds, selection.fallback_s));
    selection.announce(&*endpoint);
    if args.once {
        let state = State::new(&selection);
        let both = (&state, &*endpoint);
        tokio::select! {
            () = state.settled(FLEET_WITHIN) => return print(&endpoint.text()),
            never = Box::pin(watch_fleet(&selection.setup, &both)) => match never {},
        }
    }
    let sample = async |_| match Box::pin(watch_fleet(&selection.setup, &*endpoint)).await {};
    serve(args, endpoint.clone(), sample).await
}

/// Serves `metrics` until a signal ends the program. `sample` starts anew after the program was suspended.
async fn serve(
    args: MetricsArgs,
    metrics: Arc<dyn Metrics>,
    sample: impl AsyncFn(watch::Receiver<bool>),
) -> Outcome {
    let listener = TcpListener::bind(args.address).await.map_err(|e| {
        Failure::failed(format!(
            "can't listen on {}: {e}; choose another port with --address",
            args.address
        ))
    })?;
    let at = listener.local_addr()?;
    print_err(format_args!("pgwake: metrics at http://{at}/metrics"));
    if let Some(warning) = exposure_warning(at.ip()) {
        print_err(format_args!("pgwake: warning: {warning}"));
    }
    let (leave, left) = watch::channel(false);
    let names = args.allow_host;
    let serve = http::serve(
        listener,
        Arc::new(move |path: &str, host: Option<&str>| match host {
            Some(host) if !is_allowed_host(host, at.ip(), &names) => Some(Page::plain(421, WRONG_HOST)),
            _ => page(&*metrics, path),
        }),
        Limits::default(),
        left.clone(),
    );
    tokio::pin!(serve);
    let mut signals = Signals::new()?;
    loop {
        let request = tokio::select! {
            () = &mut serve => break,
            () = sample(left.clone()) => break,
            request = signals.next() => request,
        };
        match request {
            Request::Quit(_) => break,
            Request::Suspend if terminal::may_stop().is_ok() => signals.suspend().await?,
            Request::Suspend | Request::Resume => {}
        }
    }
    let _ = leave.send(true);
    Ok(())
}

const WRONG_HOST: &str =
    "pgwake doesn't answer to this host name; allow it with pgwake metrics --allow-host NAME";

/// Whether to answer requests for this host. A web page can point its own host name at this address (DNS rebinding) to
/// read the metrics through a visitor's browser. The request then carries that name.
fn is_allowed_host(host: &str, listen: IpAddr, names: &[String]) -> bool {
    let host = host.strip_suffix('.').unwrap_or(host);
    let is_our_address = |ip: IpAddr| {
        let (ip, listen) = (ip.to_canonical(), listen.to_canonical());
        // An address can't be rebound. If we listen on all addresses, clients may use one that we don't know, for
        // instance behind NAT.
        ip.is_loopback() || ip == listen || listen.is_unspecified()
    };
    host.parse().is_ok_and(is_our_address)
        || host.eq_ignore_ascii_case("localhost")
        || names.iter().any(|name| name.eq_ignore_ascii_case(host))
}

fn exposure_warning(ip: IpAddr) -> Option<String> {
    let warning = || format!("everyone who can reach {ip} can read the metrics");
    (!ip.to_canonical().is_loopback()).then(warning)
}

async fn print_once(setup: Setup, endpoint: &Endpoint) -> Outcome {
    let mut sampler = crate::cli::connect_sampler(setup.clone()).await?;
    let mut slow = SlowSampler::new(setup).beside(sampler.surveys());
    endpoint.emit(Event::Link(Link::Up(Box::new(sampler.server().clone()))));
    for sample in sampler.sample().await? {
        endpoint.emit(Event::Sample(Box::new(sample)));
    }
    // If the slow pass fails, the backlog metrics are omitted.
    for backlog in slow.pass().await.unwrap_or_default() {
        endpoint.emit(Event::Backlog(Box::new(backlog)));
    }
    print(&endpoint.text())
}

/// Samples and listens until stopped. Waits for the database if it isn't there yet.
async fn sample_and_listen(
    connect: Connect,
    setup: Setup,
    endpoint: Arc<Endpoint>,
    stop: watch::Receiver<bool>,
) {
    let sink: Arc<dyn Sink> = endpoint;
    let mut backoff = Backoff::default();
    let mut last_error = None;
    let sampler = loop {
        match crate::cli::open_sampler(&setup).await {
            Ok(sampler) => break sampler,
            Err(failure) => {
                if last_error.as_ref() != Some(&failure.line) {
                    last_error = Some(failure.line.clone());
                    let line = crate::cli::first_contact::explain(&connect, failure).await.in_one_line();
                    print_err(format_args!("pgwake: {line}; trying again"));
                }
                tokio::time::sleep(backoff.next_pause()).await;
            }
        }
    };
    let channels = crate::queue::channels(sampler.queues());
    let _listener = match ListenConfig::new(setup.conninfo.clone(), channels) {
        Ok(config) => Some(Listener::follow(config, sampler.channels(), sink.clone())),
        Err(why) => {
            print_err(format_args!("pgwake: can't count wake-ups: {why}"));
            None
        }
    };
    let (_asks, asked) = mpsc::channel(1);
    let slow = SlowSampler::new(setup).beside(sampler.surveys()).run(sink.clone(), asked, stop.clone());
    // The sender is gone, so the interval never changes.
    let intervals = watch::channel(Duration::ZERO).1;
    tokio::join!(sampler.run(sink, intervals, stop), slow);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_may_use_the_loopback_address_and_the_one_it_listens_on() {
        for (listen, host, expected) in [
            ("10.0.0.5", "10.0.0.5", true),
            ("10.0.0.5", "10.0.0.6", false),
            ("10.0.0.5", "127.0.0.1", true),
            ("fd00::5", "fd00::5", true),
            ("fd00::5", "fd00::6", false),
        ] {
            assert_eq!(is_allowed_host(host, listen.parse().unwrap(), &[]), expected, "{host} on {listen}");
        }
    }

    #[test]
    fn addresses_that_others_can_reach_cause_a_warning() {
        for (ip, warns) in [
            ("127.0.0.1", false),
            ("127.8.0.1", false),
            ("::1", false),
            ("::ffff:127.0.0.1", false),
            ("0.0.0.0", true),
            ("::", true),
            ("192.0.2.7", true),
        ] {
            assert_eq!(exposure_warning(ip.parse().unwrap()).is_some(), warns, "{ip}");
        }
    }
}
