//! The faults of the demo's menu. Each returns a line for the event log that says what happened.

use std::sync::atomic::Ordering;
use std::time::Instant;

use chrono::Utc;

use super::deploy::BROKEN_TYPE;
use super::producers::{Producer, committed};
use super::workers::{FIRST, SECOND, Workers, crash_publisher};
use super::{Demo, DemoError, Halt};
use crate::model::{Fault, Guide, Injection, InjectionStage, Message};
use crate::postgres::{Purpose, Session};
use crate::queue;
use crate::text::{age, counted};

/// Number of jobs to add while no worker is running.
const MISSED: usize = 100;

impl Demo {
    /// Injects one fault, or ends it if it lasts, and says what happened. The sink gets the fault's guide. The LISTEN
    /// sessions it kills include the dashboard's.
    pub async fn inject(&self, fault: Fault) -> Result<String, DemoError> {
        // Continue on error: the fault may release the lock that `end_lesson` waits for.
        let was_in_lesson = self.end_lesson().await.unwrap_or(true);
        let ends_lesson = was_in_lesson && fault == Fault::PauseProducers;
        let is_undo = ends_lesson || self.is_active(fault).await;
        let is_muted = self.controls.is_muted();
        let mut injection = Injection { is_muted, ..Injection::new(fault, InjectionStage::Begins) };
        if !is_undo {
            self.announce(injection.clone(), "…");
        }
        let outcome = if ends_lesson {
            Ok("the lesson is over, and the producers have resumed".to_owned())
        } else {
            self.carry_out(&mut injection).await
        };
        injection.stage = match outcome {
            Ok(_) if is_undo => InjectionStage::Undone,
            Ok(_) => InjectionStage::Done,
            Err(_) => InjectionStage::Failed,
        };
        self.announce(injection, outcome.as_deref().unwrap_or_default());
        outcome
    }

    fn announce(&self, injection: Injection, text: &str) {
        let injection = Injection { at: Some(Utc::now()), ..injection };
        self.emit(Message::Guide(Guide::of_injection(injection, text.to_owned())));
    }

    /// Whether choosing this fault now ends it.
    async fn is_active(&self, fault: Fault) -> bool {
        match fault {
            Fault::MuteWakeups => self.controls.is_muted(),
            Fault::PauseProducers => self.controls.is_paused(),
            Fault::BadDeploy => self.worker_config.deploy.is_bad(),
            Fault::StopScheduler => self.controls.scheduler.is_stopped(),
            Fault::KillWorkers => self.workers.lock().await.is_none(),
            _ => self.is_blocking(fault).await,
        }
    }

    /// Notes in `injection` whom the fault hit.
    async fn carry_out(&self, injection: &mut Injection) -> Result<String, DemoError> {
        let fault = injection.fault;
        match fault {
            Fault::KillListener => {
                let session = self.session(Purpose::Command).await?;
                let n = queue::terminate_listeners(&session).await?;
                Ok(format!("{n} listen sessions were terminated"))
            }
            Fault::FreezeListener => {
                injection.worker = Some(SECOND.to_owned());
                self.freeze_listener().await
            }
            Fault::BadDeploy => self.switch_deploy().await,
            Fault::StopScheduler => Ok(self.controls.scheduler.switch()),
            Fault::ListenerDown => self.add_jobs_without_workers().await,
            Fault::HoldQueue
            | Fault::DeafListener
            | Fault::HoldCommit
            | Fault::LockRows
            | Fault::PendingAlter => self.toggle_blocker(fault).await,
            Fault::MuteWakeups => Ok(if self.controls.toggle_muted() {
                "wake-ups are muted: producers add jobs without notifying".to_owned()
            } else {
                "wake-ups are sent again".to_owned()
            }),
            Fault::PauseProducers => {
                let paused = !self.controls.is_paused();
                self.controls.set_paused(paused);
                let text = if paused { "the producers are paused" } else { "producers resumed" };
                Ok(text.to_owned())
            }
            Fault::Burst => {
                let muted = self.controls.is_muted();
                let producer = self.producer().await?;
                let n = producer.add_burst(muted).await?;
                self.emit(committed(n as u64, if muted { 0 } else { n as u64 }));
                let wake = if muted { "no wake-up (muted)" } else { "a wake-up each" };
                Ok(format!("{n} jobs in one commit, {wake}"))
            }
            Fault::CrashWorker => {
                let workers = self.workers.lock().await;
                let workers = workers.as_ref().ok_or(DemoError::NoWorker)?;
                let crash = workers.crash_one().await.ok_or(DemoError::NoWorker)?;
                injection.worker = Some(crash.name.clone());
                injection.held = crash.held.map(|held| held.jobs);
                let lease = age(self.worker_config.options.doomed_lease.as_secs_f64());
                Ok(match crash.held {
                    Some(held) if held.jobs + held.messages == 0 => crash.describe(),
                    _ => format!("{}; its jobs stay leased for up to {lease}", crash.describe()),
                })
            }
            Fault::StopWorker => {
                injection.worker = Some(FIRST.to_owned());
                self.stop_worker().await
            }
            Fault::KillWorkers => {
                let mut workers = self.workers.lock().await;
                if workers.take().is_some() {
                    return Ok("all workers crashed; their leases expire within half a minute".to_owned());
                }
                *workers = Some(Workers::start(&self.worker_config, true));
                Ok("the workers were started again".to_owned())
            }
            Fault::CrashPublisher => self.crash_publisher(injection).await,
            Fault::Poison => {
                let id = self.producer().await?.add_poison(self.controls.is_muted()).await?;
                Ok(format!("job {id} fails every time, and is marked failed after the fifth attempt"))
            }
            Fault::RestartFast => self.restart(Halt::Fast, "the server was restarted").await,
            Fault::RestartImmediate => {
                self.restart(Halt::Immediate, "the server crashed and recovered").await
            }
        }
    }

