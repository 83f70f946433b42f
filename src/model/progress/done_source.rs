//! Where the rate of done jobs comes from.

use serde::{Deserialize, Serialize};

use crate::model::text_enum;

text_enum! {
    describe:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    pub enum DoneSource {
        Reports = "Done is what pgwake's workers report.",
        EndTimes = "Done counts the successes whose times the table records.",
        Ids = "Done is the new ids, less the growth of the unfinished jobs, so a purge counts, too.",
        Pages = "Done comes from the table's pages and statistics, because it's too large to count.",
        NewestRows = "Done counts the successes in the newest rows, which miss old jobs that ended just now.",
    }
}
