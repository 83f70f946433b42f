//! `pgwake job leases`: lists the leases.

use clap::Args;

use super::{Connect, Failure, Outcome, connect_sampler, print, sampler_setup};
use crate::export;

#[derive(Debug, Args)]
pub struct LeasesArgs {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// Print JSON.
    #[arg(long)]
    pub json: bool,
}

pub(super) async fn run(connect: &Connect, args: LeasesArgs) -> Outcome {
    let mut sampler = connect_sampler(sampler_setup(connect, args.conninfo)?).await?;
    let samples = sampler.sample().await?;
    let unknown: Vec<String> = samples
        .iter()
        .filter_map(|s| s.leases.trouble().map(|t| format!("can't read the leases of {}: {t}", s.queue)))
        .collect();
    if args.json {
        let all: Vec<_> = samples
            .iter()
            .flat_map(|s| s.leases.value().into_iter().flatten().map(|l| export::lease(&s.queue, l, s)))
            .collect();
        print(&format!("{:#}\n", serde_json::Value::Array(all)))?;
    } else {
        print(&export::leases(&samples))?;
    }
    // Fail if any leases couldn't be read, or scripts would mistake an empty list for "no leases".
    if unknown.is_empty() { Ok(()) } else { Err(Failure::failed(unknown.join("; "))) }
}
