//! Conditions on row security. `c` is a row of `pg_class`, and `p` one of `pg_policy`. Manual: "CREATE POLICY".

/// Whether the policy is one of the table's, and is for this role.
pub(crate) const APPLIES: &str = "p.polrelid = c.oid and exists (select from unnest(p.polroles) r(oid) \
     where case when r.oid = 0 then true else pg_has_role(r.oid, 'usage') end)";

/// The pattern of the constant `true`. Conditions are read in their stored form, because `pg_get_expr` locks the table.
const TRUE: &str = "'^[{]CONST :consttype 16 [^{]*:constisnull false [^{]*[[][ 0]* 1 '";

/// Whether the policy's conditions are the constant `true`.
pub(crate) fn is_open() -> String {
    format!("(select bool_and(e ~ {TRUE}) from unnest(array[p.polqual::text, p.polwithcheck::text]) e)")
}

/// Whether row security may leave rows out for a command, which is a letter as in `polcmd`. Only a policy's USING
/// does that. Its WITH CHECK raises an error.
fn leaves_rows_out(command: char) -> String {
    let takes_all = format!("p.polqual::text ~ {TRUE}");
    format!(
        "row_security_active(c.oid) and (select bool_or(p.polpermissive and {takes_all}) \
         and bool_and(p.polpermissive or ({takes_all}) is not false) \
         from pg_policy p where {APPLIES} and p.polcmd in ('{command}', '*')) is not true"
    )
}

/// Whether row security may hide rows of the table from this role.
pub(crate) fn hides_rows() -> String {
    leaves_rows_out('r')
}

/// Whether row security may keep this role from updating or locking rows that it can read.
pub(crate) fn limits_updates() -> String {
    leaves_rows_out('w')
}
