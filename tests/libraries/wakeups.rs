//! Checks that the library's client sends wake-ups on the channels that its profile names.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use pgwake::model::{Message, Wake};
use pgwake::postgres::{ListenConfig, ListenState, Listener};
use pgwake::queue::channels;

use crate::million::detected;

/// How long to wait for a wake-up.
const WITHIN: Duration = Duration::from_secs(10);

/// Listens like the dashboard while `add` makes the library add jobs. `Ok` describes the wake-ups that arrived.
pub async fn heard(conninfo: &str, add: impl FnOnce() -> Result<(), String>) -> Result<String, String> {
    let (place, _session, queues) = detected(conninfo).await?;
    let names = channels(&queues);
    if names.is_empty() {
        add()?;
        return Ok("it has no channel".to_owned());
    }
    let wakes = Arc::new(Mutex::new(Vec::<Wake>::new()));
    let ear = wakes.clone();
    let sink = move |event: Message| {
        if let Message::Wake(wake) = event {
            ear.lock().unwrap().push(wake);
        }
    };
    let config = ListenConfig::new(place, names.clone())?;
    let listener = Listener::start(config, Arc::new(sink));
    let up = |s: &ListenState| matches!(s, ListenState::Up { .. });
    let mut state = listener.state();
    tokio::time::timeout(WITHIN, state.wait_for(up)).await.map_err(|_| "it does not listen")?.unwrap();
    tokio::task::block_in_place(add)?;
    let end = Instant::now() + WITHIN;
    let mut count = 0;
    while count == 0 {
        if Instant::now() > end {
            return Err(format!("no wake-up on {}", names.join(", ")));
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
        count = wakes.lock().unwrap().iter().map(|w| w.count).sum();
    }
    Ok(format!("{count} on {}", names.join(", ")))
}
