//! The table of all queues, for one database and for a fleet.

use std::time::Duration;

use pgwake::config::Thresholds;
use pgwake::config::keys::Key;
use pgwake::diagnosis::Fleet;
use pgwake::model::{
    FleetEvent, Intent, Link, Member, Message, Outage, OutageKind, Place, QueueFacts, Reading, Sample,
    Server, Visit,
};
use pgwake::tui::state::{App, FleetPart, Msg, Setup, update};

use super::fixtures::{END, end, now_at, press, quiet, send, server, setup};
use super::view::{assert_shows, keys, rows, text};

const SMALL: (u16, u16) = (80, 24);

fn server_with(names: &[&str]) -> Server {
    let like = server().queues.remove(0);
    let queue =
        |name: &&str| QueueFacts { name: name.to_string(), relation: name.to_string(), ..like.clone() };
    Server { queues: names.iter().map(queue).collect(), ..server() }
}

/// Jobs wait for `late_s` seconds, and no worker runs.
fn sample(queue: &str, second: u64, late_s: f64) -> Sample {
    let mut sample = Sample { queue: queue.into(), ..quiet(second) };
    sample.cost.effective_ms = 10_000;
    if late_s > 0.0 {
        sample.counts.ready = Reading::exact(1_204, sample.taken_at);
        sample.vitals.oldest_ready = Reading::exact(Some(late_s), sample.taken_at);
    }
    sample
}

#[test]
fn every_screen_names_another_queue_in_trouble_and_two_keys_lead_there() {
    let mut app = App::new(setup());
    send(&mut app, 0.0, Message::Link(Link::Up(Box::new(server_with(&["jobs", "outbox"])))));
    for (queue, late_s) in [("jobs", 0.0), ("outbox", 252.0)] {
        send(&mut app, END as f64, Message::Sample(Box::new(sample(queue, END, late_s))));
    }
    for screen in "1234567".chars() {
        press(&mut app, Key::Char(screen));
        assert_shows(&app, SMALL, &["✔ healthy", "✖ outbox: no worker alive"]);
    }
    keys(&mut app, "0");
    assert_shows(&app, SMALL, &["✖ 1 broken   ✔ 1 healthy", "▶ ✖ outbox", "4m12s   1,204", "workers"]);
    assert_eq!(keys(&mut app, "nRw"), [], "no action starts from the table");
    press(&mut app, Key::Enter);
    assert_eq!(app.queue().unwrap().name, "outbox");
    assert!(!text(&app, SMALL).contains("outbox: "), "the shown queue isn't another");
    press(&mut app, Key::Esc);
    assert_shows(&app, SMALL, &["▶ ✖ outbox"]);
}

struct Watched {
    fleet: Fleet,
    app: App,
}

impl Watched {
    /// Healthy targets `t000`, `t001` and so on, fifty on each server.
    fn new(targets: usize) -> Self {
        let fleet = Fleet::new("prod-*".to_owned(), Thresholds::default(), 30.0);
        let mut watched = Self { fleet, app: App::new(Setup { fleet: Some(FleetPart::Table), ..setup() }) };
        for at in 0..targets {
            let name = format!("t{at:03}");
            let member =
                Member { name: name.clone(), server: format!("db-{}:5432", at / 50), ..Member::default() };
            watched.fleet.add(&name, FleetEvent::Joined(member), Duration::ZERO);
            watched.read(&name, sample("jobs", END, 0.0));
        }
        watched
    }

    fn read(&mut self, target: &str, sample: Sample) {
        let (server, samples) = (server_with(&["jobs"]), vec![sample]);
        let visit = Visit { server, samples, left_out: Vec::new(), looks_again: false };
        self.fleet.add(target, FleetEvent::Read(Box::new(visit)), end().mono);
    }

    fn fail(&mut self, target: &str, kind: OutageKind, reason: &str) {
        let (reason, detail) = (reason.to_owned(), format!("can't connect: {reason}"));
        let outage = Outage { kind, reason, detail, retry_in: Some(Duration::from_secs(8)) };
        self.fleet.add(target, FleetEvent::Failed(outage), end().mono + Duration::from_millis(1));
    }

