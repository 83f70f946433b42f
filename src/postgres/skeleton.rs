//! Puts pieces of SQL into a skeleton.

use std::fmt::{Display, Write};

/// `fill!("claim.sql", table = relation, order)` is the SQL of that file, without its comments. A name alone stands for its own value.
/// It only compiles if the file has exactly these pieces. Nothing is replaced inside a piece, which may be a profile's.
/// A list of names in brackets may come first. The file may have those, too, and each becomes a [`parameter_mark`].
macro_rules! fill {
    (@piece $name:ident) => { $name };
    (@piece $name:ident $piece:expr) => { $piece };
    ($([$parameters:expr])? $file:literal $(, $name:ident $(= $piece:expr)?)* $(,)?) => {{
        const SKELETON: &str = include_str!($file);
        const PARAMETERS: &[&str] = [$($parameters,)? &[] as &[&str]][0];
        const _: () = assert!(
            $crate::postgres::skeleton::fits(SKELETON, PARAMETERS, &[$(stringify!($name)),*]),
            concat!($file, " has an unknown placeholder, or lacks a piece")
        );
        $crate::postgres::skeleton::fill_in(
            SKELETON,
            PARAMETERS,
            &[$((stringify!($name), &$crate::postgres::fill!(@piece $name $($piece)?))),*],
        )
    }};
}
pub(crate) use fill;

/// Stands for a parameter until its statement is finished. The server takes no NUL, so no other SQL has that.
pub(crate) fn parameter_mark(position: usize) -> String {
    format!("\0{position:03}")
}

pub(crate) fn fill_in(skeleton: &str, parameters: &[&str], pieces: &[(&str, &dyn Display)]) -> String {
    let mut sql = String::new();
    for line in skeleton.lines() {
        if line.trim_ascii_start().starts_with("--") {
            continue;
        }
        if !sql.is_empty() {
            sql.push('\n');
        }
        let mut rest = line;
        while let Some(at) = rest.find('{') {
            sql += &rest[..at];
            rest = &rest[at..];
            let Some(name) = placeholder(rest.as_bytes()) else {
                sql.push('{');
                rest = &rest[1..];
                continue;
            };
            if let Some((_, piece)) = pieces.iter().find(|(known, _)| known.as_bytes() == name) {
                let _ = write!(sql, "{piece}");
            } else if let Some(at) = position(name, parameters) {
                sql += &parameter_mark(at);
            }
            rest = &rest[name.len() + "{}".len()..];
        }
        sql += rest;
    }
    sql
}

/// Whether each placeholder is a piece or a parameter, and each piece has a placeholder.
pub(crate) const fn fits(skeleton: &str, parameters: &[&str], pieces: &[&str]) -> bool {
    let mut used = 0_u64;
    let mut rest = skeleton.as_bytes();
    while let [first, after @ ..] = rest {
        if *first == b'{'
            && let Some(name) = placeholder(rest)
        {
            match position(name, pieces) {
                Some(at) => used |= 1 << at,
                None if position(name, parameters).is_some() => {}
                None => return false,
            }
        }
        rest = after;
    }
    used.count_ones() as usize == pieces.len()
}

/// The name in the `{name}` at the start. Other braces are SQL's own, as in `'{a,b}'`.
const fn placeholder(sql: &[u8]) -> Option<&[u8]> {
    let [b'{', inside @ ..] = sql else { return None };
    let mut length = 0;
    while length < inside.len() && (inside[length].is_ascii_alphabetic() || inside[length] == b'_') {
        length += 1;
    }
    match inside.split_at(length) {
        (name @ [_, ..], [b'}', ..]) => Some(name),
        _ => None,
    }
}

/// The standard library can't search at compile time.
const fn position(name: &[u8], names: &[&str]) -> Option<usize> {
    let mut at = 0;
    while at < names.len() {
        let known = names[at].as_bytes();
        let mut same = 0;
        while known.len() == name.len() && same < name.len() && known[same] == name[same] {
            same += 1;
        }
        if same == name.len() {
            return Some(at);
        }
        at += 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const SKELETON: &str =
        "-- Why.\nselect '{}', '{a,b}', {columns}\n  -- Why not.\nfrom {table} limit {LIMIT}\n";

    #[test]
    fn a_piece_stays_as_it_is_and_comments_go() {
        let sql = fill_in(
            SKELETON,
            &["MARK", "LIMIT"],
            &[("columns", &"'{table}\n-- {LIMIT}'"), ("table", &"jobs")],
        );
        assert_eq!(sql, "select '{}', '{a,b}', '{table}\n-- {LIMIT}'\nfrom jobs limit \u{0}001");
    }

    #[test]
    fn a_skeleton_fits_only_its_own_pieces() {
        assert!(fits(SKELETON, &["LIMIT"], &["table", "columns"]));
        assert!(!fits(SKELETON, &["LIMIT"], &["table"]));
        assert!(!fits(SKELETON, &["LIMIT"], &["table", "columns", "order"]));
        assert!(!fits("limit {LIMITS}", &["LIMIT"], &[]));
    }
}
