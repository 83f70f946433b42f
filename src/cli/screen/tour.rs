//! `pgwake tour`: replays a real incident from an embedded recording, with a caption for each step.

use std::time::{Duration, Instant};

use super::event_loop::Appearance;
use super::player::{Player, Step};
use super::replay;
use crate::cli::{Connect, Failure, Outcome};
use crate::recording;

const RECORDING: &[u8] = include_bytes!("tour.jsonl");

const fn step(from: u64, until: u64, keys: &'static str, text: &'static str) -> Step {
    Step { from: Duration::from_secs(from), until: Duration::from_secs(until), keys, text }
}

/// They take 90 s. The first has a minute of past.
const STEPS: &[Step] = &[
    step(65, 73, "1", "Producers add jobs, and workers run them. The queue is healthy."),
    step(73, 82, "1", "Somebody forgets a transaction that has locked waiting jobs. Watch the top."),
    step(88, 97, "1", "The alarm names that session. The queue stands still, and its jobs age."),
    step(97, 105, "5", "5 lists the sessions. The one that blocks the jobs comes first."),
    step(105, 114, "5K", "K ends it. pgwake says what will happen, and asks first."),
    step(126, 134, "1", "The session is gone, and jobs get done again."),
    step(135, 141, "6", "6 shows each NOTIFY. It only wakes the workers, and they claim from the table."),
    step(184, 191, "1", "Both workers are killed. Their leases stay in the table, and new jobs pile up."),
    step(191, 198, "1r", "r releases the leases of dead workers, so that their jobs can run again."),
    step(203, 209, "1w", "w starts a worker in the dashboard, until yours are back."),
    step(211, 220, "1", "It works the backlog off."),
    step(244, 248, "1", "They're back. q quits. Run `pgwake demo` to break a real queue yourself."),
];

pub(in crate::cli) fn run(connect: &Connect, appearance: &Appearance) -> Outcome {
    replay::play(connect, player()?, appearance)
}

fn player() -> Result<Player, Failure> {
    let (about, events) = recording::open(RECORDING)?;
    Player::new(about, events, STEPS, Instant::now())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::keys::Key;
    use crate::diagnosis::Level;
    use crate::model::{Intent, Now, Play};
    use crate::tui::state::{App, Msg, update};
    use crate::tui::{Theme, screenshot};

    fn state_at(second: u64) -> (App, Now) {
        let mut player = player().unwrap();
        let mut app = player.playback.app();
        player.control(&Intent::Play(Play::PauseOrGoOn)).unwrap();
        player.jump(player.playback.begin() + Duration::from_secs(second));
        let now = player.sync(&mut app);
        (app, now)
    }

    #[test]
    fn a_cause_that_only_warned_is_in_the_list_of_alerts_and_in_the_report() {
        let (mut app, now) = state_at(95);
        update(&mut app, Msg::Key(Key::Char('!')), now);
        let screen = screenshot::screen(&mut app, (100, 30), now, &Theme::load("dark").unwrap());
        let text: String = screen.content().iter().map(|cell| cell.symbol()).collect();
        assert!(!text.contains("s of 5s"), "an alert seems to be overdue: {text}");
        let (mut app, now) = state_at(141);
        let Some(Intent::Report(report)) = update(&mut app, Msg::Key(Key::Char('H')), now).pop() else {
            panic!("no report");
        };
        assert!(report.contains("Over: `ready rows are locked`"), "{report}");
    }

    #[test]
    fn the_keys_r_and_w_show_their_questions() {
        for (keys, question) in [("1r", "to confirm"), ("1w", "Start a worker in this program")] {
            let step = STEPS.iter().find(|step| step.keys == keys).unwrap();
            let mut player = player().unwrap();
            let mut app = player.playback.app();
            player.control(&Intent::Play(Play::PauseOrGoOn)).unwrap();
            player.jump(player.playback.begin() + step.from);
            player.sync(&mut app);
            player.jump(player.playback.begin() + step.from + Duration::from_secs(2));
            let now = player.sync(&mut app);
            let screen = screenshot::screen(&mut app, (100, 30), now, &Theme::load("dark").unwrap());
            let text: String = screen.content().iter().map(|cell| cell.symbol()).collect();
            assert!(text.contains(question), "{text}");
        }
    }

    #[test]
    fn the_first_alarm_is_the_one_that_the_captions_explain() {
        let seconds = STEPS.iter().flat_map(|step| step.from.as_secs()..step.until.as_secs());
        let mut verdicts = seconds.map(state_at).map(|(app, now)| app.diagnosis(now));
        assert_eq!(verdicts.find(|it| it.level != Level::Ok).unwrap().headline, "ready rows are locked");
    }

    #[test]
    fn the_tour_takes_90_s_and_the_captions_that_speak_of_work_have_it_beside_them() {
        let seconds: u64 = STEPS.iter().map(|step| (step.until - step.from).as_secs()).sum();
        assert_eq!(seconds, 90, "the README says so");
        for step in [&STEPS[0], &STEPS[5]] {
            let (mut app, now) = state_at(step.from.as_secs());
            assert_eq!(app.playing().unwrap().length.as_secs(), 90);
            let screen = screenshot::screen(&mut app, (100, 30), now, &Theme::load("dark").unwrap());
            let lines =
                screen.content().chunks(100).map(|line| line.iter().map(|cell| cell.symbol()).collect());
            let lines: Vec<String> = lines.collect();
            let row =
                |name: &str| lines.iter().find(|line| line.starts_with(&format!("│ {name}"))).unwrap();
            assert!(!row("Done").contains(" 0/s"), "{}", row("Done"));
            assert!(row("Reconnects").matches('·').count() > 40, "it has a past: {}", row("Reconnects"));
        }
    }

    #[test]
    fn the_tour_begins_and_ends_without_a_warning_on_the_screen() {
        for step in [&STEPS[0], &STEPS[STEPS.len() - 1]] {
            let mut player = player().unwrap();
            let mut app = player.playback.app();
            player.control(&crate::model::Intent::Play(crate::model::Play::PauseOrGoOn)).unwrap();
            for second in step.from.as_secs()..step.until.as_secs() {
                player.jump(player.playback.begin() + Duration::from_secs(second));
                let now = player.sync(&mut app);
                assert_eq!(app.setup().bar, None);
                assert_eq!(app.playing().unwrap().caption, Some(step.text));
                assert_eq!(app.diagnosis(now).level, Level::Ok, "at {second} s: {:?}", app.diagnosis(now));
                // Status line, tabs, verdict and figures. The list of events below tells of the incident.
                let screen = screenshot::screen(&mut app, (100, 30), now, &Theme::load("dark").unwrap());
                // The top border of the figures has the marks of past alerts.
                let lines = screen.content().chunks(100).take_while(|line| line[0].symbol() != "╰");
                let lines = lines.filter(|line| line[0].symbol() != "╭");
                let top: String = lines.flatten().map(|cell| cell.symbol()).collect();
                assert!(top.contains("% ok") && !top.contains(['▲', '✖']), "at {second} s: {top}");
            }
        }
    }
}
