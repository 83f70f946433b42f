//! The statement that adds jobs.

use crate::model::JobState;
use crate::queue::profile::Role;
use crate::queue::sql::{Builder, usual_path};
use crate::queue::statement::{Statement, fill};
use crate::text::quote_ident;

/// A random idempotency key, with the same length as the column default in pgwake's own tables.
const RANDOM_KEY: &str = "left(translate(encode(uuid_send(gen_random_uuid()), 'base64'), '+/', '-_'), 15)";

impl Builder<'_> {
    /// With a channel, it also sends one wake-up.
    pub(super) fn enqueue(&self, channel: Option<&str>) -> Statement {
        let p = self.p;
        let mut columns = vec![quote_ident(p.required(Role::Status))];
        let mut values = vec![self.state(p.word(JobState::Ready))];
        let types = &self.types;
        for (column, value, of) in [
            (p.column(Role::JobType), "n.job_type", &types.job_type),
            (p.column(Role::Key), "n.key", &types.key),
        ] {
            if let Some(column) = column {
                columns.push(quote_ident(column));
                values.push(format!("{value}::{of}"));
            }
        }
        if let Some(column) = p.column(Role::IdempotencyKey) {
            columns.push(quote_ident(column));
            let of = &types.idempotency_key;
            let random = if of == "uuid" { "gen_random_uuid()::text" } else { RANDOM_KEY };
            values.push(format!("coalesce(n.idempotency_key, {random})::{of}"));
        }
        if let Some(payload) = p.column(Role::Payload) {
            columns.push(quote_ident(payload));
            values.push("n.payload::jsonb".to_owned());
        }
        columns.push(quote_ident(p.required(Role::RunAt)));
        values.push(
            if p.column(Role::RunAtUnset).is_some() { "n.run_at" } else { "coalesce(n.run_at, now())" }
                .to_owned(),
        );
        if let Some(created) =
            p.column(Role::CreatedAt).filter(|created| *created != p.required(Role::RunAt))
        {
            columns.push(quote_ident(created));
            values.push("now()".to_owned());
        }
        let insert = fill!(
            "enqueue/insert.sql",
            table = p.relation(),
            columns = columns.join(", "),
            values = values.join(", "),
            id = quote_ident(p.required(Role::Id))
        );
        let usual_path = usual_path(None);
        Statement::new(&match channel {
            Some(channel) => {
                fill!("enqueue/with_wake_up.sql", insert, channel, usual_path)
            }
            None => fill!("enqueue/quiet.sql", insert, usual_path),
        })
    }
}
