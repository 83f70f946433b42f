//! The limits, and the tests that measure their figures.

/// The largest value that a figure may have.
pub struct Limit {
    pub figure: &'static str,
    pub most: f64,
    pub unit: &'static str,
}

/// Tests that report figures, and the limits for those figures.
pub struct Scenario {
    /// The folder in `tests/`, as a module's path. If it's empty, the tests may be in any folder.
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
    // Real time is their subject, so they only pass on a machine that keeps up.
    scenario("", "::timed_", &[]),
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
        "safety",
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
        "connection::slow::outages",
        "",
        &[
            ms("error reported", 2_000.0),
            ms("silent fault reported", 10_000.0),
            at_most("processor use", 10.0, "% of a core"),
            ms("exit of the dashboard", 2_000.0),
            ms("exit of the worker", 6_000.0),
        ],
    ),
    scenario("demo", "every_worker_was_killed", &[ms("headline", 3_000.0)]),
    scenario("demo", "no_worker_has_ever_run", &[ms("headline", 1_000.0)]),
    scenario("demo", "due_rows_are_locked", &[ms("headline", 3_000.0)]),
    scenario("demo", "locked_due_jobs_keep_waiting", &[ms("headline", 3_000.0)]),
    scenario("demo", "the_table_is_locked", &[ms("headline", 2_000.0)]),
    scenario("demo", "wake_ups_are_muted", &[ms("headline", 4_000.0)]),
    scenario("demo", "a_foreign_listener_has_a_long_transaction", &[ms("headline", 7_000.0)]),
    scenario("demo", "a_listener_that_ran_other", &[ms("headline", 32_000.0)]),
    scenario(
        "demo",
        "the_notification_queue_is_full",
        &[ms("headline", 3_000.0), ms("the listener is named", 10_000.0)],
    ),
    scenario("demo", "a_listener_that_does_not_read", &[ms("headline", 6_000.0)]),
    scenario("demo", "a_commit_waiting_for_a_standby", &[ms("headline", 3_000.0)]),
    scenario(
        "demo",
        "the_server_is_read_only",
        &[ms("headline", 3_000.0), ms("the change is noticed", 3_000.0)],
    ),
    scenario("demo", "workers_were_killed_and_their", &[ms("headline", 6_000.0)]),
    scenario(
        "demo",
        "a_worker_crashed_with_half_hour_leases",
        &[ms("headline", 4_000.0), ms("the alert fires", 6_000.0), ms("healthy again", 10_000.0)],
    ),
    scenario("demo", "a_listener_in_a_transaction_blocks", &[ms("headline", 7_000.0)]),
    scenario(
        "demo",
        "an_old_snapshot_keeps_dead",
        &[ms("headline", 3_000.0), ms("healthy again", 60_000.0)],
    ),
    scenario("demo", "nobody_claims_one_type_of_job", &[ms("headline", 15_000.0)]),
    scenario("demo", "a_worker_sends_heartbeats_and_claims_nothing", &[ms("headline", 60_000.0)]),
    scenario("demo", "lessons::", &[ms("the lesson", 30_000.0)]),
    scenario("demo", "late_commit_passes_with_network_latency", &[ms("recovery", 3_000.0)]),
    scenario("demo", "wakeups_lost_catches_a_worker", &[ms("recovery", 4_000.0)]),
    scenario("dashboard", "an_idle_dashboard", &[at_most("idle output", 2_048.0, "bytes a second")]),
    scenario("dashboard", "r_and_enter_release_an", &[ms("exit", 3_000.0)]),
    scenario("dashboard", "w_starts_a_worker_that", &[ms("exit", 4_000.0)]),
    scenario("dashboard", "a_lost_server_is_reported", &[ms("exit", 3_000.0)]),
    scenario("dashboard", "signals_end_the_dashboard_gracefully", &[ms("exit", 3_000.0)]),
    scenario("dashboard", "q_kills_commands_that_ignore", &[ms("exit", 8_000.0)]),
    scenario("dashboard", "ctrl_z_gives_the_shell", &[ms("sessions end", 2_000.0)]),
    scenario("dashboard", "a_worker_disconnects_on_suspend", &[ms("sessions end", 3_000.0)]),
    scenario("dashboard", "sigtstp_suspends_the_dashboard_like", &[ms("sessions end", 2_000.0)]),
    scenario("verdict", "a_waiting_alter_is_shown", &[ms("a pass", 2_000.0)]),
    scenario(
        "verdict",
        "a_locked_table_does_not",
        &[ms("the interval", 1_000.0), ms("the slow interval", 15_000.0)],
    ),
    scenario(
        "verdict",
        "network_latency_does_not_lengthen",
        &[ms("the interval", 1_000.0), ms("the slow interval", 15_000.0), ms("a pass", 1_000.0)],
    ),
    scenario("verdict", "a_type_that_changes_is", &[ms("new counts", 3_000.0)]),
    scenario("verdict", "causes_of_jobs_that_were", &[ms("new causes", 8_000.0)]),
    scenario("verdict", "the_slow_sampler_answers_requests", &[ms("exit", 5_000.0)]),
    scenario(
        "verdict",
        "a_hung_server_leaves_no",
        &[ms("figures are stale", 10_000.0), ms("a scrape", 1_000.0), ms("exit", 2_000.0)],
    ),
    scenario(
        "verdict",
        "when_the_database_is_down",
        &[ms("the loss is noticed", 10_000.0), ms("a scrape", 1_000.0)],
    ),
    scenario(
        "verdict",
        "misbehaving_clients_do_not_block",
        &[ms("a scrape", 1_000.0), ms("endless headers are cut off", 8_000.0)],
    ),
    scenario("verdict", "a_signal_stops_the_exporter", &[ms("exit", 2_000.0)]),
    scenario("cli", "a_server_that_stops_answering", &[ms("the checkup", 25_000.0)]),
    scenario("offline", "a_client_that_stops_reading", &[ms("another client", 600.0)]),
    scenario("offline", "fuzz::", &[ms("one input", 5_000.0)]),
];
