//! Differences between samples. From one second to the next, most figures of a queue stay the same.
//!
//! The difference of two JSON objects is an object with the changed members. For arrays of the same length it's
//! `{"#3": …}` with the changed elements, and `{"=": …}` replaces a value as a whole. Nearly every figure repeats the
//! time of the sample, which is written as `@`.

use serde_json::{Map, Value};

use crate::text::change_strings;

/// Key of a value that replaces the old one as a whole.
const WHOLE: &str = "=";

/// Returns the difference, or `None` if the values are the same.
pub(super) fn diff(old: &Value, new: &Value) -> Option<Value> {
    if old == new {
        return None;
    }
    Some(match (old, new) {
        (Value::Object(a), Value::Object(b))
            if a.len() == b.len() && b.keys().all(|k| a.contains_key(k)) =>
        {
            let changed = b.iter().filter_map(|(k, v)| Some((k.clone(), diff(&a[k], v)?)));
            Value::Object(changed.collect())
        }
        (Value::Array(a), Value::Array(b)) if a.len() == b.len() => {
            let pairs = a.iter().zip(b).enumerate();
            let changed = pairs.filter_map(|(i, (a, b))| Some((format!("#{i}"), diff(a, b)?)));
            Value::Object(changed.collect())
        }
        (_, Value::Object(_) | Value::Array(_)) => {
            Value::Object(Map::from_iter([(WHOLE.to_owned(), new.clone())]))
        }
        _ => new.clone(),
    })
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
    for (key, change) in change {
        let member = match old {
            Value::Object(members) => members.get_mut(&key)?,
            Value::Array(elements) => elements.get_mut(key.strip_prefix('#')?.parse::<usize>().ok()?)?,
            _ => return None,
        };
        patch(member, change)?;
    }
    Some(())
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
    use serde_json::json;

    #[test]
    fn a_difference_leads_from_any_value_to_any_other() {
        let values = [
            json!({"a": 1, "b": [1, 2], "c": {"d": null}}),
            json!({"a": 2, "b": [1, 3], "c": {"d": null}}),
            json!({"a": null, "b": [1], "c": {"e": {"=": "#"}}}),
            json!({"a": {"b": 1}, "b": [], "c": "text"}),
            json!({"a": [{"#0": 1}], "b": {"x": [1]}, "c": {"d": 1.5}}),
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
        assert_eq!(patch(&mut json!({"a": 1}), json!({"b": 1})), None);
        assert_eq!(patch(&mut json!([1]), json!({"#1": 1})), None);
        assert_eq!(patch(&mut json!(1), json!({"a": 1})), None);
    }
}
