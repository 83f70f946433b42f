//! Alerts: findings that have lasted long enough to notify somebody. They end with hysteresis, so they don't flap.

use std::sync::Arc;

use chrono::{DateTime, TimeDelta, Utc};
use serde::{Deserialize, Serialize};

pub use super::alert_state::{Phase, State};
use super::known_onsets::Onsets;
use super::named_alerts::NamedAlerts;
use super::open_questions::OpenQuestions;
use super::seen_well::{SeenWell, Stepped};
use super::verdicts::Verdicts;
use crate::diagnosis::cause::answer::Cause;
use crate::diagnosis::findings::{FINDINGS, find, numbers_stale, unknown_state};
use crate::diagnosis::rule::finding::{Finding, Gap, Judged, Needs, Scope, Verdict};
use crate::diagnosis::state::facts::Facts;
use crate::model::constants::{FACT_IS_OVER_S, JUST_NOW_S};
use crate::model::{Sample, Trouble};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct QueueAlerts {
    /// Indexed like [`FINDINGS`]. An alert without an entry is ok.
    states: Vec<State>,
    last: Option<DateTime<Utc>>,
    /// Those of the newest sample.
    #[serde(skip)]
    pub(in crate::diagnosis) causes: Arc<[Cause]>,
    #[serde(skip)]
    pub(super) onsets: Onsets,
    #[serde(skip)]
    questions: OpenQuestions,
    #[serde(skip)]
    pub(crate) of_named_queues: NamedAlerts,
    #[serde(skip)]
    seen_well: SeenWell,
}

/// An alert that fired or ended.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    pub alert: &'static Finding,
    /// Whether it fired. Otherwise it ended.
    pub fired: bool,
}

impl QueueAlerts {
    /// Call it before the sample is judged.
    pub(in crate::diagnosis) fn follow_questions(&mut self, sample: &Sample) {
        self.questions.follow(sample);
    }

    pub(in crate::diagnosis) fn judge(&self, facts: Facts<'_>) -> Verdicts {
        let mut verdicts = Verdicts::new(facts);
        verdicts.doubt(|finding| self.is_in_question(finding), "some rows are in an unknown state");
        verdicts
    }

    /// Whether the alert fires, and its jobs may since have become rows in an unknown state.
    fn is_in_question(&self, finding: &Finding) -> bool {
        let Phase::Firing { since } = self.phase_of(finding) else { return false };
        finding.scope == Scope::Queue
            && *finding != unknown_state::FINDING
            && self.questions.is_any_newer_than(since)
    }

    /// Updates the states with the next sample. Returns the alerts that fired or ended.
    pub(in crate::diagnosis) fn advance(&mut self, facts: Facts<'_>, verdicts: &Verdicts) -> Vec<Change> {
        let at = facts.sample.taken_at;
        let since = self.last.map_or(0.0, |last| (at - last).as_seconds_f64());
        let dt = if (0.0..=facts.longest_pause_s()).contains(&since) { since } else { 0.0 };
        self.last = Some(at);
        // A sample that didn't get the waiting jobs says nothing against their cause.
        if facts.sample.vitals.oldest_ready.is_current() {
            self.causes = facts.causes();
        }
        self.states.resize(FINDINGS.len(), State::default());
        let mut changes = Vec::new();
        for ((alert, judged), state) in verdicts.all().zip(&mut self.states) {
            let step = Step { alert, judged, facts, since_s: since, dt };
            if alert.is_harm() {
                self.of_named_queues
                    .advance(alert, judged, at, |state, verdict| _ = step.apply(state, verdict));
            }
            if let Some(fired) = step.apply(state, &judged.verdict) {
                changes.push(Change { alert, fired });
            }
            if state.phase == Phase::Ok {
                self.onsets.forget(alert);
            }
            let stepped = Stepped {
                alert,
                phase: state.phase,
                named_alerts: &self.of_named_queues,
                no_longer_applies: no_longer_applies(alert, judged, facts),
                dt,
            };
            self.seen_well.follow(stepped, facts, verdicts);
        }
        changes
    }

