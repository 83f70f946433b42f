//! The builds of pgwake that are measured. `PGWAKE_BENCH_PROGRAM` names others than this one, separated by colons.

use std::env;
use std::path::PathBuf;
use std::process::Command;

const VARIABLE: &str = "PGWAKE_BENCH_PROGRAM";

pub fn path() -> PathBuf {
    env::var_os(VARIABLE).unwrap_or(env!("CARGO_BIN_EXE_pgwake").into()).into()
}

/// If several builds are named, runs the benchmark for each and returns `true`.
pub fn measure_several() -> bool {
    let programs: Vec<PathBuf> = env::split_paths(&path()).collect();
    if programs.len() < 2 {
        return false;
    }
    for program in programs {
        println!("{}:", program.display());
        let mut benchmark = Command::new(env::current_exe().unwrap());
        assert!(benchmark.args(env::args().skip(1)).env(VARIABLE, program).status().unwrap().success());
    }
    true
}
