//! `pgwake job leases`: lists the leases.

use std::time::Instant;

use clap::Args;

use crate::cli::{Connect, Failure, Options, Outcome, connect_lister, print, print_warnings};
use crate::export;
use crate::model::{Quality, RowLocks, Sample};
use crate::queue::SECOND_LOOK;
use crate::text::count;

#[derive(Debug, Args)]
pub struct LeasesArgs {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// Print JSON.
    #[arg(long)]
    pub json: bool,
}

pub(in crate::cli) async fn run(connect: &Connect, args: LeasesArgs) -> Outcome {
    let mut setup = Options::load(connect, args.conninfo)?.watch_setup()?;
    setup.sampling.be_patient();
    setup.is_for_list = true;
    let limit = setup.sampling.leases.unsigned_abs();
    let mut sampler = Box::pin(connect_lister(connect, setup)).await?;
    sampler.read_only_leases();
    let mut samples = sampler.sample().await?;
    let has_expired = |sample: &&Sample| sample.counts.expired.current().is_some_and(|leases| *leases > 0);
    let late: Vec<String> = samples.iter().filter(has_expired).map(|sample| sample.queue.clone()).collect();
    if !sampler.in_other_zones(&late, Instant::now() + SECOND_LOOK).await?.is_empty() {
        sampler.reopen().await?;
        samples = sampler.sample().await?;
    }
    let cut: Vec<String> = samples.iter().filter_map(|sample| describe_cut(sample, limit)).collect();
    print_warnings(&cut);
    let unknown: Vec<String> = samples
        .iter()
        .filter_map(|s| {
            s.shown_leases().trouble().map(|t| format!("can't read the leases of {}: {t}", s.queue))
        })
        .collect();
    if args.json {
        for sample in samples.iter().filter(|sample| sample.row_locks.is_some()) {
            print_warnings(&[format!("{}: {}", sample.queue, RowLocks::LOWER_BOUND)]);
        }
        let all: Vec<_> = samples
            .iter()
            .flat_map(|s| {
                s.shown_leases().value().into_iter().flatten().map(|l| export::lease(&s.queue, l, s))
            })
            .collect();
        print(&format!("{:#}\n", serde_json::Value::Array(all)))?;
    } else {
        print(&export::leases(&samples))?;
    }
    // Fail if any leases couldn't be read, or scripts would mistake an empty list for "no leases".
    if unknown.is_empty() { Ok(()) } else { Err(Failure::failed(unknown.join("; "))) }
}

fn describe_cut(sample: &Sample, limit: u64) -> Option<String> {
    let listed = sample.leases.current()?.len() as u64;
    let running = &sample.counts.running;
    if sample.leases.is_bound() && listed < limit {
        return Some(format!(
            "{}: more jobs may be running; pgwake doctor names the index that finds all",
            sample.queue
        ));
    }
    let has_more = running.quality() != Quality::Exact || running.current() != Some(&listed);
    (listed >= limit && has_more).then(|| {
        let (queue, limit) = (&sample.queue, count(limit));
        format!("{queue}: the list is cut at {limit} leases; raise leases in [sampling] of the configuration file")
    })
}