    /// A bad deploy meets a batch of jobs. Otherwise the successes of the last minute would hold back the warning for 40 s.
    async fn switch_deploy(&self) -> Result<String, DemoError> {
        const SECONDS_OF_JOBS: f64 = 10.0;
        let deploy = &self.worker_config.deploy;
        let producer = self.producer().await?;
        let done = deploy.switch();
        let jobs = (self.rate() * SECONDS_OF_JOBS).min(1_000.0) as usize;
        if !deploy.is_bad() || jobs == 0 {
            return Ok(done);
        }
        producer.add_short_jobs_of(BROKEN_TYPE, jobs, self.controls.is_muted()).await?;
        Ok(format!("{done}; a billing run adds {jobs} of them"))
    }

    async fn freeze_listener(&self) -> Result<String, DemoError> {
        let session = self.session(Purpose::Command).await?;
        let pid = self.worker_config.second_listener.load(Ordering::Relaxed);
        if !queue::listeners(&session).await?.contains(&pid) {
            return Err(DemoError::NoListener);
        }
        let pid = u32::try_from(pid).map_err(|_| DemoError::NoListener)?;
        self.server.control(move |server| server.freeze_backend(pid)).await?;
        let (server, frozen_for) = (self.server.clone(), self.worker_config.options.frozen_for);
        self.worker_config.runtime.spawn(async move {
            tokio::time::sleep(frozen_for).await;
            // Ignore errors: the demo or the session may have ended by now.
            let _ = server.control(move |server| server.thaw_backend(pid)).await;
        });
        let seconds = frozen_for.as_secs();
        Ok(format!("the listen session of pid {pid} is frozen for {seconds} s; its socket stays open"))
    }

    async fn add_jobs_without_workers(&self) -> Result<String, DemoError> {
        let mut workers = self.stop_workers().await;
        let added =
            async { self.producer().await?.add_short_jobs(MISSED, self.controls.is_muted()).await }.await;
        *workers = Some(Workers::start(&self.worker_config, true));
        added?;
        Ok(format!("{MISSED} jobs were added while no worker ran; the workers are back"))
    }

    async fn stop_worker(&self) -> Result<String, DemoError> {
        let mut workers = self.workers.lock().await;
        let workers = workers.as_mut().ok_or(DemoError::NoWorker)?;
        let began = Instant::now();
        let given_back = counted(workers.stop_first().await.ok_or(DemoError::NoWorker)?, "job");
        let took = began.elapsed().as_secs_f64();
        let leased = queue::count_leased_by(&self.session(Purpose::Command).await?, FIRST).await?;
        Ok(format!(
            "{FIRST} stopped within {took:.1} s: {given_back} given back, {leased} still leased; it starts again soon"
        ))
    }

    async fn crash_publisher(&self, injection: &mut Injection) -> Result<String, DemoError> {
        let producer = self.producer().await?;
        let name = format!("publisher-{}", self.publishers.fetch_add(1, Ordering::Relaxed) + 1);
        let published = crash_publisher(&self.worker_config, &name, &producer).await?;
        injection.worker = Some(name.clone());
        Ok(format!(
            "{name} crashed with {} published, but not marked SENT; sent again within {} s",
            counted(published as u64, "message"),
            self.worker_config.short_lease().as_secs()
        ))
    }

    async fn restart(&self, how: Halt, done: &str) -> Result<String, DemoError> {
        let began = Instant::now();
        self.server.control(move |server| server.restart(how)).await?;
        Ok(format!("{done} within {:.1} s", began.elapsed().as_secs_f64()))
    }

    pub(super) async fn session(&self, purpose: Purpose) -> Result<Session, DemoError> {
        Ok(Session::connect(self.conninfo(), purpose).await?)
    }

    pub(super) async fn producer(&self) -> Result<Producer, DemoError> {
        Producer::connect(self.conninfo(), &self.worker_config.profiles).await
    }
}
