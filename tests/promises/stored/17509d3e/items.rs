//! The public paths of 17509d3e, with those that `cargo doc` hides. This file compiles only while they all exist.

fn items() {
    { use pgwake::{cli, config, demo, diagnosis, doctor, export, ledger, model, operations, pg, postgres, profile,
        queue, recording, sampler, text, tui, worker}; }
    { use pgwake::cli::{Cli, Command, Connect, Failure, Outcome, args, event_loop, main, one_line, screenshot}; }
    { use pgwake::cli::args::{Cli, Command, Connect, one_line}; }
    { use pgwake::cli::event_loop::{Appearance, Pause, ScreenError, ScreenOptions, run}; }
    { use pgwake::cli::screenshot::{Picture, ScreenshotArgs, listed_pictures, parse_size}; }
    { use pgwake::config::{ConfigError, FleetSettings, HandlerKind, Handling, Keymap, Sampling, Settings, Target,
        Thresholds, Worker, WorkerSettings, create_file, keys, open_private_log, others_may_change, state_file}; }
    { use pgwake::config::keys::{Action, Binding, KEYS, Key, Scope}; }
    { use pgwake::demo::{Binaries, Demo, DemoError, DemoOptions, Halt, LEASE, Options, Server, ServerError, Standby,
        binaries, drill, server}; }
    { use pgwake::demo::binaries::{Binaries}; }
    { use pgwake::demo::drill::{ALL, Drill, DrillHandler, DrillOptions, PgwakeWorker, Report, RunningWorker, Worker,
        WorkerArgs, find_drills, recovery_p95, run}; }
    { use pgwake::demo::server::{Halt, Options, Server}; }
    { use pgwake::diagnosis::{Change, FINDINGS, Facts, Finding, Fleet, FleetView, Judged, Level, Phase, QueueAlerts,
        QueueWatch, Range, Since, State, Tracker, Verdict, Watch, check, describe_notify_lock, figures, find, headline,
        is_server_wide, runbook, series, why_job_waits}; }
    { use pgwake::diagnosis::check::{Ranges, check, line, parse_range}; }
    { use pgwake::diagnosis::figures::{FIGURES, Figure, Unit}; }
    { use pgwake::diagnosis::headline::{Diagnosis, Inputs, diagnose, problems}; }
    { use pgwake::diagnosis::runbook::{document, table}; }
    { use pgwake::diagnosis::series::{Curve, Heard, Rates, Series, Trend}; }
    { use pgwake::diagnosis::why_job_waits::{Why, describe_cause, explain, explain_unread, history, is_growing}; }
    { use pgwake::doctor::{describe_connection, run_checks}; }
    { use pgwake::export::{Log, doctor, event_text, found_text, http, lease, leases, metrics, status, status_text}; }
    { use pgwake::export::doctor::{json, text, worst}; }
    { use pgwake::export::http::{Limits, Page, Pages, serve}; }
    { use pgwake::export::metrics::{CONTENT_TYPE, Exporter, FAMILIES, Family}; }
    { use pgwake::model::{ActionEvent, Activity, Attempts, Audited, BUILD, Backlog, Blocked, BudgetState, ByType,
        COMMIT, Cause, Causes, Check, ClaimOutcome, ClaimRates, Clients, ConnectionLimit, Cost, Counted, Counters,
        Counting, Counts, Embedded, Ended, EndedSessions, Ending, ErrorDetails, Event, Evidence, Expected, FailingSince,
        FailingSpell, Fault, Fencing, FleetEvent, Flow, FoundHandler, Guide, HeldBack, Hidden, Hindrance, Holder,
        Inconsistent, Injection, InjectionStage, Intent, JobAction, JobDetail, JobFacts, JobList, JobLog, JobMatch,
        JobQuery, JobRow, JobState, JobTimes, KEYWORDS, Keyword, LastHour, Lease, LeaseDetail, Lesson, LibraryWorker,
        LimitOf, Limits, Link, LinkState, Listen, ListenState, LockWait, LockedRows, LostConnections, MAX_QUEUES,
        Member, MemberKind, Moments, Mover, Note, NotifyLock, NotifyTrigger, Now, Obstacle, Offer, OldSnapshot,
        OnFailure, Operation, OtherState, OtherStates, Outage, OutageKind, Outcomes, Overdue, Pace, PastAttempt,
        PastRelease, Pause, Payload, Percentiles, Phases, Place, PlaceInLine, Play, Preview, Quality, Question,
        QueueFacts, Reading, ReadingLine, Rebuilt, Reconnected, Recovery, Repeater, Repeats, Rescue, Rescuer, Role,
        RowLocker, RunClues, Sample, ScanReason, Screen, SeenEnds, SeenRuns, Server, Session, SessionMark, ShownJob,
        Sink, Stamped, Standing, Step, Stretch, Surveyed, TableEvent, TableFacts, TableIntent, TableLock, TableReading,
        Tally, TimedStep, Treatment, Trouble, Turnover, TypeCount, TypeOutcomes, Unclaimable, Unlisted, Unrecorded,
        VERSION, VacuumBlocker, VacuumBlockerKind, Visit, Vitals, Wake, Ways, Which, Who, WorkFacts, WorkerEvent,
        WorkerRow, WorkerSessions, bounds, keyword, kind_within, lease_lost, locker_name, session_name}; }
    { use pgwake::model::bounds::{SESSIONS, VACUUM_BLOCKERS, WAITS}; }
    { use pgwake::operations::{Operator, Stopper, audit_path, operator_name, preview_end, write_audit}; }
    { use pgwake::postgres::{Arg, Backoff, ChannelBinding, Conninfo, ConninfoError, Endpoint, Error, Fields, Host,
        ListenConfig, ListenState, Listener, Options, Purpose, Roots, Secret, Session, Setting, Source, SslMode,
        TargetSessionAttrs, TextRow, Tls, TlsVersion, TrustedOwners, UntrustedOwner, Used, WakeUpTest, error_details,
        raw_text, sqlstate, test_wake_up, wants_password}; }
    { use pgwake::postgres::sqlstate::{DEADLOCK, FEATURE_NOT_SUPPORTED, INSUFFICIENT_PRIVILEGE, INVALID_AUTHORIZATION,
        INVALID_CATALOG, INVALID_PASSWORD, INVALID_SCHEMA, LOCK_NOT_AVAILABLE, NO_SUCH_STATEMENT,
        OBJECT_NOT_IN_PREREQUISITE_STATE, PROGRAM_LIMIT_EXCEEDED, QUERY_CANCELED, READ_ONLY, SERIALIZATION_FAILURE,
        TOO_LONG, UNDEFINED_COLUMN, UNDEFINED_FUNCTION, UNDEFINED_TABLE, UNTRANSLATABLE}; }
    { use pgwake::queue::{ALTER_JOBS, Audit, COMMIT_JOB, CappedCounts, Change, Changed, CheckedStatement, Claim,
        ClaimRequest, Claimable, EffectCount, Failure, Finished, Giveback, Job, JobFilter, Load, LostClaim, Mark,
        Migrated, MissingFigures, NewJob, NextDue, Outcomes, Part, Problem, Pruned, Queue, QueueError, READ_JOBS, ROLES,
        ReadFrom, ServerClock, StepReader, Tally, ask_for_watchers, begin_with_job, block_synchronous_commits, channels,
        compare_ids, count_effects, count_leased_by, count_waiting_at_gate, create_database, create_effects,
        create_queue, delete_worker, enqueue_one_by_one, expire_leases, fill_queue, has_workers, listen,
        listen_in_transaction, listeners, lock_ready, mark_scratch, migrate, migration_blockers, migration_script,
        migrations, newest_version, note_attempt, notification_pages, open_all, open_gate, postpone_jobs, profile,
        read_load, read_table_shape, run_for_long, schema_version, seconds_idle, server_now, shut_gate,
        start_deaf_listener, terminate_listeners, terminate_session, upsert_worker, watch_workers, workers,
        write_steps}; }
    { use pgwake::queue::profile::{ActionCase, ActionSql, AttemptsCount, BUILTIN, Columns, Compared, JobSql, Layout,
        LeaseSql, Library, MAX_EXPIRIES, OutcomeRule, PausesSql, Profile, ProfileError, RowSource, SkipRule, States,
        all_builtin, builtin}; }
    { use pgwake::recording::{RecordError, Recording, Writer, read}; }
    { use pgwake::sampler::{EventBuffer, Sampler, Setup, SlowSampler, log_note, pause, watch}; }
    { use pgwake::text::{age, ago, attempts, bytes_count, change_strings, channel_problem, clean, clean_block, count,
        counted, did_you_mean, fit, fit_middle, hang, holds_secret, keep_text, millis, pad_left, parse_keep, parse_time,
        percent, printable_sql, qualified, quote_conninfo, quote_ident, quote_literal, quote_shell, rate, time_text,
        width, without_literals, without_secrets, wrap}; }
    { use pgwake::tui::{Role, SMALLEST, Theme, ThemeError, Themes, Zones, draw, draw_zones, screenshot, state,
        terminal}; }
    { use pgwake::tui::screenshot::{screen, svg}; }
    { use pgwake::tui::state::{App, FleetPart, JobsView, LIST_CHROME, Msg, Past, Playing, QueueState, Screen, Setup,
        WorkerSetup, World, command_palette, dialog, events, history, lists, operation_popup, outcome, playback,
        selection, sessions, start_operation, table, table_view, timeline, update}; }
    { use pgwake::tui::state::command_palette::{Entry, Palette}; }
    { use pgwake::tui::state::dialog::{Choice, Dialog, JobView, MENU_KEYS, Popup}; }
    { use pgwake::tui::state::events::{Line, Log, Tone}; }
    { use pgwake::tui::state::history::{BOUND, History, SPAN, Scratch, trim_lists}; }
    { use pgwake::tui::state::lists::{COUNTED, EXPIRY, List, TypeLine, WorkerLine, type_lines}; }
    { use pgwake::tui::state::operation_popup::{Phase, Popup}; }
    { use pgwake::tui::state::outcome::{Item, Outcome}; }
    { use pgwake::tui::state::playback::{Playback, Playing}; }
    { use pgwake::tui::state::selection::{RowKey, Selection}; }
    { use pgwake::tui::state::sessions::{Held, SessionLine}; }
    { use pgwake::tui::state::start_operation::{fits_selected}; }
    { use pgwake::tui::state::table::{Column, QUEUE, Row, Table, Value, fixed, growing}; }
    { use pgwake::tui::state::table_view::{Answer, TableView}; }
    { use pgwake::tui::state::timeline::{Cell, JOB_EVERY, Line, Steps}; }
    { use pgwake::tui::terminal::{Colours, Guard, Pace, TerminalError, colours, columns, is_alive, is_closed,
        is_ignored, is_utf8, may_stop, message, panicked, stop, watch_panics}; }
    { use pgwake::worker::{Exec, ExecError, Handler, HandlerError, Practice, Setup, Stop, Summary, WorkerError, run,
        unique_name}; }
}

