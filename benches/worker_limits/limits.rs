//! The limits, and the tests that measure their figures.

/// The largest value that a figure may have.
pub struct Limit {
    pub figure: &'static str,
    pub most: f64,
    pub unit: &'static str,
}

/// Tests that report figures, and the limits for those figures.
pub struct Scenario {
    /// The folder in `tests/`.
    pub folder: &'static str,
    /// A part of the tests' names. If it's empty, the whole folder runs.
    pub tests: &'static str,
    pub limits: &'static [Limit],
}

const fn scenario(folder: &'static str, tests: &'static str, limits: &'static [Limit]) -> Scenario {
    Scenario { folder, tests, limits }
}

const fn at_most(figure: &'static str, most: f64, unit: &'static str) -> Limit {
    Limit { figure, most, unit }
}

const fn ms(figure: &'static str, most: f64) -> Limit {
    at_most(figure, most, "ms")
}

pub const SCENARIOS: &[Scenario] = &[
    scenario("worker", "the_four_scan_reasons", &[ms("job found after the fallback interval", 2_000.0)]),
    scenario("worker", "eager_mode", &[ms("eager scan after a wake-up", 400.0)]),
    scenario("worker", "a_scheduled_job", &[ms("scheduled job done after it's due", 3_000.0)]),
    scenario("worker", "an_idle_worker", &[ms("processor time in an idle second", 100.0)]),
    scenario("worker", "a_stop_lets_jobs_finish", &[ms("exit after the grace period", 3_000.0)]),
    scenario(
        "worker",
        "a_stop_during_an_outage",
        &[ms("exit after the grace period", 3_000.0), ms("processor time of the stop", 500.0)],
    ),
    scenario("worker", "a_stop_on_a_frozen_link", &[ms("handler stopped after its lease", 0.0)]),
    scenario(
        "worker",
        "a_command_that_ignores_sigterm",
        &[ms("command alive after its job went to another worker", 0.0)],
    ),
    scenario("worker", "at_its_deadline_a_command", &[ms("failure recorded after the deadline", 19_000.0)]),
    scenario("worker", "a_deadlocked_claim", &[ms("jobs done after a deadlock", 4_000.0)]),
    scenario("worker", "a_spent_budget", &[ms("pause for a window of 3 s", 6_000.0)]),
    scenario("worker", "hold_up", &[ms("20 jobs beside a lock", 30_000.0)]),
    scenario("worker", "far_away::a_late_commit", &[ms("late commit claimed", 1_000.0)]),
    scenario(
        "worker",
        "latency_neither_throttles",
        &[ms("median claim time", 50.0), at_most("pauses for the budget", 0.0, "pauses")],
    ),
    scenario(
        "worker",
        "jobs_that_become_due",
        &[ms("scheduled jobs done after they're due", 700.0), at_most("claims per second", 25.0, "claims")],
    ),
    scenario(
        "worker",
        "dont_throttle_a_drain",
        &[ms("drain of 1,500 jobs", 30_000.0), at_most("pauses for the budget", 0.0, "pauses")],
    ),
    scenario("worker", "small_jobs_dont_wait", &[ms("20 small jobs beside large ones", 5_000.0)]),
    scenario(
        "worker",
        "a_wakeup_is_followed",
        &[ms("scan after the wake-up", 2_000.0), ms("claim after the commit", 5_000.0)],
    ),
    scenario("worker", "one_job_of_a_type", &[ms("median claim of a rare type", 10.0)]),
    scenario("queue", "producers_continue_while_an_upgrade", &[ms("producer blocked", 2_000.0)]),
    scenario(
        "hostile",
        "payloads_are_not_fetched_in_full",
        &[at_most("figures that timed out", 0.0, "figures")],
    ),
    scenario("connection", "accepts_but_never_answers", &[ms("error with a timeout of 2 s", 10_000.0)]),
    scenario("connection", "an_unanswered_statement", &[ms("error with a deadline of 100 ms", 20_000.0)]),
    scenario("connection", "a_silent_host_is_skipped", &[ms("connected after the timeout", 6_000.0)]),
    scenario("connection", "follow_a_failover", &[ms("loss reported", 2_000.0)]),
    scenario("connection", "switches_to_polling", &[ms("switch to polling", 10_000.0)]),
    scenario("connection", "does_not_hold_up_the_stop", &[ms("stop", 5_000.0)]),
    scenario(
        "outages",
        "",
        &[
            ms("error reported", 2_000.0),
            ms("silent fault reported", 10_000.0),
            at_most("processor use", 10.0, "% of a core"),
            ms("exit of the dashboard", 2_000.0),
            ms("exit of the worker", 6_000.0),
        ],
    ),
];