    /// Fires the `numbers-stale` alert, once, when samples stop arriving. All other alerts need a new sample.
    pub fn miss(&mut self, facts: Facts<'_>) -> Option<Change> {
        let (place, alert) = find(numbers_stale::FINDING.name)?;
        self.states.resize(FINDINGS.len(), State::default());
        let judged = alert.judge(facts);
        let at = facts.sample.taken_at + TimeDelta::milliseconds((facts.age_s * 1e3) as i64);
        self.states.get_mut(place)?.step(&judged.verdict, at, 0.0, 0.0, f64::INFINITY)?;
        Some(Change { alert, fired: true })
    }

    /// Every alert with its state, in the order of [`FINDINGS`].
    pub fn all(&self) -> impl Iterator<Item = (&'static Finding, State)> + '_ {
        FINDINGS.iter().enumerate().map(|(i, a)| (a, self.states.get(i).copied().unwrap_or_default()))
    }

    pub(in crate::diagnosis) fn phase_of(&self, finding: &Finding) -> Phase {
        self.all().find(|(alert, _)| *alert == finding).map_or(Phase::Ok, |(_, state)| state.phase)
    }

    /// Whether an alert fires, for a monitoring system. `None` unless that's known, because a "no" ends a page.
    pub(crate) fn fires(&self, alert: &Finding, judged: &Judged) -> Option<bool> {
        self.answer(alert, self.phase_of(alert), &judged.verdict, self.seen_well.is_known(alert))
    }

    /// Whether a harm's alert fires for one named queue. `None` unless that's known.
    pub(crate) fn fires_in(&self, named_queue: &str, alert: &Finding, judged: &Judged) -> Option<bool> {
        let verdict = judged.verdict_in(named_queue);
        let is_known = self.seen_well.is_known_in(named_queue, alert, verdict);
        self.answer(alert, self.of_named_queues.phase(named_queue, alert), verdict, is_known)
    }

    fn answer(&self, alert: &Finding, phase: Phase, verdict: &Verdict, is_known: bool) -> Option<bool> {
        match phase {
            Phase::Firing { .. } => Some(true),
            Phase::Ok if verdict.why_unjudged().is_some() => self.seen_well.is_moot(alert).then_some(false),
            Phase::Ok | Phase::Pending { .. } => is_known.then_some(false),
        }
    }

    /// Whether another named queue than this one is harmed, or was lately.
    pub(super) fn has_other_queue_paged(&self, named_queue: Option<&str>) -> bool {
        named_queue.is_some_and(|own| self.of_named_queues.names().into_iter().any(|name| name != own))
    }

    /// Seconds until an alert ends, if its finding stays clear.
    pub(super) fn ends_in_s(&self, finding: &Finding, facts: Facts<'_>) -> f64 {
        let state = self.all().find(|(alert, _)| *alert == finding).map(|(_, state)| state);
        (finding.ends_after_s(facts) - state.unwrap_or_default().seen_s).max(0.0)
    }

    /// Whether an alert fires, or only waits for its finding to reach the alert's level.
    pub(in crate::diagnosis) fn has_lasted(&self, finding: &Finding, facts: Facts<'_>) -> bool {
        let Some((_, state)) = self.all().find(|(alert, _)| *alert == finding) else { return false };
        match state.phase {
            Phase::Ok => false,
            Phase::Pending { .. } => state.seen_s >= finding.fires_after_s(facts),
            Phase::Firing { .. } => true,
        }
    }

    /// Firing alerts, the critical ones first.
    pub fn firing(&self) -> Vec<&'static Finding> {
        let mut firing: Vec<_> =
            self.all().filter(|(_, s)| s.phase.is_firing()).map(|(alert, _)| alert).collect();
        firing.sort_by_key(|a| std::cmp::Reverse(a.level));
        firing
    }
}

/// One sample's effect on an alert, for the table or for one of its named queues.
struct Step<'a> {
    alert: &'static Finding,
    judged: &'a Judged,
    facts: Facts<'a>,
    /// Seconds since the sample before.
    since_s: f64,
    /// The same, or zero after a gap.
    dt: f64,
}