fn variants() {
    { use pgwake::cli::args::Command::{Demo, Tour, Work, Enqueue, Migrate, Config, Status, Job, OnJobs, Check, Doctor,
        Metrics, Drill, Replay, Runbook, Screenshot, Profile, Completions, Man}; }
    { use pgwake::cli::event_loop::ScreenError::{NoTerminal, Theme, Io, Panicked}; }
    { use pgwake::config::HandlerKind::{Simulate, Noop, Exec}; }
    { use pgwake::config::keys::Action::{Show, Causes, NextScreen, PreviousScreen, Up, Down, PageUp, PageDown, Top,
        Bottom, NextList, Open, Details, Back, Filter, Sort, Reverse, Payload, Freeze, Earlier, Later, MuchEarlier,
        MuchLater, SampleFaster, SampleSlower, NextQueue, Queues, Table, Worker, Job, ReleaseExpired, RetryAll,
        CancelQuery, Terminate, Wake, Pause, SlowMotion, Alerts, Faults, Lessons, LessonAgain, PauseProducers, Theme,
        Copy, Report, SaveRecording, ChartSpan, Palette, Redraw, Suspend, Help, Quit, Play}; }
    { use pgwake::config::keys::Key::{Char, Ctrl, Enter, Esc, Tab, BackTab, Up, Down, Left, Right, PageUp, PageDown,
        Home, End, Backspace, F}; }
    { use pgwake::config::keys::Scope::{Everywhere, Leases, Types, Jobs, Sessions, WakeUps, Demo, Replay, Running,
        Failed, OneJob}; }
    { use pgwake::demo::DemoError::{Server, Pg, Conninfo, Queue, Profile, NoWorker, NoListener, NotListening, NotOurs,
        Ending, Drill, Process, Interrupted}; }
    { use pgwake::demo::ServerError::{NoBinaries, NoUser, Folder, Spawn, Prepare, Start, Running, NotABackend, Signal};
        }
    { use pgwake::demo::server::Halt::{Fast, Immediate}; }
    { use pgwake::diagnosis::Level::{Ok, Unknown, Warn, Critical}; }
    { use pgwake::diagnosis::Phase::{Ok, Pending, Firing}; }
    { use pgwake::diagnosis::Verdict::{Good, Near, Bad, Unknown, NotApplicable, Skipped}; }
    { use pgwake::diagnosis::figures::Unit::{Count, Seconds, Milliseconds, Percent}; }
    { use pgwake::diagnosis::series::Curve::{Arrived, Done, Failed, OldestReady, WakeUps, Ready, Claimed, RunningGrowth,
        NewLeases}; }
    { use pgwake::model::ActionEvent::{Preview, Progress, Step, Ended, FaultDone, Refused, Other}; }
    { use pgwake::model::BudgetState::{Open, Renewed, Waiting}; }
    { use pgwake::model::ClaimOutcome::{Got, Empty, Contended, Error}; }
    { use pgwake::model::Counted::{State, Word}; }
    { use pgwake::model::Counting::{Claims, Ends, Failures, Retries}; }
    { use pgwake::model::Embedded::{Off, Starting, Running, Stopping}; }
    { use pgwake::model::Ending::{Cancel, Terminate}; }
    { use pgwake::model::Event::{Link, Sample, Backlog, Jobs, Job, Listen, Wake, Moments, Worker, Action, Guide, Note,
        Table, Handler, LastHour, Audited, Plan}; }
    { use pgwake::model::Fault::{KillListener, FreezeListener, ListenerDown, HoldQueue, DeafListener, HoldCommit,
        LockRows, PendingAlter, MuteWakeups, Burst, PauseProducers, CrashWorker, StopWorker, KillWorkers,
        CrashPublisher, Poison, RestartFast, RestartImmediate, BadDeploy}; }
    { use pgwake::model::Fencing::{Token, HolderAttempts, None, Ignored, May, Will}; }
    { use pgwake::model::FleetEvent::{Joined, Left, Listed, ServerStarted, Read, NoQueue, Failed}; }
    { use pgwake::model::Hindrance::{Blocked, Unclaimable}; }
    { use pgwake::model::InjectionStage::{Begins, Done, Undone, Failed}; }
    { use pgwake::model::Intent::{Quit, Preview, Run, Stop, StartWorker, Worker, Jobs, Job, Pace, Watch, Show, Leases,
        FindHandler, Table, Open, Fault, Lesson, Copy, Report, SaveRecording, Redraw, Suspend, Alarm, Play}; }
    { use pgwake::model::JobAction::{Release, Retry, GiveUp, RunNow}; }
    { use pgwake::model::JobState::{Running, Ready, Scheduled, Failed, Done, Cancelled, Blocked}; }
    { use pgwake::model::LeaseDetail::{Few, FirstPages, All}; }
    { use pgwake::model::Lesson::{AtCommit, Folding, Broadcast, NobodyListens, ListenerInTransaction, WakeUpsLost}; }
    { use pgwake::model::LimitOf::{Server, Database, Role}; }
    { use pgwake::model::Link::{Up, Down, Retry}; }
    { use pgwake::model::LinkState::{Connecting, Up, Down}; }
    { use pgwake::model::Listen::{Up, Down, Retry, Deaf, Off}; }
    { use pgwake::model::ListenState::{Connecting, Up, Down, Deaf, Off}; }
    { use pgwake::model::MemberKind::{Named, List, Listed}; }
    { use pgwake::model::OnFailure::{Frees, Replaces, Waits}; }
    { use pgwake::model::Operation::{Jobs, End, Wake, Pause}; }
    { use pgwake::model::OutageKind::{Server, Database, Password, Trust, Crowded, Closed}; }
    { use pgwake::model::Play::{PauseOrGoOn, Faster, Slower, Jump, Next, Before, Begin, End}; }
    { use pgwake::model::Quality::{Exact, AtLeast, Estimate}; }
    { use pgwake::model::Rescuer::{Claim, Maintenance, Nobody}; }
    { use pgwake::model::Role::{Primary, Standby}; }
    { use pgwake::model::ScanReason::{Startup, Notify, Fallback, Reconnect}; }
    { use pgwake::model::Screen::{Overview, Jobs, Leases, Workers, Sessions, WakeUps, Events}; }
    { use pgwake::model::SessionMark::{LongTransaction, ProbableListener, NotReading, IdleInTransaction, NotifyHolder,
        NotifyWaiter, Blocking, Blocked}; }
    { use pgwake::model::Standing::{Pass, Unknown, Warn, Fail}; }
    { use pgwake::model::Step::{Committed, Did, Heard, Looked, Claimed, FoundNothing, Finished}; }
    { use pgwake::model::TableEvent::{Offers, Reading, Saved, Failed}; }
    { use pgwake::model::TableIntent::{Explain, Answer, Save, Watch}; }
    { use pgwake::model::Treatment::{Honoured, Idle, Only}; }
    { use pgwake::model::Trouble::{NotYet, NoPrivilege, TimedOut, Locked, Missing, NotApplicable, Skipped, Disconnected,
        Failed}; }
    { use pgwake::model::VacuumBlockerKind::{Session, Prepared, Slot, Standby}; }
    { use pgwake::model::Which::{Job, All}; }
    { use pgwake::model::Who::{Producer, Dashboard, Worker}; }
    { use pgwake::model::WorkerEvent::{Started, Stopped, Drained, Claim, ClaimFailed, Lost, Exhausted, Pruned,
        PruneFailed, Budget, Recovered}; }
    { use pgwake::postgres::Arg::{Int, Float, Text, Texts, Floats, Ints, Sql}; }
    { use pgwake::postgres::ChannelBinding::{Disable, Prefer, Require}; }
    { use pgwake::postgres::Error::{Connect, Tls, Statement, Value, NotApplicable, Skipped, Untrusted, Changed,
        Deadline}; }
    { use pgwake::postgres::Host::{Tcp, Socket}; }
    { use pgwake::postgres::ListenState::{Starting, Up, Down, Off}; }
    { use pgwake::postgres::Purpose::{Stats, Listen, Work, Prune, Operator, Command, Fleet}; }
    { use pgwake::postgres::Roots::{Unknown, File, System}; }
    { use pgwake::postgres::Source::{CommandLine, Conninfo, Service, Variable, File, Typed, Default}; }
    { use pgwake::postgres::SslMode::{Disable, Allow, Prefer, Require, VerifyCa, VerifyFull}; }
    { use pgwake::postgres::TargetSessionAttrs::{Any, ReadWrite, ReadOnly, Primary, Standby, PreferStandby}; }
    { use pgwake::postgres::TlsVersion::{Tls10, Tls11, Tls12, Tls13}; }
    { use pgwake::postgres::Used::{Read, Written, Schema, Function}; }
    { use pgwake::queue::NextDue::{DueNow, In, Nothing}; }
    { use pgwake::queue::Part::{Ready, Scheduled, Running, Failed, Expired, Oldest, Next, Leases, ReadyOrder,
        ScheduledOrder, Cancelled, Blocked}; }
    { use pgwake::queue::Problem::{Absent, NotFound, NoColumn, NoGrant}; }
    { use pgwake::queue::QueueError::{Problem, NoQueue, Pg}; }
    { use pgwake::queue::profile::ActionCase::{Release, Retry, GiveUp, RunNow, RetryCancelled, GiveUpBlocked}; }
    { use pgwake::queue::profile::AttemptsCount::{Claims, Failures}; }
    { use pgwake::queue::profile::Compared::{Running, Reading}; }
    { use pgwake::recording::RecordError::{Io, NotARecording, TooNew}; }
    { use pgwake::tui::Role::{Text, Dim, Title, Border, Focus, Accent, Key, Ok, Warn, Critical, Unknown, Selection,
        Frozen, Label, Spark, Arrived, Done, Failed}; }
    { use pgwake::tui::ThemeError::{NoSuch, Bad}; }
    { use pgwake::tui::state::FleetPart::{Table, Member}; }
    { use pgwake::tui::state::Msg::{Key, Paste, Resize, Event, Scroll, Click, Row, Head, Tick, Playing, Fleet}; }
    { use pgwake::tui::state::WorkerSetup::{Available, Unavailable}; }
    { use pgwake::tui::state::dialog::Dialog::{Help, Palette, Details, Worker, Session, Job, Operation, Table, Text,
        Report, Alerts, Runbook, Menu}; }
    { use pgwake::tui::state::events::Tone::{Info, Good, Back, Warn, Bad, Action}; }
    { use pgwake::tui::state::lists::List::{Types, Causes, Jobs, Leases, Workers, Sessions, Events, Queues, Tiles,
        Problems}; }
    { use pgwake::tui::state::operation_popup::Phase::{Loading, Asking, Running, Over}; }
    { use pgwake::tui::state::outcome::Item::{Action, Theme, Runbook, Queue, LeasesOf, Job, Step}; }
    { use pgwake::tui::state::outcome::Outcome::{Stay, Close, CloseAndHandle, Send, CloseAndSend, OnJob, Run, Copy}; }
    { use pgwake::tui::state::sessions::Held::{Session, VacuumBlocker}; }
    { use pgwake::tui::state::table::Value::{Number, Text}; }
    { use pgwake::tui::state::timeline::Cell::{Unknown, Asleep, Woken, Debouncing, Timer, Working, FoundNothing, Gone};
        }
    { use pgwake::tui::terminal::Colours::{None, Fixed256, True}; }
    { use pgwake::tui::terminal::TerminalError::{NotATerminal, Dumb, Io}; }
    { use pgwake::worker::ExecError::{Missing, NotExecutable}; }
    { use pgwake::worker::Practice::{Noop, Simulate}; }
    { use pgwake::worker::WorkerError::{Pg, Queue, NotScratch, UnfitQueue, Channel}; }
}

