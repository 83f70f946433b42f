//! Lessons: each pauses the producers, does one thing, and checks what the server and the workers make of it.

mod leases;
mod plain_worker;
mod pool;
mod race;
mod stage;
mod with_workers;

use chrono::Utc;

use super::workers::Workers;
use super::{Demo, DemoError};
use crate::model::{Expected, Guide, Lesson, LessonScript, Message, Moments};
use crate::postgres::Purpose;
use crate::queue::{self, lesson_sql as sql};
use stage::Stage;

fn expected(lesson: Lesson) -> &'static [&'static str] {
    match lesson {
        Lesson::AtCommit => &[
            "before the COMMIT, no worker hears anything",
            "at the COMMIT, all workers hear the wake-up",
            "one of them does the job",
            "after a ROLLBACK, nobody ever hears anything",
        ],
        Lesson::Folding => &["each worker hears 1 wake-up, not 1,000", "all 1,000 jobs are done"],
        Lesson::Broadcast => &[
            "all workers hear the wake-up",
            "one of them claims the job",
            "the others find nothing, which is normal",
        ],
        Lesson::NobodyListens => &[
            "a starting worker scans the table, and finds the job",
            "the job is done",
            "no worker ever hears the old wake-up",
        ],
        Lesson::ListenerInTransaction => &[
            "the workers hear each wake-up immediately",
            "the session in its transaction hears nothing",
            "the server has to keep all notifications for it",
            "at its COMMIT, it hears all 3 wake-ups together",
            "the server's notification queue is empty again",
        ],
        Lesson::WakeUpsLost => &[
            "no worker hears anything, and the jobs wait",
            "a worker's timer goes off within 6 s, and it finds the jobs",
            "all 3 jobs are done: late, but not lost",
        ],
        Lesson::StartRace => &[
            "the worker that scans first hears nothing, and the job waits",
            "the worker that listens first hears its wake-up",
            "its scan finds both jobs, also the missed one",
        ],
        Lesson::PooledConnection => &[
            "the worker hears a wake-up while it has the session",
            "the next wake-up goes to that session, in the pool",
            "the worker hears nothing, and the job waits",
        ],
        Lesson::LateWorker => &[
            "B takes the row once A's lease has expired",
            "A's late write changes nothing, because the token is B's",
            "B's write counts",
            "the message was sent twice",
        ],
        Lesson::CrashAfterSend => &[
            "the table says PROCESSING, although the message is out",
            "once the lease has expired, B sends it again",
            "the receiver knows its key, and applies it once",
        ],
    }
}

impl Demo {
    /// Runs a lesson. The producers stay paused until [`Demo::end_lesson`], so that people can look at what happened.
    /// Returns the outcome, and every step of producers and workers.
    pub async fn teach(&self, lesson: Lesson) -> Result<(Guide, Vec<Moments>), DemoError> {
        let expected =
            expected(lesson).iter().map(|text| Expected { text: (*text).to_owned(), outcome: None });
        let mut guide = Guide {
            title: lesson.title().to_owned(),
            expected: expected.collect(),
            lesson: Some(lesson),
            advice: lesson.advice().to_owned(),
            script: LessonScript {
                actions: Vec::new(),
                listen: sql::for_psql(&[sql::LISTEN]),
                claim: sql::for_psql(&[sql::CLAIM_JOBS]),
                finish: sql::for_psql(&[sql::FINISH_JOBS]),
                hear: sql::for_psql(&[sql::FETCH_WAKEUPS]),
            },
            ..Guide::default()
        };
        self.emit(Message::Guide(guide.clone()));
        let outcome = self.run_lesson(guide.clone(), lesson).await;
        if let Err(error) = &outcome {
            guide.expected.clear();
            guide.advice = format!("The lesson failed: {error}");
            self.emit(Message::Guide(guide));
        }
        outcome
    }

    async fn run_lesson(&self, guide: Guide, lesson: Lesson) -> Result<(Guide, Vec<Moments>), DemoError> {
        let mut in_lesson = self.in_lesson.lock().await;
        *in_lesson = true;
        self.controls.set_paused(true);
        drop(self.stop_workers().await);
        // Only the lesson's own jobs should be due.
        let session = self.session(Purpose::Command).await?;
        queue::release_all_jobs(&session).await?;
        queue::postpone_jobs(&session, false).await?;
        let mut stage = Stage::new(self, session, guide).await?;
        if !lesson.has_workers() && !lesson.is_about_leases() {
            // Without them, messages in the outbox would become late.
            stage.start_workers().await;
        }
        match lesson {
            Lesson::AtCommit => with_workers::at_commit(&mut stage).await?,
            Lesson::Folding => with_workers::folding(&mut stage).await?,
            Lesson::Broadcast => with_workers::broadcast(&mut stage).await?,
            Lesson::NobodyListens => with_workers::nobody_listens(&mut stage).await?,
            Lesson::ListenerInTransaction => with_workers::listener_in_transaction(&mut stage).await?,
            Lesson::WakeUpsLost => with_workers::wake_ups_lost(&mut stage).await?,
            Lesson::StartRace => race::start_race(&mut stage).await?,
            Lesson::PooledConnection => pool::pooled_connection(&mut stage).await?,
            Lesson::LateWorker => leases::late_worker(&mut stage).await?,
            Lesson::CrashAfterSend => leases::crash_after_send(&mut stage).await?,
        }
        stage.guide.until = Some(Utc::now());
        if lesson.is_about_leases() {
            // Earlier, they would have taken the lesson's message.
            stage.start_workers().await;
        }
        self.emit(Message::Guide(stage.guide.clone()));
        Ok((stage.guide, stage.steps))
    }

    /// Leaves a finished lesson: resumes the producers and restarts all workers. Does nothing while a lesson runs.
    pub async fn end_lesson(&self) -> Result<bool, DemoError> {
        let Ok(mut in_lesson) = self.in_lesson.try_lock() else { return Ok(false) };
        if !*in_lesson {
            return Ok(false);
        }
        self.controls.set_paused(false);
        let mut workers = self.stop_workers().await;
        *workers = Some(Workers::start(&self.worker_config, true));
        queue::postpone_jobs(&self.session(Purpose::Command).await?, true).await?;
        *in_lesson = false;
        Ok(true)
    }

    pub(super) fn emit(&self, event: Message) {
        if let Some(sink) = &self.worker_config.options.sink {
            sink.emit(event);
        }
    }
}
