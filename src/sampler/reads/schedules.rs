//! Reads the schedules, and their zones. Where only jobs tell of them, it decides which jobs are read.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};

use crate::model::{Limited, MissedRead, Recurring, RunResult, Subject, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::{JobRange, Queue, StoredSchedule, ZONE_AGES, zone_offsets};
use crate::sampler::pacer::{Pacer, Periodic, Read};

/// The newest job rows that are read at first, and from then on beside those that have arrived.
const MOST_JOBS: i64 = 30_000;
const FEWEST_JOBS: i64 = 2_000;
/// Clocks are changed only at a multiple of this.
const ZONES_HOLD_S: i64 = 900;

#[derive(Default)]
pub(super) struct ScheduleReader {
    newest: Periodic<Option<Limited<StoredSchedule>>>,
    /// What this pass has found.
    found: Option<Result<Limited<StoredSchedule>, Trouble>>,
    /// The jobs that have arrived between the last read and `sampled_at`.
    arrived: f64,
    sampled_at: Option<DateTime<Utc>>,
    /// By name, where the last run is a job that newer ones will push out of the rows that are read.
    last_runs: BTreeMap<String, StoredSchedule>,
    zones: BTreeMap<String, Vec<i32>>,
    quarter_hour: i64,
}

impl ScheduleReader {
    pub(super) async fn read_newest(
        &mut self,
        session: &Session,
        pacer: &Pacer,
        queue: &Queue,
        now: DateTime<Utc>,
        arrival_rate: f64,
    ) {
        if let Some(before) = self.sampled_at.replace(now) {
            self.arrived += arrival_rate * (now - before).as_seconds_f64();
        }
        if !self.newest.is_due() {
            return;
        }
        let arrived = std::mem::take(&mut self.arrived) as i64;
        let is_first = !self.newest.has_run();
        let rows = if is_first { MOST_JOBS } else { arrived.clamp(0, MOST_JOBS) + FEWEST_JOBS };
        let may_change = self.last_runs.values().filter(|row| row.result != Some(RunResult::Succeeded));
        let ids: Vec<i64> = may_change.filter_map(|row| row.job).collect();
        let range = JobRange { rows, below_id: i64::MAX, further_ids: &ids };
        let read = async {
            match queue.schedules(session, range).await {
                Err(e) if is_first && e.trouble() == Trouble::TimedOut => {
                    queue.schedules(session, JobRange { rows: FEWEST_JOBS, ..range }).await
                }
                answer => answer,
            }
        };
        match self.newest.run(pacer, Read::Schedules, read).await.map(Option::take) {
            Ok(Some(mut rows)) => {
                for known in self.last_runs.values() {
                    let was_open = matches!(known.result, Some(RunResult::Waiting | RunResult::Running));
                    if was_open && !rows.has(|row| row.name == known.name) {
                        rows.push(StoredSchedule { result: None, job: None, ..known.clone() });
                    }
                }
                self.add(rows);
            }
            Ok(None) => {}
            Err(e) => self.found = Some(Err(e.trouble())),
        }
    }

    pub(super) fn missed(&self) -> Option<MissedRead> {
        self.newest.missed(Subject::Schedules)
    }

    /// Looks among older jobs, beside a slice of the finished ones.
    pub(super) async fn read_older(
        &mut self,
        session: &Session,
        queue: &Queue,
        below_id: i64,
        rows: i64,
    ) -> Result<(), Error> {
        if queue.has_schedules_in_old_jobs()
            && let Some(found) =
                queue.schedules(session, JobRange { rows, below_id, further_ids: &[] }).await?
        {
            self.add(found);
        }
        Ok(())
    }

    /// Later calls of a pass have older runs.
    fn add(&mut self, rows: Limited<StoredSchedule>) {
        let Ok(found) = self.found.get_or_insert(Ok(Limited::new(Vec::new(), Recurring::MOST))) else {
            return;
        };
        for row in rows.hand_over_to(found) {
            if !row.is_stored {
                if found.has(|newer| newer.name == row.name) {
                    continue;
                }
                let is_followed = match self.last_runs.get(&row.name) {
                    Some(known) => known.last_run <= row.last_run,
                    None => row.job.is_some() && self.last_runs.len() < Recurring::MOST,
                };
                if is_followed {
                    self.last_runs.insert(row.name.clone(), row.clone());
                }
            }
            found.push(row);
        }
    }

    /// Hands over what this pass has found.
    pub(super) async fn finish_pass(
        &mut self,
        session: &Session,
        now: DateTime<Utc>,
    ) -> Option<Result<Limited<StoredSchedule>, Trouble>> {
        let mut found = self.found.take()?;
        if let Ok(rows) = &mut found {
            self.add_offsets(session, rows.items_mut(), now).await;
        }
        Some(found)
    }

    async fn add_offsets(&mut self, session: &Session, rows: &mut [StoredSchedule], now: DateTime<Utc>) {
        let quarter_hour = now.timestamp() / ZONES_HOLD_S;
        if std::mem::replace(&mut self.quarter_hour, quarter_hour) != quarter_hour {
            self.zones = ["UTC", "Etc/UTC"].map(|zone| (zone.to_owned(), vec![0; ZONE_AGES.len()])).into();
        }
        let mut new: Vec<String> = rows.iter().filter_map(|row| row.zone.clone()).collect();
        new.retain(|zone| !self.zones.contains_key(zone));
        if !new.is_empty() {
            // Without an answer, a schedule is judged like one that has no zone.
            let known = zone_offsets(session, &new).await.unwrap_or_default();
            self.zones.extend(new.into_iter().map(|zone| (zone, Vec::new())));
            self.zones.extend(known);
        }
        for row in rows {
            if let Some(offsets) = row.zone.as_ref().and_then(|zone| self.zones.get(zone)) {
                row.offsets.clone_from(offsets);
            }
        }
    }
}