    /// Shows the fleet as it's known at the end of the fixtures, `later_s` seconds after that.
    fn show(&mut self, later_s: f64) -> Vec<Intent> {
        let view = self.fleet.view(end().mono + Duration::from_secs(1));
        update(&mut self.app, Msg::Fleet(Box::new(view)), now_at(END as f64 + later_s))
    }

    fn names(&self) -> Vec<String> {
        let name =
            |row: &String| row.split_whitespace().find(|word| word.starts_with("t0")).map(str::to_owned);
        rows(&self.app, SMALL)[..19].iter().filter_map(name).collect()
    }
}

#[test]
fn the_fleet_with_3_50_and_200_targets() {
    for targets in [3, 50, 200] {
        let mut watched = Watched::new(targets);
        watched.read("t001", sample("jobs", END, 252.0));
        watched.fail("t002", OutageKind::Password, "wrong password");
        (150..targets)
            .for_each(|at| watched.fail(&format!("t{at}"), OutageKind::Server, "connection refused"));
        watched.show(0.0);
        insta::assert_snapshot!(format!("fleet_{targets}_80x24"), text(&watched.app, SMALL));
        assert_shows(
            &watched.app,
            (200, 60),
            &["no worker alive · none was started", "next attempt in 8s"],
        );
        assert_shows(&watched.app, (60, 18), &["t001 / jobs", "no worker alive"]);
    }
}

#[test]
fn rows_keep_their_places_while_a_person_reads() {
    let mut watched = Watched::new(9);
    watched.fail("t003", OutageKind::Password, "wrong password");
    watched.show(0.0);
    press(&mut watched.app, Key::Home);
    watched.read("t007", sample("jobs", END, 252.0));
    assert_eq!(watched.show(1.0), [Intent::Alarm]);
    assert_eq!(watched.names()[..2], ["t003", "t007"], "the new problem is there, but moves no row");
    watched.show(16.0);
    assert_eq!(watched.names()[..2], ["t007", "t003"]);
    let place = Place { target: "t003".to_owned(), queue: String::new() };
    assert_eq!(
        press(&mut watched.app, Key::Enter),
        [Intent::Open(Some(place))],
        "the cursor stayed on its row"
    );
}

#[test]
fn healthy_rows_fill_the_room_until_they_are_folded() {
    let mut watched = Watched::new(6);
    watched.show(0.0);
    assert_eq!(watched.names().len(), 6);
    press(&mut watched.app, Key::Enter);
    assert_shows(&watched.app, SMALL, &["+ 6 healthy queues"]);
    assert_eq!(watched.names(), [""; 0]);
    keys(&mut watched.app, "/t004");
    assert_shows(&watched.app, SMALL, &["▶ ✔ t004 / jobs", "1 of 6"]);
    press(&mut watched.app, Key::Esc);
    press(&mut watched.app, Key::Enter);
    assert_eq!(watched.names().len(), 6);
}

#[test]
fn a_problem_of_a_server_is_shown_once() {
    let mut watched = Watched::new(5);
    for at in 0..5 {
        let mut sample = sample("jobs", END, 0.0);
        sample.vitals.queue_usage = Reading::exact(0.9, sample.taken_at);
        watched.read(&format!("t{at:03}"), sample);
    }
    watched.show(0.0);
    assert_shows(&watched.app, SMALL, &["✖ 1 broken   ✔ 5 healthy", "server db-0:5432"]);
}

#[test]
fn old_figures_never_count_as_healthy() {
    let mut watched = Watched::new(1);
    let view = watched.fleet.view(end().mono + Duration::from_secs(240));
    update(&mut watched.app, Msg::Fleet(Box::new(view)), end());
    assert_shows(&watched.app, SMALL, &["? 1 unknown", "numbers are stale", "4m"]);
}
