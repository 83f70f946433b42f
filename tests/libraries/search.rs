//! Compares the jobs that `pgwake job --find` lists with those of a library's own search.

use std::collections::{BTreeMap, BTreeSet};

use crate::driver::Driver;
use crate::program;

/// Their drivers have the command `list`.
pub const LIBRARIES: [&str; 1] = ["river"];

pub fn judge(driver: &Driver, conninfo: &str) -> Result<String, String> {
    let mut jobs = 0;
    for kind in ["mail", "invoice"] {
        let own: BTreeMap<String, BTreeSet<String>> = driver.ask("list", &[kind.into()])?;
        for (state, ids) in own {
            let search = format!("{state} type={kind}");
            let ran = program::run(&["job", "--find", &search, "--ids", "-d", conninfo], &[], "");
            let found = BTreeSet::from_iter(ran.out.lines().map(str::to_owned));
            if found != ids {
                return Err(format!("{search}: the library finds {ids:?}, and pgwake: {ran:?}"));
            }
            jobs += ids.len();
        }
    }
    if jobs == 0 { Err("the library finds no job".to_owned()) } else { Ok(format!("{jobs} jobs")) }
}