impl Step<'_> {
    fn apply(&self, state: &mut State, verdict: &Verdict) -> Option<bool> {
        let Self { alert, judged, facts, since_s, dt } = *self;
        // An alert has one level, and waits until its finding reaches that.
        let fires =
            if alert.level_for(judged) < alert.level { f64::INFINITY } else { alert.fires_after_s(facts) };
        let is_harmless_again = judged.is_pending() && state.phase.is_firing();
        let mut verdict = if is_harmless_again { &Verdict::Good } else { verdict };
        let mut ends = alert.ends_after_s(facts);
        if state.phase != Phase::Ok && no_longer_applies(alert, judged, facts) {
            verdict = &Verdict::Good;
            ends = ends.min(FACT_IS_OVER_S);
        }
        // The rows have shown the harm, and its alert only waits for a sign against it. A read that fails is none.
        let is_harm_pending = alert.is_harm() && matches!(state.phase, Phase::Pending { .. });
        let is_unchecked = verdict.why_unjudged().is_some() && judged.is_unchecked();
        if is_harm_pending && is_unchecked && facts.sample.counts.ready.failure().is_some() {
            verdict = &Verdict::Bad;
        }
        let dt = if is_harm_pending { since_s.max(0.0) } else { dt };
        state.step(verdict, facts.sample.taken_at, dt, fires, ends)
    }
}

