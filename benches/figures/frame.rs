//! The time to build a 200×60 frame with 10,000 leases, for every screen.

use std::time::Instant;

use pgwake::config::keys::Key;
use pgwake::model::{Message, Reading};
use pgwake::tui::state::{Msg, update};
use pgwake::tui::{Theme, draw};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use crate::fixtures::{self, END, end};
use crate::measures::{ms, quantile};

/// The number of frames to time for each screen.
const FRAMES: usize = 200;

pub fn all() {
    let mut app = fixtures::connected(fixtures::setup());
    let mut s = fixtures::flowing(END, 3.0, 3.0, 4);
    let leases = (0..10_000)
        .map(|i| fixtures::lease(END, i, &format!("worker-{}", i % 500), 5, 60 - i as i64 % 70))
        .collect();
    fixtures::hold(&mut s, leases, &[]);
    let rows = (0..500).map(|i| fixtures::worker_row(&format!("worker-{i}"), END, 1)).collect();
    s.workers = Reading::exact(rows, s.taken_at);
    s.sessions = Reading::exact(fixtures::sessions(), s.taken_at);
    fixtures::send(&mut app, END as f64, Message::Sample(Box::new(s.clone())));
    fixtures::send_counts(&mut app, END as f64, fixtures::some_backlog(END));
    update(&mut app, Msg::Resize(200, 60), end());
    let theme = Theme::load("dark").unwrap();
    let take_in = |_| {
        let (mut app, event) = (app.clone(), Message::Sample(Box::new(s.clone())));
        let began = Instant::now();
        fixtures::send(&mut app, END as f64, event);
        began.elapsed()
    };
    let times = ms((0..FRAMES).map(take_in).collect());
    println!("taking in and judging a sample of 10,000 leases: median {:.3} ms", quantile(&times, 0.5));
    println!("building one frame of 200x60 over 10,000 leases and 500 workers, {FRAMES} frames each:");
    for (name, keys) in [
        ("overview", "1"),
        ("backlog", "2"),
        ("leases", "3"),
        ("leases, sorted", "3ss"),
        ("leases, filtered", "3/wo\n"),
        ("leases, the last row", "3G"),
        ("leases, a release dialog", "3r"),
        ("workers", "4"),
        ("sessions", "5"),
        ("wake-ups", "6"),
        ("events", "7"),
        ("help", "?"),
        ("palette", ":"),
        ("leases, a sample ago", "3["),
    ] {
        let mut app = app.clone();
        for c in keys.chars() {
            fixtures::press(&mut app, if c == '\n' { Key::Enter } else { Key::Char(c) });
        }
        let mut terminal = Terminal::new(TestBackend::new(200, 60)).unwrap();
        let mut times = Vec::with_capacity(FRAMES);
        for _ in 0..FRAMES {
            let mut took = None;
            // Time only the filling of the buffer, not the output to the terminal.
            terminal
                .draw(|frame| {
                    let began = Instant::now();
                    draw(frame, &app, end(), &theme);
                    took = Some(began.elapsed());
                })
                .unwrap();
            times.extend(took);
        }
        let times = ms(times);
        println!(
            "    {name:26} median {:.3} ms, p99 {:.3} ms",
            quantile(&times, 0.5),
            quantile(&times, 0.99)
        );
    }
}
