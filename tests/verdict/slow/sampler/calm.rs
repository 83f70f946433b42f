//! A healthy queue is scanned less often, and a problem gets fresh counts.

use std::sync::Arc;

use pgwake::model::{Message, MessageSink, Sample};
use pgwake::queue::profile::Profile;
use pgwake::sampler::{Sampler, Setup};
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use crate::support::DEADLINE;
use crate::support::own_table::Own;
use crate::support::queue::patient;

/// Only the ready jobs have an index, so the others take a scan.
const JOBS: &str = "
create table jobs (id bigserial primary key, job_type text not null default 'mail', status text not null default 'ready',
  run_at timestamptz not null default now(), locked_by text, locked_until timestamptz, attempts int not null default 0,
  finished_at timestamptz);
create index on jobs (run_at, id) where status = 'ready';
insert into jobs (status, attempts, run_at, finished_at)
  select 'done', 1, t, t from generate_series(now() - interval '40000 s', now(), '1 s') t;
insert into jobs (status, attempts, locked_by, locked_until) values ('running', 1, 'w1', now() + interval '1 hour');
analyze jobs";

struct Samples(mpsc::UnboundedSender<Sample>);

impl MessageSink for Samples {
    fn emit(&self, event: Message) {
        if let Message::Sample(sample) = event {
            let _ = self.0.send(*sample);
        }
    }
}

async fn first(
    samples: &mut mpsc::UnboundedReceiver<Sample>,
    what: &str,
    is_it: fn(&Sample) -> bool,
) -> Sample {
    let find = async {
        loop {
            let sample = samples.recv().await.unwrap();
            assert_eq!(sample.counts.ready.at(), Some(sample.taken_at), "ready jobs never rest");
            if is_it(&sample) {
                return sample;
            }
        }
    };
    timeout(DEADLINE * 2, find).await.expect(what)
}

/// Watches the table until its counts rest. Then `look` gets that sample, and the later ones.
async fn once_calm(look: impl AsyncFnOnce(&Own, Sample, &mut mpsc::UnboundedReceiver<Sample>)) {
    let own = Own::new(JOBS).await;
    let profile = Profile::parse(&own.ok(&["profile", "suggest", "jobs"]), "jobs.toml").unwrap();
    let mut setup = Setup { profiles: vec![profile], ..patient(own.db.conninfo()) };
    setup.sampling.interval = std::time::Duration::from_millis(100);
    let (interval, (sender, mut samples)) =
        (watch::Sender::new(setup.sampling.interval), mpsc::unbounded_channel());
    let stop = watch::Sender::new(false);
    let sampler = Box::pin(Sampler::connect(setup)).await.unwrap();
    let run = sampler.run(Arc::new(Samples(sender)), interval.subscribe(), stop.subscribe());
    let look = async {
        let calm = first(&mut samples, "a rest", |it| it.counts.running.at() < Some(it.taken_at)).await;
        look(&own, calm, &mut samples).await;
        stop.send_replace(true);
    };
    tokio::join!(Box::pin(run), look);
}

#[tokio::test(flavor = "multi_thread")]
async fn running_jobs_rest_while_all_is_well_but_no_problem_shows_with_old_counts() {
    once_calm(async |own, calm, samples| {
        assert_eq!(calm.counts.running.current(), Some(&1));
        assert_eq!(calm.leases.at(), calm.counts.running.at());
        assert_eq!(calm.holders.current().unwrap()[0].name, "w1");

        own.execute(
            "update jobs set status = 'failed', finished_at = now() where status = 'running';
             insert into jobs (run_at) values (now() - interval '10 min')",
        )
        .await;
        let late = first(samples, "the late job", |it| it.counts.ready.current() == Some(&1)).await;
        assert_eq!((late.counts.running.current(), late.counts.failed.current()), (Some(&0), Some(&1)));
        assert_eq!(late.leases.current().map(Vec::len), Some(0));
    })
    .await;
}

/// A calm queue's new ends are first looked for in 200 rows.
#[tokio::test(flavor = "multi_thread")]
async fn a_burst_of_ends_on_a_calm_queue_is_counted_whole() {
    fn reports_done(sample: &Sample) -> u64 {
        let types = sample.activity.attempts.value().map_or(&[][..], |attempts| &attempts.types);
        let reports = types.iter().find(|of| of.job_type == "report");
        reports.map_or(0, |of| of.outcomes.last_minute.succeeded)
    }
    once_calm(async |own, _, samples| {
        own.execute(
            "insert into jobs (job_type, status, attempts, finished_at)
             select 'report', 'done', 1, now() from generate_series(1, 600)",
        )
        .await;
        assert_eq!(reports_done(&first(samples, "the burst", |it| reports_done(it) > 0).await), 600);
    })
    .await;
}
