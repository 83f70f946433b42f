//! Default keys of every action, with the texts that the footer, the help, the palette and the docs show.
//! A [`Keymap`](super::Keymap) adds the keys from the configuration file.

use std::borrow::Cow;

pub use super::key_names::Key;
use crate::model::{JobAction, Play, Screen};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    Show(Screen),
    Causes,
    NextScreen,
    PreviousScreen,
    Up,
    Down,
    PageUp,
    PageDown,
    Top,
    Bottom,
    NextList,
    Open,
    Details,
    Back,
    Filter,
    Sort,
    Reverse,
    Payload,
    Freeze,
    Earlier,
    Later,
    MuchEarlier,
    MuchLater,
    SampleFaster,
    SampleSlower,
    NextQueue,
    Queues,
    Table,
    Worker,
    Job(JobAction),
    ReleaseExpired,
    RetryAll,
    GiveUpAll,
    PostponeAll,
    RunAllNow,
    StopAction,
    CancelQuery,
    Terminate,
    Wake,
    Pause,
    SlowMotion,
    Alerts,
    Faults,
    Lessons,
    LessonAgain,
    PauseProducers,
    Theme,
    Copy,
    Report,
    SaveRecording,
    ChartSpan,
    Palette,
    Redraw,
    Suspend,
    Help,
    Quit,
    Play(Play),
    NextLesson,
}

impl Action {
    /// Name in the configuration file and in the palette, such as `release-expired`.
    pub fn name(self) -> String {
        let debug = match self {
            Self::Play(Play::Jump(by)) => (if by < 0 { "ReplayBack" } else { "ReplayOn" }).to_owned(),
            Self::Play(play) => format!("Replay{play:?}"),
            Self::Show(screen) => format!("{screen:?}"),
            Self::Job(action) => format!("{action:?}"),
            other => format!("{other:?}"),
        };
        let mut name = String::new();
        for c in debug.chars() {
            if c.is_uppercase() && !name.is_empty() {
                name.push('-');
            }
            name.extend(c.to_lowercase());
        }
        name
    }

    pub fn screen(self) -> Option<Screen> {
        match self {
            Self::Show(screen) => Some(screen),
            _ => None,
        }
    }

    /// Whether this action changes the database. The palette shows why it is refused on a read-only connection.
    pub fn changes(self) -> bool {
        matches!(
            self,
            Self::Job(_)
                | Self::ReleaseExpired
                | Self::RetryAll
                | Self::GiveUpAll
                | Self::PostponeAll
                | Self::RunAllNow
                | Self::CancelQuery
                | Self::Terminate
                | Self::Wake
                | Self::Pause
                | Self::Worker
        )
    }

    /// Whether this action opens or changes the selected row.
    pub fn is_about_a_row(self) -> bool {
        let is_about_all = self.on_whole_list().is_some() || matches!(self, Self::Wake | Self::Worker);
        matches!(self, Self::Open | Self::Details) || self.changes() && !is_about_all
    }

    /// What this action does to all jobs of a list.
    pub(crate) fn on_whole_list(self) -> Option<JobAction> {
        match self {
            Self::ReleaseExpired => Some(JobAction::Release),
            Self::RetryAll => Some(JobAction::Retry),
            Self::GiveUpAll => Some(JobAction::GiveUp),
            Self::PostponeAll => Some(JobAction::Postpone),
            Self::RunAllNow => Some(JobAction::RunNow),
            _ => None,
        }
    }

