//! What the readers and the writers of the schema `pgwake` must agree on.

use crate::text::clean;

/// Queues created by `pgwake migrate --queue NAME`, and whether each is an outbox. They're recognized by the claim
/// function named after the table, so a renamed table isn't found. `offset 0` makes each function a lookup by its name.
pub(super) const OWN: &str = "\
select c.relname::text as name, p.proname like 'claim_messages_%' as is_outbox
from pg_class c cross join lateral (
  select proname from pg_proc where pronamespace = c.relnamespace
    and proname = any (array['claim_' || c.relname, 'claim_messages_' || c.relname]::name[]) offset 0
) p
where c.relnamespace = (select oid from pg_namespace where nspname = 'pgwake')
  and c.relkind = 'r' and c.relname ~ '^[a-z][a-z0-9_]*$'
order by c.relname";

/// Columns with the percentiles of recovery, wake-up and claim.
pub(super) const TIMES: [&str; 9] = [
    "recovery_p50_ms",
    "recovery_p95_ms",
    "recovery_p99_ms",
    "wake_p50_ms",
    "wake_p95_ms",
    "wake_p99_ms",
    "claim_p50_ms",
    "claim_p95_ms",
    "claim_p99_ms",
];

/// Key of the advisory lock that watching dashboards hold. Arbitrary; `pg_locks` splits it into `classid` and `objid`.
pub(crate) const WATCH: i64 = 0x7067_7761_7463;

const MAX_REASON_CHARS: usize = 200;

pub(super) fn shorten(reason: &str) -> String {
    clean(&reason.chars().take(MAX_REASON_CHARS).collect::<String>())
}