macro_rules! fields {
    ($of:ty: $($field:ident)*) => { let _ = |value: &$of| { $(let _ = value.$field;)* }; };
    ($of:ty, $variant:path: $($field:ident)*) => { let _ = |value: &$of| matches!(value, $variant { $($field: _,)* .. }); };
}

fn fields() {
    fields!(pgwake::cli::args::Cli: command conninfo dashboard connect fleet);
    fields!(pgwake::cli::args::Connect: host port user dbname no_password password profile table queue trust config
        uses_database_url);
    fields!(pgwake::cli::event_loop::Appearance: theme ascii mouse);
    fields!(pgwake::cli::event_loop::ScreenOptions: theme themes filled ascii colours start recorder mouse bell keys
        pause notes);
    fields!(pgwake::cli::screenshot::Picture: keys size theme at);
    fields!(pgwake::cli::screenshot::ScreenshotArgs: recording all screen size theme at keys output);
    fields!(pgwake::config::ConfigError: origin line text);
    fields!(pgwake::config::FleetSettings: interval sessions);
    fields!(pgwake::config::Handling: handler command job_timeout types queues);
    fields!(pgwake::config::Sampling: interval cap leases probe_timeout slow_interval by_type budget pages
        longest_sweep);
    fields!(pgwake::config::Settings: theme theme_background ascii mouse show_payloads read_only thresholds limits bell
        sampling fleet worker handling keys targets);
    fields!(pgwake::config::Target: name conninfo listen label bar read_only profiles trust has_password each_database
        exclude_databases);
    fields!(pgwake::config::Thresholds: oldest_ready_s queue_usage_warn queue_usage_critical claim_success
        recovery_p95_s claim_p99_ms long_transaction_s fallback_share stale_s listener_transaction_s queue_usage_for_s
        broken_for_s resolve_after_s);
    fields!(pgwake::config::WorkerSettings: batch concurrency sessions keep lease fallback debounce eager budget
        budget_window grace heartbeat backoff backoff_max max_expiries);
    fields!(pgwake::config::keys::Binding: action scope keys short rank help);
    fields!(pgwake::demo::DemoOptions: server rate fallback doomed_lease doomed_life frozen_for lesson_patience sink);
    fields!(pgwake::demo::ServerError, pgwake::demo::ServerError::NoBinaries: searched);
    fields!(pgwake::demo::ServerError, pgwake::demo::ServerError::Folder: base source);
    fields!(pgwake::demo::ServerError, pgwake::demo::ServerError::Spawn: program source);
    fields!(pgwake::demo::ServerError, pgwake::demo::ServerError::Start: how log);
    fields!(pgwake::demo::ServerError, pgwake::demo::ServerError::Signal: pid source);
    fields!(pgwake::demo::drill::Drill: name breaks promise);
    fields!(pgwake::demo::drill::DrillOptions: server worker patience);
    fields!(pgwake::demo::drill::Report: name breaks promise broken evidence recoveries_s took_s not_run);
    fields!(pgwake::demo::drill::RunningWorker: stop task);
    fields!(pgwake::demo::drill::WorkerArgs: setup handler);
    fields!(pgwake::demo::server::Options: pg_bin password settings files copy_of);
    fields!(pgwake::diagnosis::Change: alert fired at figure title);
    fields!(pgwake::diagnosis::Facts: sample backlog limits fallback_s age_s heard trend memo);
    fields!(pgwake::diagnosis::Finding: name title level figure runbook);
    fields!(pgwake::diagnosis::Judged: verdict figure detail title);
    fields!(pgwake::diagnosis::Phase, pgwake::diagnosis::Phase::Pending: since);
    fields!(pgwake::diagnosis::Phase, pgwake::diagnosis::Phase::Firing: since);
    fields!(pgwake::diagnosis::QueueWatch: name sample backlog series alerts);
    fields!(pgwake::diagnosis::Range: start end);
    fields!(pgwake::diagnosis::Since: at or_earlier);
    fields!(pgwake::diagnosis::State: phase seen_s);
    fields!(pgwake::diagnosis::Watch: server link listen queues);
    fields!(pgwake::diagnosis::check::Ranges: warning critical);
    fields!(pgwake::diagnosis::figures::Figure: name title unit read limits);
    fields!(pgwake::diagnosis::headline::Diagnosis: name level headline detail since);
    fields!(pgwake::diagnosis::headline::Inputs: facts alerts series link mono);
    fields!(pgwake::diagnosis::series::Heard: per_second is_silent longest_wait_s was_heard wait_before_s wait_since_s);
    fields!(pgwake::diagnosis::series::Rates: arrived done failed);
    fields!(pgwake::diagnosis::series::Trend: now longer is_long ready_growth has_shrunk is_burst);
    fields!(pgwake::diagnosis::why_job_waits::Why: cause text action);
    fields!(pgwake::export::http::Limits: head headers head_timeout connection_timeout connections);
    fields!(pgwake::export::http::Page: status content_type text);
    fields!(pgwake::export::metrics::Family: name labels help);
    fields!(pgwake::model::ActionEvent, pgwake::model::ActionEvent::FaultDone: text);
    fields!(pgwake::model::ActionEvent, pgwake::model::ActionEvent::Refused: what why);
    fields!(pgwake::model::Activity: attempts held_back repeats overdue other_states leader poll became_due sessions
        pace are_leases_cut seen_ends turnover);
    fields!(pgwake::model::Attempts: has_successes gap is_whole reach_s all types last_start_s longest_pause_s);
    fields!(pgwake::model::Audited: queue at action operator reason jobs more job);
    fields!(pgwake::model::Backlog: queue taken_at ready scheduled running failed done cancelled blocked causes table
        vacuum_blockers inconsistent triggers pass_ms interval_ms);
    fields!(pgwake::model::Blocked: jobs are_ready waited_s by);
    fields!(pgwake::model::ByType: types seen more beyond has_all_types is_cut);
    fields!(pgwake::model::Cause: cause example example_id jobs retrying last_retry types job_type first last
        is_estimate);
    fields!(pgwake::model::Causes: causes seen more total is_cut);
    fields!(pgwake::model::Check: check queue standing found advice sql);
    fields!(pgwake::model::ClaimRates: per_second jobs_per_claim);
    fields!(pgwake::model::Clients: reconnects seen_reconnects claims limits is_usage_new server_started lost followed);
    fields!(pgwake::model::ConnectionLimit: of used limit most);
    fields!(pgwake::model::Cost: pass_ms interval_ms effective_ms);
    fields!(pgwake::model::Counters: found_startup found_notify found_fallback found_reconnect found_timed claims_got
        claims_empty claims_contended claims_error jobs_done jobs_failed jobs_lost jobs_deferred wakeups);
    fields!(pgwake::model::Counts: ready scheduled running expired failed cancelled blocked);
    fields!(pgwake::model::Embedded, pgwake::model::Embedded::Off: trouble);
    fields!(pgwake::model::Embedded, pgwake::model::Embedded::Running: name queues);
    fields!(pgwake::model::Ended: queue target ok text);
    fields!(pgwake::model::EndedSessions: sessions has_successor);
    fields!(pgwake::model::ErrorDetails: sqlstate message);
    fields!(pgwake::model::Evidence: table_locks locked_rows queue_growth row_security hidden longest_transaction
        read_only behind idle_waits old_snapshot);
    fields!(pgwake::model::Expected: text outcome);
    fields!(pgwake::model::FailingSince: job_type since_s or_earlier);
    fields!(pgwake::model::FailingSpell: seconds ends);
    fields!(pgwake::model::Flow: arrived done failed);
    fields!(pgwake::model::FoundHandler: name runs queues);
    fields!(pgwake::model::Guide: title expected advice lesson since until injection);
    fields!(pgwake::model::HeldBack: blocked unclaimable oldest_free_s more);
    fields!(pgwake::model::Hidden: sessions role);
    fields!(pgwake::model::Holder: name held expired oldest_since next_expiry heartbeat backend);
    fields!(pgwake::model::Inconsistent: without_due for_ever parked more unknown_states);
    fields!(pgwake::model::Injection: fault stage at worker held is_muted);
    fields!(pgwake::model::Intent, pgwake::model::Intent::StartWorker: queues);
    fields!(pgwake::model::Intent, pgwake::model::Intent::Worker: on);
    fields!(pgwake::model::Intent, pgwake::model::Intent::Jobs: queue query);
    fields!(pgwake::model::Intent, pgwake::model::Intent::Job: queue id payload);
    fields!(pgwake::model::Intent, pgwake::model::Intent::Pace: interval_ms);
    fields!(pgwake::model::Intent, pgwake::model::Intent::Watch: on);
    fields!(pgwake::model::Intent, pgwake::model::Intent::Show: queue);
    fields!(pgwake::model::JobDetail: queue id taken_at found releases);
    fields!(pgwake::model::JobFacts: row status key created run_at started finished expires error headline worker log
        place waits_for held_back payload);
    fields!(pgwake::model::JobList: queue query taken_at jobs searched limit);
    fields!(pgwake::model::JobLog: attempts more);
    fields!(pgwake::model::JobMatch: job_type type_title workers error older_than_s live cause careful cancelled ids);
    fields!(pgwake::model::JobQuery: key state cause text);
    fields!(pgwake::model::JobRow: id job_type state due attempts max_attempts expiries holder error counting);
    fields!(pgwake::model::JobTimes: wait run);
    fields!(pgwake::model::Keyword: name variable treatment);
    fields!(pgwake::model::LastHour: queue rebuilt);
    fields!(pgwake::model::Lease: id token holder job_type named_queue expires attempts max_attempts expiries since
        counting run);
    fields!(pgwake::model::LibraryWorker: name host pid started_at seen_at dead_after_s queues role);
    fields!(pgwake::model::Limits: queue job_type oldest_ready_s longest_run_s rescue_after_s zone on_demand);
    fields!(pgwake::model::Link, pgwake::model::Link::Retry: attempt after_ms loss);
    fields!(pgwake::model::LinkState, pgwake::model::LinkState::Down: loss since retry_at);
    fields!(pgwake::model::Listen, pgwake::model::Listen::Up: pid channels phases again);
    fields!(pgwake::model::Listen, pgwake::model::Listen::Down: loss up_ms);
    fields!(pgwake::model::Listen, pgwake::model::Listen::Retry: attempt after_ms loss);
    fields!(pgwake::model::Listen, pgwake::model::Listen::Deaf: why);
    fields!(pgwake::model::ListenState, pgwake::model::ListenState::Up: since);
    fields!(pgwake::model::ListenState, pgwake::model::ListenState::Down: loss since);
    fields!(pgwake::model::LockWait: what seconds by prepared);
    fields!(pgwake::model::LockedRows: seen by);
    fields!(pgwake::model::LostConnections: abandoned fatal killed);
    fields!(pgwake::model::Member: name server origin kind label bar);
    fields!(pgwake::model::Moments: queue who moments);
    fields!(pgwake::model::Mover: name role);
    fields!(pgwake::model::Note: warn text);
    fields!(pgwake::model::NotifyLock: holder waiters application wait committing_s hidden longest waiting);
    fields!(pgwake::model::NotifyTrigger: name function per_row carries_row);
    fields!(pgwake::model::Now: mono wall);
    fields!(pgwake::model::Obstacle: what job worker held_s is_stuck);
    fields!(pgwake::model::Offer: table relation doubt);
    fields!(pgwake::model::OldSnapshot: blocker read_ms);
    fields!(pgwake::model::Operation, pgwake::model::Operation::Jobs: queue action which);
    fields!(pgwake::model::Operation, pgwake::model::Operation::End: how session blocks);
    fields!(pgwake::model::Operation, pgwake::model::Operation::Wake: queue);
    fields!(pgwake::model::Operation, pgwake::model::Operation::Pause: queue job_type on);
    fields!(pgwake::model::OtherState: word jobs may_be);
    fields!(pgwake::model::OtherStates: words more);
    fields!(pgwake::model::Outage: kind reason detail retry_in);
    fields!(pgwake::model::Outcomes: just_now last_minute last_success_s last_failure_s streak streak_s retrying
        retrying_again error);
    fields!(pgwake::model::Overdue: jobs more longest_s);
    fields!(pgwake::model::Pace: known_since last_progress longest_pause_s longest_overtaken_s runs);
    fields!(pgwake::model::PastAttempt: attempt at worker outcome error);
    fields!(pgwake::model::PastRelease: at operator holder was_expired);
    fields!(pgwake::model::Pause: job_type is_queue in_every_queue since began_earlier by is_read_only);
    fields!(pgwake::model::Payload: stored length text);
    fields!(pgwake::model::Percentiles: p50 p95 p99);
    fields!(pgwake::model::Phases: connected_ms listening_ms);
    fields!(pgwake::model::Place: target queue);
    fields!(pgwake::model::PlaceInLine: locked ahead more);
    fields!(pgwake::model::Preview: operation target effect facts warnings sql typed_confirmation refusal jobs
        left_out);
    fields!(pgwake::model::Question: text choices likely takes_text);
    fields!(pgwake::model::QueueFacts: name relation channel channels library work is_guessed is_channel_assumed);
    fields!(pgwake::model::ReadingLine: label text why counts is_unclear question);
    fields!(pgwake::model::Rebuilt: stretches cut_at_s gap failing);
    fields!(pgwake::model::Reconnected: worker at away_seconds away_at_most reason seen);
    fields!(pgwake::model::Recovery: phases scanned_ms jobs);
    fields!(pgwake::model::Repeater: id job_type attempts lost_runs error);
    fields!(pgwake::model::Repeats: jobs worst);
    fields!(pgwake::model::Rescue: by name after assumed heartbeat setting on_failure);
    fields!(pgwake::model::RowLocker: pid prepared application state seconds rows);
    fields!(pgwake::model::RunClues: timeout_s has_lost_lock heartbeat_at not_before first_seen is_start_seen
        is_overtaken taken_over_after_s is_taken_over_again);
    fields!(pgwake::model::Sample: queue pass taken_at counts pauses next_scheduled vitals flow leases holders workers
        sessions notify_lock connections clients evidence cost library_workers activity ways survey);
    fields!(pgwake::model::SeenEnds: watched_s last_minute arrived failing one_type_failing unfinished);
    fields!(pgwake::model::SeenRuns: job_type runs longest_s last);
    fields!(pgwake::model::Server: address version role read_only pid queues unlisted denied);
    fields!(pgwake::model::Session: pid user application state wait transaction_age query marks started database hidden
        lock);
    fields!(pgwake::model::ShownJob: id place version state);
    fields!(pgwake::model::Stamped: mono_ms wall event);
    fields!(pgwake::model::Step, pgwake::model::Step::Committed: jobs wakeups);
    fields!(pgwake::model::Step, pgwake::model::Step::Claimed: jobs id job_type ms reason waited_ms);
    fields!(pgwake::model::Step, pgwake::model::Step::Finished: jobs id how left);
    fields!(pgwake::model::Stretch: arrived done failed waiting);
    fields!(pgwake::model::Surveyed: swept_since has_waiting why_age counted last_finish last_change);
    fields!(pgwake::model::TableEvent, pgwake::model::TableEvent::Saved: queue path);
    fields!(pgwake::model::TableEvent, pgwake::model::TableEvent::Failed: why);
    fields!(pgwake::model::TableFacts: table_bytes index_bytes live dead vacuumed autovacuumed autovacuums vacuuming);
    fields!(pgwake::model::TableIntent, pgwake::model::TableIntent::Explain: queue);
    fields!(pgwake::model::TableIntent, pgwake::model::TableIntent::Answer: queue line answer);
    fields!(pgwake::model::TableIntent, pgwake::model::TableIntent::Save: queue);
    fields!(pgwake::model::TableIntent, pgwake::model::TableIntent::Watch: relation);
    fields!(pgwake::model::TableLock: pid prepared application granted mode seconds by query);
    fields!(pgwake::model::TableReading: queue table lines is_unsaved);
    fields!(pgwake::model::Tally: succeeded failed);
    fields!(pgwake::model::TimedStep: at step);
    fields!(pgwake::model::Trouble, pgwake::model::Trouble::Failed: sqlstate text);
    fields!(pgwake::model::TypeCount: key job_type named_queue jobs edge times is_estimate);
    fields!(pgwake::model::TypeOutcomes: job_type outcomes runs longest_run_s longest_wait_s);
    fields!(pgwake::model::Unclaimable: jobs example why);
    fields!(pgwake::model::Unlisted: closed is_cut);
    fields!(pgwake::model::Unrecorded: types attempts errors times failed_jobs scheduled_jobs);
    fields!(pgwake::model::VacuumBlocker: kind pid name about xids seconds retained);
    fields!(pgwake::model::Visit: server samples backlogs left_out looks_again);
    fields!(pgwake::model::Vitals: oldest_ready queue_usage claim_success claim_errors claim_p99_ms recovery_p95
        reconnects fallback_share);
    fields!(pgwake::model::Wake: channel count too_long due is_due_unknown);
    fields!(pgwake::model::Ways: library is_foreign always_wakes rescue retry_adds_row arrivals_lag lacks_attempts mover
        has_job_heartbeats doubt lacks_lease_ends lease_assumption lacks_due_times may_disconnect unrecorded refused
        refuses_pause refuses_wake_up limits);
    fields!(pgwake::model::WorkFacts: refusal caveats);
    fields!(pgwake::model::WorkerEvent, pgwake::model::WorkerEvent::Started: name);
    fields!(pgwake::model::WorkerEvent, pgwake::model::WorkerEvent::Stopped: given_back trouble);
    fields!(pgwake::model::WorkerEvent, pgwake::model::WorkerEvent::Drained: queue reason jobs);
    fields!(pgwake::model::WorkerEvent, pgwake::model::WorkerEvent::Claim: queue outcome jobs ms);
    fields!(pgwake::model::WorkerEvent, pgwake::model::WorkerEvent::ClaimFailed: queue loss);
    fields!(pgwake::model::WorkerEvent, pgwake::model::WorkerEvent::Lost: queue id what unanswered);
    fields!(pgwake::model::WorkerEvent, pgwake::model::WorkerEvent::Exhausted: queue jobs);
    fields!(pgwake::model::WorkerEvent, pgwake::model::WorkerEvent::Pruned: queue jobs);
    fields!(pgwake::model::WorkerEvent, pgwake::model::WorkerEvent::PruneFailed: queue loss);
    fields!(pgwake::model::WorkerEvent, pgwake::model::WorkerEvent::Budget: state why);
    fields!(pgwake::model::WorkerRow: name queue host pid version started_at seen_at counters reconnects recovery
        wake_latency claim budget types backend idle_s connected);
    fields!(pgwake::model::WorkerSessions: workers listeners unclear last_active ended);
    fields!(pgwake::postgres::Conninfo: hosts user dbname tls connect_timeout application_name options target trusted
        warnings);
    fields!(pgwake::postgres::Endpoint: host hostaddr port password named);
    fields!(pgwake::postgres::Error, pgwake::postgres::Error::Connect: address loss hint needs_password);
    fields!(pgwake::postgres::ListenConfig: conninfo channels heartbeat deadline);
    fields!(pgwake::postgres::ListenState, pgwake::postgres::ListenState::Up: generation pid lost_at phases);
    fields!(pgwake::postgres::Options: conninfo host port user dbname listen);
    fields!(pgwake::postgres::Setting: keyword value source note);
    fields!(pgwake::postgres::Tls: mode roots cert key crl crl_dir min max channel_binding);
    fields!(pgwake::postgres::TrustedOwners: named remembered);
    fields!(pgwake::postgres::UntrustedOwner: relation owner);
    fields!(pgwake::postgres::WakeUpTest: took shared others);
    fields!(pgwake::queue::Audit: operator reason);
    fields!(pgwake::queue::CappedCounts: ready scheduled running expired failed cancelled blocked took);
    fields!(pgwake::queue::Change: action many live wake audit);
    fields!(pgwake::queue::Changed: jobs found wakeups);
    fields!(pgwake::queue::CheckedStatement: name sql pass flaw trouble scans_table);
    fields!(pgwake::queue::Claim: jobs gave_up due last_due refused suspects took);
    fields!(pgwake::queue::ClaimRequest: holder limit lease from due which only_waiting token);
    fields!(pgwake::queue::Claimable: jobs more oldest is_cut);
    fields!(pgwake::queue::EffectCount: attempted applied);
    fields!(pgwake::queue::Failure: id token error delay);
    fields!(pgwake::queue::Finished: recorded gave_up lost busy refused new_tokens);
    fields!(pgwake::queue::Giveback: id token started);
    fields!(pgwake::queue::Job: queue id idempotency_key token job_type payload is_payload_missing key attempt
        max_attempts expires lease was_expired was_scheduled reason);
    fields!(pgwake::queue::JobFilter: types except only_small except_ids);
    fields!(pgwake::queue::Load: queue_usage connections max_connections);
    fields!(pgwake::queue::LostClaim: request sent pid held);
    fields!(pgwake::queue::Migrated: applied version recognized);
    fields!(pgwake::queue::NewJob: job_type payload key idempotency_key run_at);
    fields!(pgwake::queue::Outcomes: failed waiting);
    fields!(pgwake::queue::Problem, pgwake::queue::Problem::Absent: what database todo);
    fields!(pgwake::queue::Problem, pgwake::queue::Problem::NotFound: library table columns);
    fields!(pgwake::queue::Problem, pgwake::queue::Problem::NoColumn: table missing columns);
    fields!(pgwake::queue::Problem, pgwake::queue::Problem::NoGrant: role table schema);
    fields!(pgwake::queue::Pruned: rows gone early last cleared);
    fields!(pgwake::queue::QueueError, pgwake::queue::QueueError::Problem: queue problem);
    fields!(pgwake::queue::ReadFrom: ready leases);
    fields!(pgwake::queue::ServerClock: read_at time);
    fields!(pgwake::queue::Tally: ready running done failed);
    fields!(pgwake::queue::profile::ActionSql: set with_list effect refuse compared skip outcomes only_if otherwise);
    fields!(pgwake::queue::profile::Columns: id status run_at run_at_unset created_at job_type payload key
        idempotency_key attempts max_attempts expiries locked_by locked_until lease_token last_error started_at
        finished_at done_at);
    fields!(pgwake::queue::profile::JobSql: id by_id status queue kind run_at attempts max_attempts attempts_count
        expiries created_at started_at updated_at heartbeat_at running_since timeout has_lost_lock finished_at error
        worker payload key waits_for given_up has_failed failed_at lost_runs unclaimable);
    fields!(pgwake::queue::profile::LeaseSql: holder until token order);
    fields!(pgwake::queue::profile::Library: library version source_version late_result has zone channels_sql sql job
        states lease pauses release retry give_up run_now retry_cancelled give_up_blocked calls wake wake_on unknown
        index limits);
    fields!(pgwake::queue::profile::OutcomeRule: when says only_if);
    fields!(pgwake::queue::profile::PausesSql: table only_if list kinds pause resume refuse);
    fields!(pgwake::queue::profile::Profile: name schema table channel fencing attempts_count columns states library
        also only_queue optional layout is_newly_known);
    fields!(pgwake::queue::profile::ProfileError: origin problem);
    fields!(pgwake::queue::profile::RowSource: from condition due order by_id index only_if);
    fields!(pgwake::queue::profile::SkipRule: when why only_if);
    fields!(pgwake::queue::profile::States: ready running done failed cancelled);
    fields!(pgwake::recording::Recording: about events broken);
    fields!(pgwake::sampler::Setup: conninfo profiles sampling thresholds limits read_only live_profiles);
    fields!(pgwake::tui::ThemeError, pgwake::tui::ThemeError::NoSuch: name known);
    fields!(pgwake::tui::ThemeError, pgwake::tui::ThemeError::Bad: name text);
    fields!(pgwake::tui::Zones: last_top);
    fields!(pgwake::tui::state::App: theme slow);
    fields!(pgwake::tui::state::JobsView: queue query title list);
    fields!(pgwake::tui::state::Msg, pgwake::tui::state::Msg::Row: list row top);
    fields!(pgwake::tui::state::Playing: at length speed paused caption);
    fields!(pgwake::tui::state::Setup: target label bar faults worker runs worker_queues read_only keys themes
        thresholds fallback_s utc_offset_s show_payloads operator fleet);
    fields!(pgwake::tui::state::WorkerSetup, pgwake::tui::state::WorkerSetup::Available: handler);
    fields!(pgwake::tui::state::WorkerSetup, pgwake::tui::state::WorkerSetup::Unavailable: how);
    fields!(pgwake::tui::state::World: worker offers log guide);
    fields!(pgwake::tui::state::command_palette::Entry: item name help keys refusal);
    fields!(pgwake::tui::state::dialog::Choice: title expect intent);
    fields!(pgwake::tui::state::dialog::Dialog, pgwake::tui::state::dialog::Dialog::Help: top);
    fields!(pgwake::tui::state::dialog::Dialog, pgwake::tui::state::dialog::Dialog::Details: top);
    fields!(pgwake::tui::state::dialog::Dialog, pgwake::tui::state::dialog::Dialog::Text: title lines intent);
    fields!(pgwake::tui::state::dialog::Dialog, pgwake::tui::state::dialog::Dialog::Report: text top);
    fields!(pgwake::tui::state::dialog::Dialog, pgwake::tui::state::dialog::Dialog::Alerts: at);
    fields!(pgwake::tui::state::dialog::Dialog, pgwake::tui::state::dialog::Dialog::Runbook: alert top listed);
    fields!(pgwake::tui::state::dialog::Dialog, pgwake::tui::state::dialog::Dialog::Menu: title list at);
    fields!(pgwake::tui::state::dialog::JobView: queue id payload detail is_asked top);
    fields!(pgwake::tui::state::dialog::Popup: operation preview typed shows_sql phase step);
    fields!(pgwake::tui::state::events::Line: seq wall at tone text times alert job);
    fields!(pgwake::tui::state::lists::TypeLine: key job_type named_queue jobs blocked cancelled oldest times);
    fields!(pgwake::tui::state::lists::WorkerLine: name row of_library holder here);
    fields!(pgwake::tui::state::operation_popup::Phase, pgwake::tui::state::operation_popup::Phase::Running: jobs
        stopping);
    fields!(pgwake::tui::state::operation_popup::Phase, pgwake::tui::state::operation_popup::Phase::Over: ok text);
    fields!(pgwake::tui::state::outcome::Item, pgwake::tui::state::outcome::Item::Step: alert action);
    fields!(pgwake::tui::state::selection::RowKey: id token);
    fields!(pgwake::tui::state::sessions::SessionLine: held depth behind is_oldest);
    fields!(pgwake::tui::state::table::Column<u64>: head cells most right rank value text);
    fields!(pgwake::tui::state::table::Table: selection filter sort reverse heads order total hidden widest);
    fields!(pgwake::tui::state::table_view::Answer: choice typed);
    fields!(pgwake::tui::state::table_view::TableView: queue reading offers at answer trouble is_waiting);
    fields!(pgwake::tui::state::timeline::Line: after_ms who step text);
    fields!(pgwake::worker::Practice, pgwake::worker::Practice::Simulate: pace);
    fields!(pgwake::worker::Setup: name conninfo profiles settings until_empty);
    fields!(pgwake::worker::Summary: done failed lost deferred pruned given_back unrecorded left);
}