/// Whether an alert is over, although its finding can't be judged. A read that failed or was put off never shows that.
fn no_longer_applies(alert: &Finding, judged: &Judged, facts: Facts<'_>) -> bool {
    // The session that it blamed was visible, and none of the visible ones is at fault now.
    if judged.gap == Some(Gap::HiddenSessions) {
        return true;
    }
    let sample = facts.sample;
    let is_about_waiting = alert.needs == Needs::WaitingJobs;
    // An answer or a new guess has withdrawn the rule by which the rows waited.
    if is_about_waiting && matches!(sample.counts.ready.trouble(), Some(Trouble::NotApplicable(_))) {
        return matches!(judged.verdict, Verdict::NotApplicable(_) | Verdict::Skipped(_));
    }
    if !matches!(judged.verdict, Verdict::NotApplicable(_)) {
        return false;
    }
    // Such a table has an age only while its first job is late.
    if is_about_waiting && sample.ways.lacks_due_times && !sample.vitals.oldest_ready.is_current() {
        return sample.counts.ready.exact_value() == Some(&0)
            || facts.quiet_s().is_some_and(|quiet| quiet <= JUST_NOW_S);
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Thresholds;
    use crate::diagnosis::Watch;
    use crate::diagnosis::findings::calm;
    use crate::model::{
        Hidden, JobState, Lease, OtherState, OtherStates, Overdue, Pace, Reading, Recurring, Session,
        SessionMark,
    };
    use proptest::prelude::*;

    const BAD: Verdict = Verdict::Bad;
    const GOOD: Verdict = Verdict::Good;

    fn unknown() -> Verdict {
        Verdict::Unknown("timed out".into())
    }

    /// Takes (verdict, seconds since the previous sample) pairs. Returns the times at which the alert fires or ends.
    fn run(samples: &[(Verdict, f64)], fires: f64, ends: f64) -> Vec<(f64, bool)> {
        let (mut state, mut t, mut turns) = (State::default(), 0.0, Vec::new());
        for (verdict, dt) in samples {
            t += dt;
            let at = DateTime::UNIX_EPOCH + TimeDelta::milliseconds((t * 1e3) as i64);
            turns.extend(state.step(verdict, at, *dt, fires, ends).map(|fired| (t, fired)));
        }
        turns
    }

    proptest! {
        #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn it_fires_and_ends_only_after_its_time(
            runs in prop::collection::vec((0usize..4, 1usize..12), 1..20), fires in 0.0f64..9.0, ends in 1.0f64..9.0,
        ) {
            let kinds = [BAD, GOOD, Verdict::Near, unknown()];
            let list: Vec<_> = runs.into_iter().flat_map(|(k, n)| vec![(kinds[k].clone(), 1.0); n]).collect();
            let mut before = (0.0, false);
            for (t, fired) in run(&list, fires, ends) {
                prop_assert!(fired != before.1, "it fires, then it ends");
                prop_assert!(t - before.0 >= if fired { fires } else { ends }, "too soon: {t} after {before:?}");
                before = (t, fired);
            }
        }
    }

    /// Whether the alert of the first sample still fires after a minute of the second.
    fn outlasts(name: &str, bad: &Sample, later: &Sample) -> bool {
        let mut watch = Watch::new(Thresholds::default(), 30.0);
        let mut turns = Vec::new();
        for second in 0..70 {
            let mut sample = if second < 10 { bad.clone() } else { later.clone() };
            sample.taken_at = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            turns.extend(
                watch.observe(&sample, None).into_iter().filter(|change| change.alert.name == name),
            );
        }
        turns.last().expect("it fires").fired
    }

    #[test]
    fn without_due_times_an_alert_ends_when_no_job_waits() {
        let mut late = calm("jobs");
        late.ways.lacks_due_times = true;
        late.activity.pace = None;
        late.counts.ready = Reading::exact(30, late.taken_at);
        late.vitals.oldest_ready = Reading::at_least(Some(90.0), late.taken_at);
        let mut later = late.clone();
        later.vitals.oldest_ready = Reading::unknown(Trouble::NotApplicable("no due time".to_owned()));
        assert!(outlasts("oldest-ready", &late, &later));
        later.counts.ready = Reading::unknown(Trouble::TimedOut);
        assert!(outlasts("oldest-ready", &late, &later));
        later.counts.ready = Reading::exact(0, late.taken_at);
        assert!(!outlasts("oldest-ready", &late, &later));
    }

    #[test]
    fn an_alert_whose_finding_stops_to_apply_is_reported_as_over_but_a_failed_read_is_no_news() {
        let mut late = calm("jobs");
        late.ways.lacks_due_times = true;
        late.activity.pace = None;
        late.counts.ready = Reading::exact(30, late.taken_at);
        late.vitals.oldest_ready = Reading::at_least(Some(90.0), late.taken_at);
        let mut empty = late.clone();
        empty.counts.ready = Reading::exact(0, late.taken_at);
        empty.vitals.oldest_ready = Reading::unknown(Trouble::NotApplicable("no due time".to_owned()));
        let mut unread = empty.clone();
        unread.counts.ready = Reading::unknown(Trouble::TimedOut);
        let (_, alert) = find("oldest-ready").unwrap();
        let mut watch = Watch::new(Thresholds::default(), 30.0);
        let mut at = DateTime::UNIX_EPOCH;
        for (mut sample, expected) in [(late, Some(true)), (empty, Some(false)), (unread, None)] {
            for _ in 0..20 {
                at += TimeDelta::seconds(1);
                sample.taken_at = at;
                watch.observe(&sample, None);
            }
            let assessment = watch.assessment(&sample);
            let alerts = &watch.queue("jobs").unwrap().alerts;
            assert_eq!(alerts.fires(alert, assessment.verdicts.of(alert)), expected);
        }
    }

    fn failures() -> [Trouble; 3] {
        let damaged =
            Trouble::Failed { sqlstate: Some("XX001".to_owned()), text: "invalid page".to_owned() };
        [Trouble::TimedOut, Trouble::Locked, damaged]
    }

    #[test]
    fn a_failed_read_of_overdue_jobs_ends_no_alert() {
        let mut overdue = calm("jobs");
        overdue.counts.scheduled = Reading::exact(50, overdue.taken_at);
        let jobs = Overdue { jobs: 50, more: false, longest_s: 1_800.0 };
        overdue.activity.overdue = Reading::exact(jobs, overdue.taken_at);
        for name in ["scheduled-overdue", "stopped", "very-late"] {
            let mut later = overdue.clone();
            for why in failures() {
                later.activity.overdue = Reading::unknown(why.clone());
                assert!(outlasts(name, &overdue, &later), "{name}: {why}");
            }
            assert!(!outlasts(name, &overdue, &calm("jobs")), "{name}");
        }
    }

    #[test]
    fn stopped_work_pages_although_only_one_read_in_a_minute_works() {
        let mut watch = Watch::new(Thresholds::default(), 30.0);
        let mut fired_at = None;
        for second in 0..120 {
            let mut sample = calm("jobs");
            let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            sample.taken_at = at;
            sample.activity.pace = Some(Pace { known_since: Some(at), ..Pace::default() });
            sample.counts.ready = Reading::exact(50, at);
            sample.vitals.oldest_ready = Reading::exact(Some(301.0 + second as f64), at);
            if second % 60 != 0 {
                sample.counts.ready = Reading::unknown(Trouble::TimedOut);
                sample.vitals.oldest_ready = Reading::unknown(Trouble::TimedOut);
            }
            if watch.observe(&sample, None).iter().any(|change| change.alert.name == "stopped") {
                fired_at.get_or_insert(second);
            }
        }
        assert_eq!(fired_at, Some(Thresholds::default().broken_for_s as i64));
    }

    #[test]
    fn a_success_shows_that_work_goes_on_although_a_read_fails() {
        let mut stopped = calm("jobs");
        stopped.counts.ready = Reading::exact(50, stopped.taken_at);
        stopped.vitals.oldest_ready = Reading::exact(Some(400.0), stopped.taken_at);
        let mut later = calm("jobs");
        later.activity.overdue = Reading::unknown(Trouble::TimedOut);
        assert!(outlasts("stopped", &stopped, &later));
        later.activity.pace = Some(Pace { last_progress: Some(later.taken_at), ..Pace::default() });
        assert!(!outlasts("stopped", &stopped, &later));
    }

    #[test]
    fn a_failed_read_of_leases_does_not_show_that_work_goes_on() {
        let mut stuck = calm("jobs");
        let at = stuck.taken_at;
        stuck.counts.running = Reading::exact(5, at);
        let lease = Lease {
            since: Some(at - TimeDelta::hours(2)),
            expires: Some(at - TimeDelta::hours(1)),
            attempts: Some(9),
            ..Lease::default()
        };
        stuck.leases = Reading::exact(vec![lease; 5], at);
        let mut later = stuck.clone();
        for why in failures() {
            later.leases = Reading::unknown(why.clone());
            assert!(outlasts("stopped", &stuck, &later), "{why}");
        }
        assert!(!outlasts("stopped", &stuck, &calm("jobs")));
    }

    #[test]
    fn a_failed_read_of_the_schedules_does_not_end_the_alert_for_a_missed_one() {
        let mut missed = calm("jobs");
        let due = missed.taken_at - TimeDelta::minutes(30);
        let job =
            Recurring { next_run: Some(due), is_stated: true, is_stored: true, ..Recurring::default() };
        missed.activity.recurring = Reading::exact(vec![job].into(), missed.taken_at);
        let mut later = missed.clone();
        for why in failures() {
            later.activity.recurring = Reading::unknown(why.clone()).or_last(&missed.activity.recurring);
            assert!(outlasts("no-success", &missed, &later), "{why}");
        }
        later.activity.recurring = Reading::exact(Vec::new().into(), missed.taken_at);
        assert!(!outlasts("no-success", &missed, &later));
    }

    #[test]
    fn an_alert_for_unknown_rows_ends_with_the_answer() {
        let mut open = calm("jobs");
        let words = vec![OtherState { jobs: 4, ..OtherState::default() }];
        open.activity.other_states = Reading::exact(OtherStates { words, more: false }, open.taken_at);
        let mut later = open.clone();
        later.activity.other_states = Reading::unknown(Trouble::TimedOut);
        assert!(outlasts("unknown-state", &open, &later));
        later.activity.other_states = Reading::default();
        assert!(!outlasts("unknown-state", &open, &later));
    }

    #[test]
    fn an_alert_about_leases_ends_once_no_column_marks_them() {
        let mut stuck = calm("jobs");
        let at = stuck.taken_at;
        let lease = Lease { id: "1".to_owned(), since: Some(at - TimeDelta::hours(3)), ..Lease::default() };
        stuck.counts.running = Reading::exact(1, at);
        stuck.leases = Reading::exact(vec![lease], at);
        for (why, fires) in
            [(Trouble::TimedOut, true), (Trouble::NotApplicable("no column".to_owned()), false)]
        {
            let mut later = stuck.clone();
            later.counts.running = Reading::unknown(why.clone());
            later.leases = Reading::unknown(why);
            assert_eq!(outlasts("job-runs-long", &stuck, &later), fires);
        }
    }

    #[test]
    fn an_alert_outlasts_a_question_about_its_rows_but_not_an_older_one() {
        let mut late = calm("jobs");
        late.counts.ready = Reading::exact(30, late.taken_at);
        late.vitals.oldest_ready = Reading::exact(Some(90.0), late.taken_at);
        let words = vec![OtherState { word: "ready".to_owned(), jobs: 30, may_be: Some(JobState::Ready) }];
        let mut unclear = calm("jobs");
        unclear.activity.other_states = Reading::exact(OtherStates { words, more: false }, late.taken_at);
        assert!(outlasts("oldest-ready", &late, &unclear));
        late.activity.other_states = unclear.activity.other_states.clone();
        assert!(!outlasts("oldest-ready", &late, &unclear));
    }

    #[test]
    fn an_alert_about_a_session_ends_with_it_although_others_are_hidden() {
        let mut gone = calm("jobs");
        let at = gone.taken_at;
        gone.evidence.hidden = Reading::exact(Hidden { sessions: 3, role: "shop".to_owned() }, at);
        let marks = vec![SessionMark::ProbableListener, SessionMark::NotReading];
        let mut open = gone.clone();
        open.sessions =
            Reading::exact(vec![Session { transaction_age: Some(30.0), marks, ..Session::default() }], at);
        let mut unread = gone.clone();
        unread.sessions = Reading::unknown(Trouble::TimedOut);
        for name in ["listener-transaction", "listener-not-reading"] {
            assert!(!outlasts(name, &open, &gone), "{name}");
            assert!(outlasts(name, &open, &unread), "{name}");
        }
    }

    #[test]
    fn a_figure_that_hovers_fires_once() {
        let hovering: Vec<_> = (0..600).map(|i| (if i % 10 < 7 { BAD } else { GOOD }, 1.0)).collect();
        assert_eq!(run(&hovering, 0.0, 15.0), [(1.0, true)]);
    }

    #[test]
    fn unknown_neither_fires_nor_ends_it_and_a_gap_does_not_count() {
        let mut list = vec![(BAD, 1.0), (BAD, 1.0)];
        list.extend(vec![(unknown(), 1.0); 100]);
        list.extend([(BAD, 1.0), (BAD, 0.0)]);
        assert_eq!(run(&list, 3.0, 15.0), [], "1 of 3 seconds was seen");
        list.push((BAD, 2.0));
        list.extend(vec![(unknown(), 1.0); 100]);
        assert_eq!(run(&list, 3.0, 15.0).len(), 1);
        list.extend(vec![(GOOD, 1.0); 17]);
        assert_eq!(run(&list, 3.0, 15.0).len(), 2);
    }

    #[test]
    fn an_alert_ends_when_its_finding_no_longer_applies_although_a_job_is_scheduled() {
        let mut missed = calm("jobs");
        missed.vitals.fallback_share = Reading::exact(Some(1.0), missed.taken_at);
        missed.counts.scheduled = Reading::exact(1, missed.taken_at);
        let mut later = missed.clone();
        later.workers = Reading::unknown(Trouble::TimedOut);
        later.vitals.fallback_share = Reading::unknown(Trouble::TimedOut);
        assert!(outlasts("wake-ups-missing", &missed, &later));
        later.workers = Reading::unknown(Trouble::NotApplicable("none reports".to_owned()));
        later.ways.always_wakes = false;
        assert!(!outlasts("wake-ups-missing", &missed, &later));
    }
}
