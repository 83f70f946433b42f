//! Tells the server's time from the network's, so that a far server doesn't pass for a slow one.
//!
//! The quickest answer of a session is its round trip. The rest of each wait is the server's.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::Session;

#[derive(Debug, Default)]
pub(super) struct Stopwatch(Mutex<Times>);

#[derive(Debug, Default)]
struct Times {
    round_trip: Option<Duration>,
    last_answer: Option<Instant>,
    on_server: Duration,
}

impl Times {
    fn add(&mut self, sent: Instant, answered: Instant) {
        let waited = answered - sent;
        let round_trip = self.round_trip.map_or(waited, |quickest| quickest.min(waited));
        // Statements that were sent together run one after another.
        let began = self.last_answer.map_or(sent + round_trip, |last| last.max(sent + round_trip));
        self.on_server += answered.saturating_duration_since(began);
        (self.round_trip, self.last_answer) = (Some(round_trip), Some(answered));
    }
}

impl Stopwatch {
    /// An error may come without a round trip, so it isn't timed.
    pub(super) async fn time<T, E>(&self, request: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        let sent = Instant::now();
        let answer = request.await?;
        self.0.lock().add(sent, Instant::now());
        Ok(answer)
    }
}

impl Session {
    /// How long the server has worked on this session's statements so far.
    pub(crate) fn server_time(&self) -> Duration {
        self.stopwatch.0.lock().on_server
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each statement has the milliseconds at which it was sent and answered.
    fn on_server(statements: &[(u64, u64)]) -> u128 {
        let (mut times, start) = (Times::default(), Instant::now());
        for (sent, answered) in statements {
            times.add(start + Duration::from_millis(*sent), start + Duration::from_millis(*answered));
        }
        times.on_server.as_millis()
    }

    #[test]
    fn only_the_time_beyond_a_round_trip_is_the_servers() {
        assert_eq!(on_server(&[(0, 80), (100, 190)]), 10, "far and quick");
        assert_eq!(on_server(&[(0, 1), (100, 190)]), 89, "near and slow");
        assert_eq!(on_server(&[(0, 80), (100, 190), (100, 195), (100, 200)]), 20, "sent together");
    }
}
