//! The payloads of the jobs on the screen. They're read only while a person has asked for their column.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Payloads {
    pub queue: String,
    /// The beginning of each as one clean line, by the job's id. It's empty for a job that's gone or has none. Payloads may be
    /// secret, so recordings leave them out.
    #[serde(skip)]
    pub by_id: HashMap<String, String>,
    /// Why they couldn't be read.
    #[serde(skip)]
    pub trouble: Option<String>,
}
