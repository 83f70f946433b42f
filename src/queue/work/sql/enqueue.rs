//! The statement that adds jobs.

use crate::queue::sql::{Builder, USUAL_PATH};
use crate::text::quote_ident;

/// A random idempotency key, with the same length as the column default in pgwake's own tables.
const RANDOM_KEY: &str = "left(translate(encode(uuid_send(gen_random_uuid()), 'base64'), '+/', '-_'), 15)";

impl Builder<'_> {
    /// $1 types, $2 payloads, $3 keys, $4 due times or null, $5 idempotency keys or null. With a channel, it also sends one
    /// wake-up.
    pub(super) fn enqueue(&self, channel: Option<&str>) -> String {
        let p = self.p;
        let c = &p.columns;
        let mut columns = vec![quote_ident(&c.status)];
        let mut values = vec![self.state(&p.states.ready)];
        let types = &self.types;
        for (column, value, of) in
            [(&c.job_type, "n.job_type", &types.job_type), (&c.key, "n.key", &types.key)]
        {
            if let Some(column) = column {
                columns.push(quote_ident(column));
                values.push(format!("{value}::{of}"));
            }
        }
        if let Some(column) = &c.idempotency_key {
            columns.push(quote_ident(column));
            let of = &types.idempotency_key;
            let random = if of == "uuid" { "gen_random_uuid()::text" } else { RANDOM_KEY };
            values.push(format!("coalesce(n.idempotency_key, {random})::{of}"));
        }
        if let Some(payload) = &c.payload {
            columns.push(quote_ident(payload));
            values.push("n.payload::jsonb".to_owned());
        }
        columns.push(quote_ident(&c.run_at));
        values.push(
            if c.run_at_unset.is_some() { "n.run_at" } else { "coalesce(n.run_at, now())" }.to_owned(),
        );
        if let Some(created) = c.created_at.as_ref().filter(|created| **created != c.run_at) {
            columns.push(quote_ident(created));
            values.push("now()".to_owned());
        }
        let woke = match channel {
            Some(channel) => format!(
                ", woke as (\n  select pg_notify({channel}, case when now() <> any ($4::timestamptz[]) then 'ready'\n    \
                 else concat('ready ', extract(epoch from now())) end) from (select 1 from added limit 1) a\n)\n\
                 select id from added where case when {USUAL_PATH} then (select count(*) from woke) >= 0 end",
            ),
            None => format!("\nselect id from added where {USUAL_PATH}"),
        };
        format!(
            "with added as (\n  insert into {rel} ({columns})\n  select {values}\n  \
             from unnest($1::text[], $2::text[], $3::text[], $4::timestamptz[], $5::text[]) with ordinality as n(job_type, payload, key, run_at, idempotency_key, place)\n  \
             order by n.place\n  returning {id}::text as id\n){woke}",
            rel = p.relation(),
            columns = columns.join(", "),
            values = values.join(", "),
            id = quote_ident(&c.id),
        )
    }
}