macro_rules! methods {
    ($of:ty: $($method:ident)*) => { $(let _ = <$of>::$method;)* };
}

fn methods_and_constants() {
    methods!(pgwake::cli::event_loop::ScreenOptions: from_env);
    methods!(pgwake::cli::screenshot::Picture: draw);
    methods!(pgwake::config::Handling: kind);
    methods!(pgwake::config::Keymap: binding iter key_text with_changes);
    methods!(pgwake::config::Settings: parse set to_toml);
    methods!(pgwake::config::keys::Action: changes is_about_a_row is_dangerous name screen);
    methods!(pgwake::config::keys::Binding: keys_text);
    methods!(pgwake::config::keys::Scope: place);
    methods!(pgwake::demo::Demo: conninfo end_lesson inject psql_hint rate shutdown start teach);
    methods!(pgwake::demo::Standby: conninfo fall_behind promote replace start);
    methods!(pgwake::demo::binaries::Binaries: find major program version);
    methods!(pgwake::demo::drill::Report: held);
    methods!(pgwake::demo::server::Server: binaries conninfo folder freeze_backend pid port restart socket_dir start
        start_again stop stop_only thaw_backend);
    methods!(pgwake::diagnosis::Facts: longest_pause_s new);
    methods!(pgwake::diagnosis::Finding: actions fires_after_s judge markdown);
    methods!(pgwake::diagnosis::Fleet: add new view);
    methods!(pgwake::diagnosis::Level: ALL exit_code from_word word);
    methods!(pgwake::diagnosis::Phase: is_firing word);
    methods!(pgwake::diagnosis::QueueAlerts: all firing miss observe pending);
    methods!(pgwake::tui::state::QueueState: facts holders server_time);
    methods!(pgwake::diagnosis::Range: alerts at_least parse up_to);
    methods!(pgwake::diagnosis::Verdict: why_unjudged);
    methods!(pgwake::diagnosis::Watch: alerts diagnose facts new observe queue queue_or_insert rate set_backlog);
    methods!(pgwake::diagnosis::figures::Figure: find);
    methods!(pgwake::diagnosis::figures::Unit: ALL from_word symbol);
    methods!(pgwake::diagnosis::series::Series: columns forget_after heard length mean push rate trend);
    methods!(pgwake::diagnosis::why_job_waits::Why: command);
    methods!(pgwake::export::Log: line);
    methods!(pgwake::export::http::Page: plain);
    methods!(pgwake::export::metrics::Exporter: add is_up new text);
    methods!(pgwake::export::metrics::Family: kind);
    methods!(pgwake::model::Backlog: jobs_in);
    methods!(pgwake::model::BudgetState: ALL from_word word);
    methods!(pgwake::model::Check: sql_all);
    methods!(pgwake::model::Cost: longest_pause_s);
    methods!(pgwake::model::Counters: NAMES claim claim_errors claim_success claims fallback_share found_by found_mut
        from_values plus since values);
    methods!(pgwake::model::Embedded: is_on name);
    methods!(pgwake::model::Ending: ALL from_word word);
    methods!(pgwake::model::Evidence: full_in);
    methods!(pgwake::model::Fault: ALL expect from_word is_trouble title);
    methods!(pgwake::model::Fencing: ignores_late_results verdict);
    methods!(pgwake::model::Guide: follow_fault is_over is_proven is_running of_fault);
    methods!(pgwake::model::Hidden: grant);
    methods!(pgwake::model::Inconsistent: is_empty);
    methods!(pgwake::model::Injection: new);
    methods!(pgwake::model::JobAction: ALL applies_to done from_word refusal states wakes word);
    methods!(pgwake::model::JobDetail: payload set_payload);
    methods!(pgwake::model::JobFacts: ran waited);
    methods!(pgwake::model::JobQuery: field search);
    methods!(pgwake::model::JobState: ALL from_word word);
    methods!(pgwake::model::Lease: is_expired);
    methods!(pgwake::model::Lesson: ALL advice from_word name title);
    methods!(pgwake::model::LockedRows: NOT_ASKED locked stuck_by);
    methods!(pgwake::model::NotifyLock: is_stuck);
    methods!(pgwake::model::Pause: by_whom covers);
    methods!(pgwake::model::Preview: can_be_stopped);
    methods!(pgwake::model::Quality: ALL from_word mark);
    methods!(pgwake::model::QueueFacts: all_channels);
    methods!(pgwake::model::Reading<u64>: at at_least current estimate exact is_current or_last quality trouble unknown
        value);
    methods!(pgwake::model::Role: ALL from_word word);
    methods!(pgwake::model::ScanReason: ALL from_word word);
    methods!(pgwake::model::Screen: ALL from_word title);
    methods!(pgwake::model::Standing: ALL from_word word);
    methods!(pgwake::model::TableLock: lasts);
    methods!(pgwake::model::Trouble: ONLY_PRIMARY hidden_rows);
    methods!(pgwake::model::VacuumBlocker: who);
    methods!(pgwake::model::WorkerRow: is_alive uses_sql);
    methods!(pgwake::operations::Operator: new open_session preview run stay_connected stopper);
    methods!(pgwake::operations::Stopper: is_stopped stop stop_for_good);
    methods!(pgwake::postgres::Backoff: attempts next_pause);
    methods!(pgwake::postgres::ChannelBinding: ALL from_word word);
    methods!(pgwake::postgres::Conninfo: address address_at for_listening is_without_password listen_mut
        listens_elsewhere pass_file resolve set_password settings);
    methods!(pgwake::postgres::Endpoint: host_and_port);
    methods!(pgwake::postgres::Error: details is_about_a_row is_lasting is_retryable is_session_lost needs_new_session
        outcome sqlstate trouble);
    methods!(pgwake::postgres::ListenConfig: new);
    methods!(pgwake::postgres::Listener: pause resume start state wakes);
    methods!(pgwake::postgres::Purpose: ALL from_word suffix);
    methods!(pgwake::postgres::Session: add_application_name batch close connect count_wakeups ended ensure_trusted
        explain explain_prepared forget_approvals is_behind_pooler is_powerful left_out lock_timeouts pid place
        plan_once query query_one query_prepared query_prepared_with reason set untrusted_owners wait_ended);
    methods!(pgwake::postgres::Setting: is_secret);
    methods!(pgwake::postgres::SslMode: ALL from_word word);
    methods!(pgwake::postgres::TargetSessionAttrs: ALL from_word word);
    methods!(pgwake::postgres::TextRow: cell is_true);
    methods!(pgwake::postgres::TlsVersion: ALL from_word word);
    methods!(pgwake::postgres::UntrustedOwner: key);
    methods!(pgwake::queue::ClaimRequest: new);
    methods!(pgwake::queue::Finished: and);
    methods!(pgwake::queue::Mark: HEAD at earlier_by max min);
    methods!(pgwake::queue::MissingFigures: all has unindexed why);
    methods!(pgwake::queue::Part: ALL from_word key);
    methods!(pgwake::queue::Problem: is_absent);
    methods!(pgwake::queue::Queue: action_refusal all_statements arrived autovacuum_is_off by_type causes change
        change_sql channel channels check claim_with claimable counts defer done effect enqueue enqueue_quiet facts
        failed find_id find_to_change give_back has_key ids_grow inconsistent is_scratch is_view job jobs leases
        locked_rows matching may_delete may_write missing_claim_indexes missing_figures name next_due next_scheduled
        notify_triggers oldest_ready open outcomes paused_types pauses pauses_named_queues pauses_table payload
        place_in_line profile prune raw_notify_triggers reading_from refused_jobs releases_of remove_done renew
        retention_problem set_paused skips_jobs statements table_facts tally times_without_zone undo_claim wake
        wake_refusal why_read_only);
    methods!(pgwake::queue::ServerClock: at);
    methods!(pgwake::queue::StepReader: read);
    methods!(pgwake::queue::profile::ActionCase: ALL action from_word key of);
    methods!(pgwake::queue::profile::ActionSql: is_offered refusal);
    methods!(pgwake::queue::profile::Library: action by_id case index_for manual_wake_payload now sources
        to_timestamptz);
    methods!(pgwake::queue::profile::Profile: changed_columns claim_order clear_lease column_names distinct_name due
        find for_table has_index_per_state has_lease has_table_per_queue id is_done is_exhausted_when_expired is_failed
        is_last_failure is_ready is_running is_running_by_key keeps_place library_name live parse relation run_at
        shows_leases status t table_pattern token word);
    methods!(pgwake::recording::Writer<std::fs::File>: write);
    methods!(pgwake::sampler::EventBuffer: dropped next try_next);
    methods!(pgwake::sampler::Sampler: connect left_out queues reopen run sample server);
    methods!(pgwake::sampler::Setup: new);
    methods!(pgwake::sampler::SlowSampler: answer find_job new pass run);
    methods!(pgwake::tui::Role: ALL for_level from_word name);
    methods!(pgwake::tui::Theme: bar fill ground in_256_colours is_ascii is_dark load name style unfilled with_ascii
        without_colour);
    methods!(pgwake::tui::Themes: add built_in get names);
    methods!(pgwake::tui::Zones: click);
    methods!(pgwake::tui::state::App: backlog causes clock connection_refusal diagnosis dialog events facts
        finding_facts frozen_for holder_named is_moving is_quitting is_stale is_typing jobs jobs_view keys leases
        limit_scrolling list live live_server_now new notice offers only_holder past path_until pause_of playing
        problems queue read_only refusal sample sample_age screen selected_pause selected_session selected_type series
        server_now sessions set_keys_and_themes setup shown_now steps_until table types worker_named workers world
        would_search);
    methods!(pgwake::tui::state::Past: bytes history);
    methods!(pgwake::tui::state::World: queue queue_or_insert read_only_reason);
    methods!(pgwake::tui::state::command_palette::Palette: at found paste typed);
    methods!(pgwake::tui::state::dialog::Dialog: key);
    methods!(pgwake::tui::state::dialog::Popup: completion confirmable is_long title);
    methods!(pgwake::tui::state::events::Log: get newest record);
    methods!(pgwake::tui::state::history::History: after before bytes first);
    methods!(pgwake::tui::state::lists::List: ALL);
    methods!(pgwake::tui::state::playback::Playback: app begin end go new next now sample_after sample_before);
    methods!(pgwake::tui::state::selection::Selection: choose hold is_gone key release row step top);
    methods!(pgwake::tui::state::sessions::SessionLine: key session);
    methods!(pgwake::tui::state::table::Column<u64>: by);
    methods!(pgwake::tui::state::timeline::Line: after);
    methods!(pgwake::tui::state::timeline::Steps: add cells counts forget_after is_active knows median_waits path
        story);
    methods!(pgwake::tui::terminal::Guard: check copy enter give_back redraw ring size take_again take_mouse);
    methods!(pgwake::tui::terminal::Pace: changed drawn wait);
    methods!(pgwake::worker::Exec: check command_line deadline kill_all running);
    methods!(pgwake::worker::HandlerError: is_later is_unknown_type);
    methods!(pgwake::worker::Stop: new stop);
    methods!(pgwake::worker::Summary: add);
}

