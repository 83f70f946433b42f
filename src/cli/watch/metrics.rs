//! `pgwake metrics`: serves metrics for Prometheus. It samples at its own pace, so scrapes cost the database nothing and
//! never wait for it.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Args;
use clap::builder::ArgPredicate;
use tokio::net::TcpListener;
use tokio::sync::watch;

use super::found_tables::{FoundTables, look_beside, patience};
use super::look::Look;
use super::start::{Guesses, Start, Waits, prefer_table};
use super::state::State;
use crate::cli::fleet::{self, FleetArgs, Purpose, Selection};
use crate::cli::history::Keeping;
use crate::cli::options::settings;
use crate::cli::signals::{Request, Signals};
use crate::cli::{Connect, Failure, Options, Outcome, open_sampler, print, print_err};
use crate::export::http::{self, Limits, Page};
use crate::export::metrics::{CONTENT_TYPE, render_database, render_fleet};
use crate::sampler::{Depth, Runner};
use crate::tui::terminal;

#[derive(Debug, Args)]
pub struct MetricsArgs {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// Address and port to serve on. There is no TLS and no password: unless it's a loopback address, everyone who can
    /// reach the port can read the metrics.
    #[arg(long, value_name = "ADDRESS:PORT", default_value = "127.0.0.1:9188")]
    pub address: SocketAddr,
    /// Host name that clients may use, as in http://NAME:9188/metrics. Repeatable. `localhost`, the loopback address and
    /// the address given with --address always work. Requests for other names are refused, so that no web page can read the
    /// metrics through a browser.
    #[arg(long, value_name = "NAME")]
    pub allow_host: Vec<String>,
    /// Time between samples, 100ms to 1h. Scrapes in between get the newest sample [default: 5s, or a fleet's own].
    #[arg(long, value_name = "TIME", default_value = "5s", hide_default_value = true)]
    #[arg(default_value_ifs([
        ("fleet", ArgPredicate::IsPresent, AS_SET),
        ("each_database", "true".into(), AS_SET),
    ]))]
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

/// The watches of one database.
struct Database {
    known: Arc<State>,
    /// The tables that pgwake has found by itself.
    found: Arc<State>,
}

impl Metrics for Database {
    fn text(&self) -> String {
        render_database(&self.known.watch(), &self.found.watch(), self.known.mono())
    }

    fn is_up(&self) -> bool {
        self.known.watch().is_up(self.known.mono())
    }
}

impl Metrics for fleet::State {
    fn text(&self) -> String {
        self.ask(render_fleet)
    }

    fn is_up(&self) -> bool {
        self.ask(|fleet, mono| fleet.databases().any(|database| database.watch.is_up(mono)))
    }
}

pub(in crate::cli) async fn run(connect: &Connect, args: MetricsArgs) -> Outcome {
    let mut options = Options::load(connect, args.conninfo.clone())?;
    if args.fleet.is_given() {
        return run_fleet(options, args).await;
    }
    settings::set_option(options.settings_mut(), ("sampling", "interval"), Some(&args.interval))?;
    let setup = options.watch_setup()?;
    let state = Arc::new(Database {
        known: State::logging(options.settings()),
        found: State::quiet(options.settings()),
    });
    if args.once {
        let began = Instant::now();
        let sampler = prefer_table(open_sampler(&setup).await?).await;
        let found = FoundTables::beside(&sampler, &options, state.found.clone());
        let mut look = Look::new(sampler, state.known.clone());
        let known = Box::pin(look.until_known(Depth::All, None));
        Box::pin(look_beside(known, found.as_ref(), patience(&setup, began.elapsed()))).await?;
        return print(&state.text());
    }
    let history = Keeping::start(&options, &setup);
    let sample = async || {
        let started =
            Start { waits: Waits::Always, guesses: Guesses::Never }.connect(connect, setup.clone()).await?;
        let mut sampler = prefer_table(started.sampler).await;
        let sink = history.beside(&mut sampler, state.known.clone());
        let found = FoundTables::beside(&sampler, &options, state.found.clone());
        let known = Runner::start(sampler, sink).run_unsteered();
        match found {
            Some(found) => tokio::select! {
                () = known => {}
                never = Box::pin(found.keep_watching()) => match never {},
            },
            None => known.await,
        }
        Ok(())
    };
    serve(args, state.clone(), sample).await
}

async fn run_fleet(mut options: Options, args: MetricsArgs) -> Outcome {
    if args.interval != AS_SET {
        settings::set_option(options.settings_mut(), ("fleet", "interval"), Some(&args.interval))?;
    }
    let selection = Selection::find(&options, &args.fleet, Purpose::Metrics)?;
    let state = Arc::new(fleet::State::new(&selection));
    if args.once {
        state.watch_while(&selection.setup, state.settled(FLEET_WITHIN)).await;
        return print(&state.text());
    }
    let sample = async || state.watch_while(&selection.setup, std::future::pending()).await;
    serve(args, state.clone(), sample).await
}

/// Serves `metrics` until a signal ends the program. `sample` starts anew after the program was suspended.
async fn serve(args: MetricsArgs, metrics: Arc<dyn Metrics>, sample: impl AsyncFn() -> Outcome) -> Outcome {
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
        left,
    );
    tokio::pin!(serve);
    let mut signals = Signals::new()?;
    loop {
        let request = tokio::select! {
            () = &mut serve => break,
            outcome = sample() => return outcome,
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
