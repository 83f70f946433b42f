//! Finds pgwake's SECURITY DEFINER functions that everybody may call, as after a restore with `--no-acl`.

use crate::postgres::{Error, Fields, Session};

/// Selects three lists of the functions that migrations revoke from everybody, and that everybody may call all the
/// same: those for workers, SECURITY DEFINER trigger functions, and helpers. Then, whether pauses are hidden from
/// some roles. A function is named with its arguments only if its name isn't unique.
const OPEN: &str = "\
with named as (
  select p.oid, p.proname, p.prosecdef, count(*) over (partition by p.proname) as namesakes
  from pg_proc p join pg_namespace n on n.oid = p.pronamespace and n.nspname = 'pgwake'
), open as (
  select case namesakes when 1 then format('pgwake.%I', proname) else oid::regprocedure::text end as name,
         case when prosecdef and proname ~ '^(claim|renew|finish|fail|defer)(_[a-z0-9_]+)?$' then 'worker'
              when prosecdef and proname in ('wake_jobs_debounced', 'wake_outbox_debounced') then 'trigger'
              when proname in ('complete_job', 'complete_message', 'count_work', 'create_queue',
                               'renew_queues', 'unpaused', 'lease_mark', 'move_lease_mark',
                               'keep_earlier_claims') then 'helper' end as kind
  from named where has_function_privilege('public', oid, 'execute')
)
select array(select name from open where kind = 'worker' order by name),
       array(select name from open where kind = 'trigger' order by name),
       array(select name from open where kind = 'helper' order by name),
       exists (select from pg_class c join pg_namespace n on n.oid = c.relnamespace and n.nspname = 'pgwake'
               where c.relname = 'pauses' and not has_table_privilege('public', c.oid, 'select'))";

/// Functions that everybody may call although no migration left them so. Names are quoted.
pub(crate) struct OpenFunctions {
    /// SECURITY DEFINER functions that claim and finish jobs.
    pub for_workers: Vec<String>,
    /// SECURITY DEFINER functions of triggers.
    pub for_triggers: Vec<String>,
    /// Functions that run with the caller's rights, and that only pgwake's other functions need.
    pub helpers: Vec<String>,
    /// Whether some roles can't read `pgwake.pauses`, so that their workers would ignore pauses.
    pub are_pauses_hidden: bool,
}

impl OpenFunctions {
    pub(crate) async fn read(session: &Session) -> Result<Self, Error> {
        let row = session.query_one(OPEN, &[]).await?;
        Ok(Self {
            for_workers: row.field(0)?,
            for_triggers: row.field(1)?,
            helpers: row.field(2)?,
            are_pauses_hidden: row.field(3)?,
        })
    }

    /// SQL to append to a statement that revokes the functions for workers, such as a call of `create_queue`. It
    /// gives everybody's right back in the same transaction, because workers may depend on it.
    pub(super) fn keep_open(&self) -> String {
        if self.for_workers.is_empty() {
            return String::new();
        }
        format!("\n; grant execute on function {} to public", self.for_workers.join(", "))
    }
}