    /// Whether this action needs an upper-case key, so that nobody presses it by accident.
    pub fn is_dangerous(self) -> bool {
        self.on_whole_list().is_some() || matches!(self, Self::CancelQuery | Self::Terminate)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Scope {
    Everywhere,
    /// Screens with leases or the workers that have them: Overview, Leases and Workers. Also lists of jobs.
    Leases,
    /// Lists whose rows have a job type: types, causes, jobs and leases.
    Types,
    /// Lists of individual jobs on the Jobs screen.
    Jobs,
    Sessions,
    WakeUps,
    Demo,
    /// Every screen of a replay. These keys win over all others.
    Replay,
    /// Lists in which a row is one job, and all lists of the Jobs screen.
    OneJob,
    /// Lists whose rows stand for jobs: problems, types, causes, jobs, leases and workers.
    Sets,
    /// Every screen, while an action on many jobs runs.
    LongAction,
}

impl Scope {
    /// Describes where this scope's keys work. `None` if the scope isn't a particular screen or list.
    pub fn place(self) -> Option<&'static str> {
        match self {
            Self::Everywhere | Self::Demo | Self::Replay => None,
            Self::Leases => Some("on Overview, Leases and Workers, and on a list of jobs"),
            Self::Types => Some("on lists of types, causes, jobs and leases"),
            Self::Jobs => Some("on a list of jobs: Enter on a type or cause opens one"),
            Self::Sets => Some("on problems, types, causes, jobs, leases and workers"),
            Self::LongAction => Some("while an action on many jobs runs"),
            Self::OneJob => Some("on the Jobs screen, and on leases"),
            Self::Sessions => Some("on the screen Sessions"),
            Self::WakeUps => Some("on the screen Wake-ups"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Binding {
    pub action: Action,
    pub scope: Scope,
    pub keys: Cow<'static, [Key]>,
    /// Footer label of a word or two. Empty: not in the footer.
    pub short: &'static str,
    /// Priority in the footer, 0 is highest. When space runs out, the largest numbers are dropped first.
    pub rank: u8,
    pub help: &'static str,
}

impl Binding {
    /// All keys, separated by spaces: `↓ j`.
    pub fn keys_text(&self) -> String {
        self.keys.iter().map(Key::to_string).collect::<Vec<_>>().join(" ")
    }
}

const fn binding(
    action: Action,
    scope: Scope,
    keys: &'static [Key],
    (short, rank): (&'static str, u8),
    help: &'static str,
) -> Binding {
    Binding { action, scope, keys: Cow::Borrowed(keys), short, rank, help }
}

const fn everywhere(
    action: Action,
    keys: &'static [Key],
    footer: (&'static str, u8),
    help: &'static str,
) -> Binding {
    binding(action, Scope::Everywhere, keys, footer, help)
}

/// Label and rank of a key that only the help lists.
const HELP_ONLY: (&str, u8) = ("", u8::MAX);

const fn play(play: Play, keys: &'static [Key], short: (&'static str, u8), help: &'static str) -> Binding {
    binding(Action::Play(play), Scope::Replay, keys, short, help)
}

const fn show(screen: Screen, keys: &'static [Key], short: &'static str, help: &'static str) -> Binding {
    everywhere(Action::Show(screen), keys, (short, 11), help)
}

/// Every binding, in the order of the footer and of the help.
pub const KEYS: &[Binding] = &[
    play(Play::PauseOrGoOn, &[Key::Char(' ')], ("pause", 0), "replay: pause or resume"),
    play(Play::Jump(-10), &[Key::Left], ("10s back", 2), "replay: go back 10 seconds"),
    play(Play::Jump(10), &[Key::Right], ("forward", 2), "replay: go forward 10 seconds"),
    play(Play::Before, &[Key::Char('[')], HELP_ONLY, "replay: previous sample"),
    play(Play::Next, &[Key::Char(']')], HELP_ONLY, "replay: next sample"),
    play(Play::Faster, &[Key::Char('+'), Key::Char('=')], ("faster", 3), "replay: play faster"),
    play(Play::Slower, &[Key::Char('-')], ("slower", 3), "replay: play slower"),
    play(Play::Begin, &[Key::Home], HELP_ONLY, "replay: go to the beginning"),
    play(Play::End, &[Key::End], HELP_ONLY, "replay: go to the end"),
    show(Screen::Overview, &[Key::Char('1')], "overview", "show the Overview screen"),
    show(Screen::Jobs, &[Key::Char('2')], "jobs", "show the Jobs screen"),
    show(Screen::Leases, &[Key::Char('3')], "leases", "show the Leases screen"),
    show(Screen::Workers, &[Key::Char('4')], "workers", "show the Workers screen"),
    show(Screen::Sessions, &[Key::Char('5')], "sessions", "show the Sessions screen"),
    show(Screen::WakeUps, &[Key::Char('6')], "wake-ups", "show the Wake-ups screen"),
    show(Screen::Events, &[Key::Char('7')], "events", "show the Events screen"),
    everywhere(Action::NextScreen, &[Key::Right, Key::Char('l')], HELP_ONLY, "next screen"),
    everywhere(Action::PreviousScreen, &[Key::Left, Key::Char('h')], HELP_ONLY, "previous screen"),
    everywhere(Action::Up, &[Key::Up, Key::Char('k')], HELP_ONLY, "one row up"),
    everywhere(Action::Down, &[Key::Down, Key::Char('j')], HELP_ONLY, "one row down"),
    everywhere(Action::PageUp, &[Key::PageUp], HELP_ONLY, "one page up"),
    everywhere(Action::PageDown, &[Key::PageDown], HELP_ONLY, "one page down"),
    everywhere(Action::Top, &[Key::Char('g'), Key::Home], HELP_ONLY, "first row"),
    everywhere(Action::Bottom, &[Key::Char('G'), Key::End], HELP_ONLY, "last row"),
    everywhere(Action::Open, &[Key::Enter], ("details", 1), "open the selected row"),
    everywhere(
        Action::Details,
        &[Key::Char('i')],
        ("explain", 4),
        "explain the verdict or the selected row in full",
    ),
    everywhere(Action::NextList, &[Key::Tab], ("next list", 5), "next list on this screen"),
    everywhere(Action::Back, &[Key::Esc], HELP_ONLY, "go back one step"),
    everywhere(Action::Causes, &[Key::Char('f')], ("causes", 4), "show why jobs failed, by cause"),
    everywhere(
        Action::Worker,
        &[Key::Char('w')],
        ("drain", 3),
        "drain the queue with a worker here (asks first), or stop it",
    ),
    binding(
        Action::Job(JobAction::Release),
        Scope::Sets,
        &[Key::Char('r')],
        ("release", 2),
        "release the running jobs of the selected row (asks first)",
    ),
    binding(
        Action::ReleaseExpired,
        Scope::Leases,
        &[Key::Char('R')],
        ("release expired", 2),
        "release all expired leases in the list (asks first)",
    ),
    binding(
        Action::Pause,
        Scope::Types,
        &[Key::Char('z')],
        ("pause", 2),
        "pause or resume the job type of the selected row (asks first)",
    ),
    binding(
        Action::Job(JobAction::Retry),
        Scope::Sets,
        &[Key::Char('a')],
        ("retry", 2),
        "retry the failed jobs of the selected row (asks first)",
    ),
    binding(
        Action::RetryAll,
        Scope::Jobs,
        &[Key::Char('A')],
        ("retry all failed", 3),
        "retry all failed jobs in the list (asks first)",
    ),
    binding(
        Action::Job(JobAction::Postpone),
        Scope::Sets,
        &[Key::Char('d')],
        ("postpone", 4),
        "make the selected row's waiting jobs due later (asks first)",
    ),
    binding(
        Action::PostponeAll,
        Scope::Jobs,
        &[Key::Char('D')],
        ("postpone all", 3),
        "make all waiting jobs in the list due later (asks first)",
    ),
    binding(
        Action::Job(JobAction::GiveUp),
        Scope::Sets,
        &[Key::Char('x')],
        ("give up", 2),
        "give up the selected row's waiting or stuck jobs (asks first)",
    ),
    binding(
        Action::GiveUpAll,
        Scope::Jobs,
        &[Key::Char('X')],
        ("give up all", 4),
        "give up all waiting jobs in the list (asks first)",
    ),
    binding(
        Action::Job(JobAction::RunNow),
        Scope::Sets,
        &[Key::Char('u')],
        ("run now", 2),
        "make the selected scheduled jobs due now (asks first)",
    ),
    binding(
        Action::RunAllNow,
        Scope::Jobs,
        &[Key::Char('U')],
        ("run all now", 6),
        "make all scheduled jobs in the list due now (asks first)",
    ),
    binding(
        Action::StopAction,
        Scope::LongAction,
        &[Key::Ctrl('x')],
        HELP_ONLY,
        "stop the action that runs, after its current batch",
    ),
    binding(
        Action::CancelQuery,
        Scope::Sessions,
        &[Key::Char('C')],
        ("cancel query", 2),
        "cancel the query of the selected session (asks first)",
    ),
    binding(
        Action::Terminate,
        Scope::Sessions,
        &[Key::Char('K')],
        ("end session", 2),
        "end the selected session (you type its pid to confirm)",
    ),
    everywhere(
        Action::Wake,
        &[Key::Char('n')],
        ("wake-up", 4),
        "send a wake-up to the workers of this queue",
    ),
    binding(
        Action::SlowMotion,
        Scope::WakeUps,
        &[Key::Char('m')],
        ("slow motion", 2),
        "show the last seconds again, ten times slower",
    ),
    everywhere(Action::Alerts, &[Key::Char('!')], HELP_ONLY, "show alerts and their runbooks"),
    binding(Action::Faults, Scope::Demo, &[Key::Char('F')], ("break it", 1), "break something (demo only)"),
    binding(
        Action::Lessons,
        Scope::Demo,
        &[Key::Char('L')],
        ("lessons", 2),
        "lessons that show how wake-ups behave (demo only)",
    ),
    binding(
        Action::LessonAgain,
        Scope::Demo,
        &[Key::Char('o')],
        HELP_ONLY,
        "run the lesson again (demo only)",
    ),
    binding(
        Action::NextLesson,
        Scope::Demo,
        &[Key::Char('N')],
        HELP_ONLY,
        "start the next lesson (demo only)",
    ),
    binding(
        Action::PauseProducers,
        Scope::Demo,
        &[Key::Char('P')],
        HELP_ONLY,
        "pause or resume the producers (demo only)",
    ),
    everywhere(Action::Queues, &[Key::Char('0')], ("all queues", 5), "show the table of all queues"),
    everywhere(Action::NextQueue, &[Key::Char('p')], ("next queue", 6), "switch to another queue"),
    everywhere(
        Action::Table,
        &[Key::Char('e')],
        ("how it's read", 1),
        "show how pgwake reads this table, and save that as a profile",
    ),
    everywhere(
        Action::Filter,
        &[Key::Char('/')],
        ("find", 1),
        "filter the list; Enter searches the table if no row matches",
    ),
    everywhere(Action::Sort, &[Key::Char('s')], ("sort", 8), "sort the list by the next column"),
    everywhere(Action::Reverse, &[Key::Char('S')], HELP_ONLY, "reverse the order of the list"),
    binding(
        Action::Payload,
        Scope::OneJob,
        &[Key::Char('v')],
        ("payload", 3),
        "show or hide payloads, and what waiting jobs have in common",
    ),
    everywhere(Action::Earlier, &[Key::Char('[')], ("back in time", 9), "go back in time, one sample"),
    everywhere(Action::Later, &[Key::Char(']')], HELP_ONLY, "go forward in time, one sample"),
    everywhere(Action::MuchEarlier, &[Key::Char('{')], HELP_ONLY, "go back in time, one minute"),
    everywhere(Action::MuchLater, &[Key::Char('}')], HELP_ONLY, "go forward in time, one minute"),
    everywhere(
        Action::Freeze,
        &[Key::Char(' ')],
        ("freeze", 7),
        "freeze or unfreeze the screen (sampling continues)",
    ),
    everywhere(
        Action::SampleFaster,
        &[Key::Char('+'), Key::Char('=')],
        HELP_ONLY,
        "sample more often, down to every 0.2s",
    ),
    everywhere(Action::SampleSlower, &[Key::Char('-')], HELP_ONLY, "sample less often, up to every 30s"),
    everywhere(Action::Copy, &[Key::Char('y')], HELP_ONLY, "copy the name or id of the selected row"),
    everywhere(
        Action::Report,
        &[Key::Char('H')],
        ("report", 2),
        "copy a hand-over report for a chat or a ticket",
    ),
    everywhere(Action::SaveRecording, &[Key::Char('W')], HELP_ONLY, "write the last hour to a recording"),
    everywhere(Action::ChartSpan, &[Key::Char('T')], HELP_ONLY, "change the time that the graphs show"),
    everywhere(Action::Theme, &[Key::Char('t')], ("theme", 10), "next colour theme"),
    everywhere(
        Action::Palette,
        &[Key::Char(':')],
        ("commands", 5),
        "find an action, screen, theme, runbook or job",
    ),
    everywhere(Action::Redraw, &[Key::Ctrl('l')], HELP_ONLY, "redraw the screen"),
    everywhere(
        Action::Suspend,
        &[Key::Ctrl('z')],
        HELP_ONLY,
        "suspend pgwake and return to the shell, until you type fg",
    ),
    everywhere(Action::Help, &[Key::Char('?')], ("help", 0), "show this help"),
    everywhere(Action::Quit, &[Key::Char('q'), Key::Ctrl('c')], ("quit", 0), "quit pgwake"),
];