fn any<T>() -> T {
    unreachable!()
}

/// These can't be named without their arguments.
fn generic_methods<R: pgwake::tui::state::table::Row + 'static>() {
    use pgwake::model::*;
    use pgwake::tui::state::{events, history, selection, table};
    use pgwake::{cli, config, demo, diagnosis, postgres, recording, tui, worker};
    let _ = (cli::Failure::failed(""), cli::Failure::usage(""), cli::args::Cli::read([]));
    let _ = config::Keymap::lookup(any(), any(), |_| true);
    let _ = demo::Demo::server(any(), |_| ());
    let _ = <diagnosis::QueueWatch>::new("");
    let _ = (Backlog::empty("", any()), Sample::empty("", any()), Wake::new("", 0), JobQuery::of_type(""));
    let _ = (Check::pass("", ""), Check::warn("", ""), Check::fail("", ""), Check::unknown("", ""));
    let _ = Check::new("", any(), "").advice("").sql("");
    let _ = (ErrorDetails::new(None, ""), Preview::new(any(), "", ""), Reading::<u64>::map(any(), |_| ()));
    let _ = (postgres::Session::each_row(any(), "", &[], any(), |_| Ok(())), postgres::TextRow::number::<i64>);
    let _ = recording::Writer::new(Vec::new(), &());
    let _ = (tui::state::Setup::new(""), events::Log::push(any(), any(), any(), ""));
    let _ = (history::History::push::<Sample>, history::History::at::<Sample>);
    let _ = (selection::RowKey::new(""), selection::Selection::follow(any(), 0, |_| None, |_| None));
    let _ = table::Table::arrange(any(), std::iter::empty::<&R>(), |_| true);
    let _ = tui::terminal::Guard::draw(any(), |_| ());
    let _ = worker::Exec::new("", &[]);
    let _ = (worker::HandlerError::new(""), worker::HandlerError::later(""), worker::HandlerError::unknown_type(""));
    let _ = (R::COLUMNS, R::key, R::cells);
}

fn methods_of_traits<T>()
where T: pgwake::demo::drill::Worker + pgwake::model::Sink + pgwake::postgres::Fields + pgwake::worker::Handler {
    let _ = (T::start, T::program, T::emit, T::field::<i64>, T::text, T::texts, T::clean_text);
    let _ = (T::handle, T::types, T::is_practice, T::wait_for_leftovers);
}
