//! Extra workers that a user runs by hand for a while: over a slow link, in a terminal that gets closed, or suspended
//! with Ctrl-Z.

use std::time::{Duration, Instant};

use super::fleet::{Fleet, LEASE};
use super::program::Screen;
use super::proxy::Link;
use super::scene::Scene;

/// A modem's bandwidth, in bytes per second.
const SLOW: f64 = 10_000.0;
const START_WITHIN: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// Stopped with Ctrl-C.
    Interrupted,
    TerminalClosed,
    /// Suspended with Ctrl-Z, resumed with `fg`, then stopped with Ctrl-C.
    Resumed,
}

/// Runs a worker for a while, then stops it in the way that `end` says.
pub async fn visit(scene: &Scene, fleet: &Fleet, is_far: bool, end: End, lasts: Duration) {
    let link = if is_far { Some(Link::to(scene.socket(), SLOW).await) } else { None };
    let conninfo = link.as_ref().map_or_else(|| scene.conninfo.clone(), |link| link.conninfo("soak"));
    let (name, args, env) = fleet.guest(&conninfo);
    let (fleet, log) = (fleet.clone(), fleet.folder().join(&name));
    let visit = tokio::task::spawn_blocking(move || {
        let args: Vec<String> = args.iter().map(|a| format!("'{a}'")).collect();
        // Only Ctrl-Z needs a shell. If a shell exited with its terminal, the kernel would deal with its jobs.
        let script = match end {
            End::Resumed => "set -m; \"$PGWAKE\" ARGS; echo STOPPED; read x; fg; echo OVER",
            End::Interrupted | End::TerminalClosed => "exec \"$PGWAKE\" ARGS",
        };
        let env: Vec<(&str, &str)> = env.iter().map(|(k, v)| (*k, v.as_str())).collect();
        let mut screen = Screen::shell(&script.replace("ARGS", &args.join(" ")), &env, (200, 50));
        let began = Instant::now();
        while !screen.text().contains(" started") {
            // The server may be down or out of connections.
            if began.elapsed() > START_WITHIN {
                return;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        std::thread::sleep(lasts);
        match end {
            End::Interrupted => screen.press("\u{3}"),
            End::TerminalClosed => screen.close(),
            End::Resumed => {
                screen.press("\u{1a}");
                screen.wait_for("STOPPED");
                std::thread::sleep(LEASE);
                screen.press("\n");
                std::thread::sleep(lasts);
                screen.press("\u{3}");
            }
        }
        screen.end();
        let _ = std::fs::write(log, screen.raw());
    });
    if let Err(error) = visit.await {
        fleet.trouble(format!("{name}, which should end as {end:?}: {error}"));
    }
}
