//! Adds the new due times to the preview of a postponement, and words them.

use std::collections::HashSet;

use chrono::Utc;

use super::caveats::sentence;
use super::examples::clock;
use super::one_job::Scene;
use crate::model::{Delay, Preview};
use crate::postgres::Error;
use crate::text::{age, counted, time_text};

const IS_DUE_LATER: &str = "due later already";

pub(super) async fn plan(scene: Scene<'_>, preview: &mut Preview, delay: Delay) -> Result<(), Error> {
    let delay = delay.or_proposed(preview.jobs.len());
    preview.delay = Some(delay);
    scene.queue.plan_postponement(scene.session, &mut preview.jobs, delay, scene.now).await?;
    let later: HashSet<String> =
        preview.jobs.extract_if(.., |job| job.new_due.is_none()).map(|job| job.version).collect();
    for job in &mut preview.listed {
        if job.row.as_ref().is_ok_and(|row| later.contains(&row.version)) {
            job.row = Err(IS_DUE_LATER.to_owned());
        }
    }
    let times = || preview.jobs.iter().filter_map(|job| job.new_due);
    let (Some(first), Some(last)) = (times().min(), times().max()) else {
        preview.refusal = Some(format!("{}: nothing to postpone: {IS_DUE_LATER}", preview.target));
        return Ok(());
    };
    let (first, last) = (clock(first, scene.now), clock(last, scene.now));
    preview.effect += &if first == last {
        format!(" The new due time is {last}.")
    } else {
        let over =
            if delay.over.is_zero() { String::new() } else { format!("over {}, ", time_text(delay.over)) };
        format!(" They become due {over}in their order: the first at {first}, and the last at {last}.")
    };
    if let Some(needed) = delay.needed_for(preview.jobs.len()).filter(|_| preview.jobs.len() > 1) {
        let text = format!("about {} for them, beside their usual work", age(needed.as_secs_f64()));
        preview.facts.push(("workers need".to_owned(), text));
    }
    if !later.is_empty() && preview.listed.is_empty() {
        let text = format!("{} left alone: {IS_DUE_LATER}", counted(later.len() as u64, "job"));
        preview.warnings.push(sentence(&text));
        preview.left_out =
            Some(preview.left_out.take().map_or(text.clone(), |others| format!("{others}; {text}")));
    }
    Ok(())
}

/// For the result. `None` unless it's a postponement.
pub(super) fn last_due(preview: &Preview) -> Option<String> {
    let last = preview.jobs.iter().filter_map(|job| job.new_due).max()?;
    Some(format!("due by {}", clock(last, Utc::now())))
}

/// Such as ` --over 2h`.
pub(super) fn options(delay: Delay) -> String {
    let mut text = String::new();
    for (name, time) in [("--by", delay.by), ("--over", delay.over)] {
        if !time.is_zero() {
            text += &format!(" {name} {}", time_text(time));
        }
    }
    text
}
