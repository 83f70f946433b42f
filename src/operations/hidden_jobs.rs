//! Row security leaves jobs out without an error. An action that may have missed some is no success.

use crate::model::{Preview, Which};
use crate::text::sentence;

const HIDDEN: &str =
    "row security may hide further jobs from this role, and pgwake doctor says which policy it needs";

/// Ends the reason why a job that was named isn't there.
pub(crate) const OR_HIDDEN: &str = ", or row security hides it from this role";

/// For a role that may not see all jobs. An action that has found each job that it names has missed none.
pub(super) fn add_to(preview: &mut Preview, which: &Which) {
    let Which::All(only) = which else { return };
    if only.ids.as_ref().is_some_and(|ids| ids.len() <= preview.jobs.len()) {
        return;
    }
    preview.hidden_jobs = Some(HIDDEN.to_owned());
    match &mut preview.refusal {
        Some(refusal) => *refusal += &format!("; {HIDDEN}"),
        None => preview.warnings.push(sentence(HIDDEN)),
    }
}
