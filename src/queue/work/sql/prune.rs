//! Statements that delete old finished jobs, a page at a time. They follow the primary key and need no other index.

use crate::queue::sql::Builder;

impl Builder<'_> {
    /// $1 rows per page, $2 seconds to keep finished jobs. With `after`, the page starts after id $3.
    ///
    /// Reading a page locks nothing, so claims don't skip its rows. Only rows to delete are locked. Rows that another session
    /// has locked are left for the next time, and so are rows that changed since the page was read: they have a new ctid.
    pub(super) fn prune(&self, after: bool) -> String {
        let p = self.p;
        let c = &p.columns;
        let (Some(done_at), Some(created_at)) =
            (c.done_at.as_ref().or(c.finished_at.as_ref()), c.created_at.as_ref())
        else {
            return String::new();
        };
        let from = if after {
            format!("\n    where {} > $3::text::{}", p.id(), self.types.id)
        } else {
            String::new()
        };
        let limit = "now() - make_interval(secs => $2)";
        format!(
            "with page as materialized (\n  \
               select r.*, row_number() over (order by r.id) as n from (\n    \
                 select {place}, {id} as id, ({done} and {done_at} < {limit}) is true as old,\n           \
                        ({created_at} < {limit}) is not false as early\n    \
                 from {rel} t{from}\n    order by {id}\n    limit $1\n  ) r\n\
             ), pick as materialized (\n  \
               select p.n, {picked}, p.id\n  from page p join {rel} t on {at}\n  \
               where p.old\n  for update of t skip locked\n\
             ), gone as (\n  \
               delete from {rel} t using pick k\n  where {gone}\n  returning k.n as n\n\
             ), cleared as (\n  \
               select count(*) as n from (select n, row_number() over (order by n) as place from gone) g\n  \
               where g.n = g.place\n\
             )\n\
             select count(*)::text, (select count(*) from gone)::text, coalesce(bool_or(early), false),\n       \
                    (select id::text from page where n = (select count(*) from page)),\n       \
                    (select id::text from page where n = (select n from cleared))\n\
             from page where {usual_path}",
            usual_path = self.usual_path_for_triggers(),
            place = self.place(),
            picked = if self.types.is_partitioned { "p.at, p.part" } else { "p.at" },
            at = self.is_at("p"),
            gone = self.is_at("k"),
            id = p.id(),
            rel = p.relation(),
            done = p.is_done(),
            done_at = p.t(done_at),
            created_at = p.t(created_at),
        )
    }
}
