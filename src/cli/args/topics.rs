//! The examples of each command, and the shared options that it has no use for. It accepts those all the same.

/// An example's command line after `pgwake`, and what it does.
pub(super) struct Example(pub &'static str, pub &'static str);

pub(super) struct Topic {
    /// The last word of the command.
    pub name: &'static str,
    pub examples: &'static [Example],
    /// The long names of options.
    pub unused: &'static [&'static [&'static str]],
}

const SERVER: &[&str] = &["host", "port", "username", "dbname", "no-password", "password", "trust"];
const QUEUES: &[&str] = &["profile", "table", "queue"];
const CONFIG: &[&str] = &["config"];
const OF_RETRY: &[&str] = &["careful", "cancelled"];
const OF_RELEASE: &[&str] = &["expired"];
const OF_RUNNING: &[&str] = &["live"];

const fn topic(
    name: &'static str,
    examples: &'static [Example],
    unused: &'static [&'static [&'static str]],
) -> Topic {
    Topic { name, examples, unused }
}

#[rustfmt::skip]
pub(super) const TOPICS: &[Topic] = &[
    topic("pgwake", &[
        Example("postgres://me@db-1/shop", "Open the dashboard"),
        Example("status shop", "Say whether work gets done"),
        Example("job release --expired -d shop", "Release expired leases"),
        Example("work shop --queue outbox -- ./send", "Drain a queue with a command"),
        Example("tour", "See how it works"),
    ], &[]),
    topic("status", &[
        Example("status shop", "Say whether work gets done"),
        Example("status --markdown shop", "Write a report for a chat or a ticket"),
        Example("status --json --watch shop", "Print one line of JSON every second"),
    ], &[]),
    topic("job", &[
        Example("job --find order=4711 -d shop", "Find jobs by a value, state or time"),
        Example("job 4711 -d shop", "Say why this job doesn't run"),
        Example("job failures -d shop", "Group the failed jobs by cause"),
    ], &[]),
    topic("leases", &[Example("job leases -d shop", "List who runs which job")], &[]),
    topic("failures", &[Example("job failures -d shop", "Group the failed jobs by cause")], &[]),
    topic("release", &[
        Example("job release --expired -d shop", "Free all expired leases"),
        Example("job release --live --worker w1 -d shop", "Free a dead worker's jobs"),
    ], &[OF_RETRY]),
    topic("retry", &[
        Example("job retry 4711 -d shop", "Retry one job"),
        Example("job retry --careful --type mail -d shop", "Try a few, then the rest"),
    ], &[OF_RELEASE, OF_RUNNING]),
    topic("give-up", &[
        Example("job give-up --type mail --dry-run -d shop", "Count what would go"),
        Example("job give-up --added-since 15m -d shop", "Remove a recent flood"),
    ], &[OF_RETRY, OF_RELEASE]),
    topic("postpone", &[Example("job postpone --type mail --over 2h -d shop", "Spread a flood")], &[OF_RETRY, OF_RELEASE, OF_RUNNING]),
    topic("run-now", &[Example("job run-now 4711 -d shop", "Make a scheduled job due")], &[OF_RETRY, OF_RELEASE, OF_RUNNING]),
    topic("pause", &[Example("job pause mail -d shop", "Pause a type, or a library's queue")], &[]),
    topic("resume", &[Example("job resume mail -d shop", "End that pause")], &[]),
    topic("undo", &[Example("job undo FILE -d shop", "Use the file that the action printed")], &[]),
    topic("doctor", &[
        Example("doctor shop", "Check the server and its queues"),
        Example("doctor -U watch shop", "Print the grants that this role lacks"),
    ], &[]),
    topic("runbook", &[Example("runbook no-worker", "Print the steps for this alert")], &[SERVER, QUEUES]),
    topic("check", &[
        Example("check shop", "Check with the default limits"),
        Example("check -W failed=10 shop", "Also warn above 10 failed jobs"),
    ], &[]),
    topic("metrics", &[
        Example("metrics shop", "Serve http://127.0.0.1:9188/metrics"),
        Example("metrics --once shop", "Print the page and exit"),
    ], &[]),
    topic("history", &[
        Example("history shop --at 03:10", "Play last night's incident"),
        Example("history shop -o hour.jsonl", "Save the last hour for pgwake replay"),
    ], &[QUEUES, &["no-password", "password", "trust"]]),
    topic("demo", &[
        Example("demo", "Watch a live queue"),
        Example("demo --list", "List the lessons"),
        Example("demo --lesson at-commit", "Begin with one"),
    ], &[SERVER, QUEUES]),
    topic("tour", &[Example("tour", "Play the tour")], &[SERVER, QUEUES]),
    topic("drill", &[
        Example("drill --list", "List the drills"),
        Example("drill listener-down", "Run one"),
    ], &[SERVER, QUEUES, CONFIG]),
    topic("replay", &[Example("replay night.jsonl --at 10m", "Play from the tenth minute")], &[SERVER, QUEUES]),
    topic("screenshot", &[Example("screenshot night.jsonl -o end.svg", "Draw the last screen")], &[SERVER, QUEUES]),
    topic("migrate", &[
        Example("migrate shop", "Create or upgrade the schema pgwake"),
        Example("migrate --queue mail shop", "Also create the queue mail"),
    ], &[]),
    topic("enqueue", &[Example("enqueue mail '{\"to\":7}' -d shop", "Add a job of the type mail")], &[]),
    topic("work", &[
        Example("work shop --queue jobs -- ./run-job", "Run a program for each job"),
    ], &[]),
    topic("config", &[
        Example("config", "Print the settings in force"),
        Example("config --example", "Print a file to start from"),
    ], &[SERVER, QUEUES]),
    topic("profile", &[
        Example("profile suggest email_queue -d shop", "Describe a table of your own"),
        Example("profile show river", "Print a built-in profile"),
    ], &[]),
    topic("completions", &[Example("completions bash", "Print the script for Bash")], &[SERVER, QUEUES, CONFIG]),
    topic("man", &[Example("man job-retry", "Print one page, for man -l -")], &[SERVER, QUEUES, CONFIG]),
];

impl Topic {
    pub(super) fn of(command: &clap::Command) -> Option<&'static Self> {
        TOPICS.iter().find(|topic| topic.name == command.get_name())
    }

    pub(super) fn uses(&self, option: &str) -> bool {
        !self.unused.iter().any(|names| names.contains(&option))
    }

    pub(super) fn examples_text(&self) -> String {
        let width = self.examples.iter().map(|Example(line, _)| line.len()).max().unwrap_or(0);
        let mut text = "Examples:\n".to_owned();
        for Example(line, what) in self.examples {
            text += &format!("  pgwake {line:width$}  {what}\n");
        }
        text
    }
}
