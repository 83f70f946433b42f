//! Conditions on row security. `c` is a row of `pg_class`, and `p` one of `pg_policy`. Manual: "CREATE POLICY".

/// Whether the policy is one of the table's, and is for this role.
pub(crate) const APPLIES: &str = "p.polrelid = c.oid and exists (select from unnest(p.polroles) r(oid) \
     where case when r.oid = 0 then true else pg_has_role(r.oid, 'usage') end)";

/// Whether the policy's conditions are the constant `true`. They're read in their stored form, because `pg_get_expr` locks
/// the table.
pub(crate) const IS_OPEN: &str = "(select bool_and(e ~ '^[{]CONST :consttype 16 [^{]*:constisnull false [^{]*[[][ 0]* 1 ') \
     from unnest(array[p.polqual::text, p.polwithcheck::text]) e)";

/// Whether row security may hide rows of the table from this role.
pub(crate) fn hides_rows() -> String {
    format!(
        "row_security_active(c.oid) and (select bool_or(p.polpermissive and {IS_OPEN}) and bool_and(p.polpermissive) \
         from pg_policy p where {APPLIES} and p.polcmd in ('r', '*')) is not true"
    )
}

/// Whether row security may keep this role from updating or locking rows that it can read.
pub(crate) fn limits_updates() -> String {
    format!(
        "row_security_active(c.oid) and (select bool_or(p.polpermissive and {IS_OPEN}) and bool_and(p.polpermissive or {IS_OPEN}) \
         from pg_policy p where {APPLIES} and p.polcmd in ('w', '*')) is not true"
    )
}
