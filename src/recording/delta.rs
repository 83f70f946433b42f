//! Differences between samples. From one second to the next, most figures of a queue stay the same.
//!
//! | a difference | means |
//! |---|---|
//! | a number, a string, `true`, `false` or `null` | the new value |
//! | `{"=": …}` | the new value as a whole |
//! | `{"jobs": …, "line": []}` | in an object: the difference of a member, and a member that's gone |
//! | `{"#3": …}` | in an array: the difference of an element |
//! | `{"~": [[2, 18], 1], "#18": …}` | first, the array is made anew: 18 old elements from the third on, and one new place |
//!
//! Nearly every figure repeats the time of the sample, which is written as `@`.

use std::collections::HashMap;

use serde_json::{Map, Value, json};

use crate::text::change_strings;

/// Key of a value that replaces the old one as a whole.
const WHOLE: &str = "=";
/// Key of the new order of an array.
const ORDER: &str = "~";
/// The first of these members identifies an element of an array, wherever it has moved.
const IDENTITIES: [&str; 6] = ["id", "name", "cause", "job_type", "pid", "worker"];

/// Returns the difference, or `None` if the values are the same.
pub(super) fn diff(old: &Value, new: &Value) -> Option<Value> {
    let change = match (old, new) {
        (Value::Object(old), Value::Object(new_members)) => {
            let change = diff_members(old, new_members);
            // A job type may have that name.
            if change.contains_key(WHOLE) {
                return Some(whole(new));
            }
            change
        }
        (Value::Array(old), Value::Array(new)) => diff_elements(old, new),
        _ => return (old != new).then(|| whole(new)),
    };
    (!change.is_empty()).then_some(Value::Object(change))
}

fn whole(new: &Value) -> Value {
    match new {
        Value::Object(_) | Value::Array(_) => {
            Value::Object(Map::from_iter([(WHOLE.to_owned(), new.clone())]))
        }
        _ => new.clone(),
    }
}

fn diff_members(old: &Map<String, Value>, new: &Map<String, Value>) -> Map<String, Value> {
    let mut change = Map::new();
    let mut common = 0;
    for (key, value) in new {
        let of_member = match old.get(key) {
            Some(before) => {
                common += 1;
                diff(before, value)
            }
            None => Some(whole(value)),
        };
        change.extend(of_member.map(|it| (key.clone(), it)));
    }
    if common < old.len() {
        change.extend(old.keys().filter(|key| !new.contains_key(*key)).map(|key| (key.clone(), json!([]))));
    }
    change
}

fn diff_elements(old: &[Value], new: &[Value]) -> Map<String, Value> {
    let sources = find_sources(old, new);
    let mut change = Map::new();
    if !sources.iter().copied().eq((0..old.len()).map(Some)) {
        change.insert(ORDER.to_owned(), write_order(&sources));
    }
    for (place, (value, source)) in new.iter().zip(sources).enumerate() {
        let of_element = match source {
            Some(source) => diff(&old[source], value),
            None => Some(whole(value)),
        };
        change.extend(of_element.map(|it| (format!("#{place}"), it)));
    }
    change
}

/// For each new element, the place that it had. No place comes twice.
fn find_sources(old: &[Value], new: &[Value]) -> Vec<Option<usize>> {
    fn identity(element: &Value) -> Option<&Value> {
        IDENTITIES.iter().find_map(|key| element.get(key))
    }
    // Those with the same identity, or with none, are paired in their order.
    let mut places: HashMap<Option<&Value>, Vec<usize>> = HashMap::new();
    for (place, element) in old.iter().enumerate().rev() {
        places.entry(identity(element)).or_default().push(place);
    }
    new.iter().map(|element| places.get_mut(&identity(element))?.pop()).collect()
}

fn write_order(sources: &[Option<usize>]) -> Value {
    let runs = sources.chunk_by(|first, next| first.map(|place| place + 1) == *next);
    Value::from_iter(
        runs.map(|run| run[0].map_or_else(|| json!(run.len()), |start| json!([start, run.len()]))),
    )
}

/// For each element after this change, the place that it had among `length`. `None` if the change doesn't fit.
fn read_order(change: &Map<String, Value>, length: usize) -> Option<Vec<Option<usize>>> {
    let Some(order) = change.get(ORDER) else { return Some((0..length).map(Some).collect()) };
    let number = |value: &Value| usize::try_from(value.as_u64()?).ok();
    let mut sources = Vec::new();
    for run in order.as_array()? {
        let count = number(run.get(1).unwrap_or(run))?;
        if count > length + change.len() - sources.len() {
            return None;
        }
        match run.get(0) {
            Some(start) => {
                let start = number(start).filter(|start| start.saturating_add(count) <= length)?;
                sources.extend((start..start + count).map(Some));
            }
            None => sources.extend(std::iter::repeat_n(None, count)),
        }
    }
    Some(sources)
}

