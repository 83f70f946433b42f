//! What a profile lacks. Its fields are texts, so a typed null stands in for a column that isn't there.

pub(in crate::queue) fn no_time() -> String {
    "null::timestamptz".to_owned()
}

pub(super) fn no_text() -> String {
    "null::text".to_owned()
}

/// Whether an expression is only a null, with or without a type.
pub(super) fn is_absent(sql: &str) -> bool {
    match sql.strip_prefix("null::") {
        Some(type_name) => type_name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == ' '),
        None => sql == "null",
    }
}

pub(super) fn given(sql: &String) -> Option<&String> {
    if is_absent(sql) { None } else { Some(sql) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_bare_null_is_absent() {
        for sql in ["null", "null::text", "null::timestamp with time zone"] {
            assert!(is_absent(sql), "{sql}");
        }
        for sql in ["t.nullable", "nullif(t.holder, '')", "null::text || t.holder"] {
            assert!(!is_absent(sql), "{sql}");
        }
    }
}