/// Applies a difference to `old`. Returns `None` if the difference doesn't match the structure of `old`.
pub(super) fn patch(old: &mut Value, change: Value) -> Option<()> {
    let Value::Object(mut change) = change else {
        *old = change;
        return Some(());
    };
    if let Some(whole) = change.remove(WHOLE) {
        *old = whole;
        return Some(());
    }
    match old {
        Value::Object(members) => {
            for (key, change) in change {
                if change.is_array() {
                    members.remove(&key)?;
                } else {
                    patch(members.entry(key).or_insert(Value::Null), change)?;
                }
            }
        }
        Value::Array(elements) => {
            if change.contains_key(ORDER) {
                let sources = read_order(&change, elements.len())?;
                let take =
                    |source: Option<usize>| source.map_or(Value::Null, |place| elements[place].take());
                *elements = sources.into_iter().map(take).collect();
                change.remove(ORDER);
            }
            for (key, change) in change {
                patch(elements.get_mut(place_of(&key)?)?, change)?;
            }
        }
        _ => return None,
    }
    Some(())
}

fn place_of(key: &str) -> Option<usize> {
    key.strip_prefix('#')?.parse().ok()
}

/// For each element of the array at `path` after this change: the place that it had among `length`, if it's the same as it was
/// there. `None` if the array is replaced.
pub(super) fn unchanged_elements(
    change: &Value,
    path: &[&str],
    length: usize,
) -> Option<Vec<Option<usize>>> {
    let change = change.as_object().filter(|change| !change.contains_key(WHOLE))?;
    if let [key, rest @ ..] = path {
        return match change.get(*key) {
            Some(inner) => unchanged_elements(inner, rest, length),
            None if change.contains_key(ORDER) => None,
            None => Some((0..length).map(Some).collect()),
        };
    }
    let mut sources = read_order(change, length)?;
    for place in change.keys().filter_map(|key| place_of(key)) {
        *sources.get_mut(place)? = None;
    }
    Some(sources)
}

/// Replaces every string that equals `time` with `@`.
pub(super) fn fold_time(value: &mut Value, time: &str) {
    change_strings(value, &|s| {
        if s == time { Some("@".to_owned()) } else { s.starts_with('@').then(|| format!("@{s}")) }
    });
}

pub(super) fn unfold_time(value: &mut Value, time: &str) {
    change_strings(value, &|s| match s.strip_prefix('@') {
        Some("") => Some(time.to_owned()),
        Some(rest) => Some(rest.to_owned()),
        None => None,
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_leads_from_any_value_to_any_other() {
        let values = [
            json!({"a": 1, "b": [1, 2], "c": {"d": null}}),
            json!({"a": 2, "b": [1, 3], "c": {"d": null}}),
            json!({"a": null, "b": [1], "c": {"e": {"=": "#"}}}),
            json!({"a": null, "b": [null, []], "c": {"e": {"=": 2, "~": []}}}),
            json!({"a": {"b": 1}, "b": [], "c": "text"}),
            json!({"a": [{"#0": 1}], "b": {"x": [1]}, "c": {"d": 1.5}}),
            json!({"b": [{"id": 1}, {"id": 2, "x": 0}, {"id": 2}, {"id": 3}, 4]}),
            json!({"b": [4, {"id": 3, "x": []}, {"id": 9}, {"id": 1}, {"id": 2}], "d": []}),
        ];
        for old in &values {
            for new in &values {
                let mut value = old.clone();
                if let Some(change) = diff(old, new) {
                    patch(&mut value, change).unwrap();
                }
                assert_eq!(value, *new);
            }
        }
    }

    #[test]
    fn a_list_that_moves_on_and_an_object_that_grows_are_not_written_again() {
        let leases = |ids: std::ops::Range<u32>| Value::from_iter(ids.map(|id| json!({ "id": id })));
        let change = diff(&json!({ "all": leases(0..2000) }), &json!({ "all": leases(2..2001), "new": 1 }));
        let expected =
            json!({ "all": { "~": [[2, 1998], 1], "#1998": { "=": { "id": 2000 } } }, "new": 1 });
        assert_eq!(change, Some(expected));
    }

    #[test]
    fn folding_the_time_can_be_undone() {
        let before = json!({"t": "12:00", "list": ["12:00", "@", "@@x", "y"]});
        let mut value = before.clone();
        fold_time(&mut value, "12:00");
        assert_eq!(value, json!({"t": "@", "list": ["@", "@@", "@@@x", "y"]}));
        unfold_time(&mut value, "12:00");
        assert_eq!(value, before);
    }

    #[test]
    fn a_difference_that_doesnt_fit_is_refused() {
        assert_eq!(patch(&mut json!({"a": 1}), json!({"b": {"c": 1}})), None);
        assert_eq!(patch(&mut json!({"a": 1}), json!({"b": []})), None);
        assert_eq!(patch(&mut json!([1]), json!({"#1": 1})), None);
        assert_eq!(patch(&mut json!([1]), json!({"~": [[1, 1]]})), None);
        assert_eq!(patch(&mut json!([1]), json!({"~": [u64::MAX]})), None);
        assert_eq!(patch(&mut json!(1), json!({"a": 1})), None);
    }
}
