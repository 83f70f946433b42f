//! Builds and runs the statements that depend on a queue's profile.
//!
//! A statement's skeleton is a `.sql` file beside the code that fills it. `{table}` is a piece of SQL, and `{LIMIT}` is one of the
//! [`parameters`]. `fill!` puts in both, and a piece may name parameters, too. [`Statement::new`] then numbers the parameters:
//!
//! ```text
//! skeleton    select from {table} t where {is_ready} limit {LIMIT}
//! statement   select from "app"."jobs" t where t.state = 'ready' limit $1::int8
//! run         statement.rows(session, &[LIMIT.is(&10_i64)])
//! ```
//!
//! A file is a whole statement or clause. Shorter SQL and fragments stand in `format!`, with the same placeholders. A statement that's the
//! same for every queue has a plain `$1`.

pub(super) mod parameters;

use serde_json::Value;
use tokio_postgres::Row;

use self::parameters::Parameter;
use crate::postgres::{Arg, Error, Param, Session, TextRow};

pub(super) use self::parameters::Named;

/// The `fill!` of `postgres`, for a skeleton that may name any of the [`parameters`].
macro_rules! fill {
    ($($rest:tt)*) => { $crate::postgres::fill!([$crate::queue::statement::parameters::Parameter::NAMES] $($rest)*) };
}
pub(super) use fill;

type Values<'a> = [Named<Param<'a>>];

/// A parameter's value for EXPLAIN, as SQL.
pub(super) type Example<'a> = Named<&'a str>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Statement {
    text: String,
    /// In the order of their numbers.
    parameters: Vec<Parameter>,
}

/// For a caller that can't do without the statement.
pub(super) fn required(statement: &Option<Statement>) -> Result<&Statement, Error> {
    statement
        .as_ref()
        .ok_or_else(|| Error::NotApplicable("this queue's profile doesn't allow that".to_owned()))
}

impl Statement {
    pub(super) fn new(sql: &str) -> Self {
        Self::numbered(&[], sql)
    }

    /// For a statement with SQL from a profile, which knows the `first` parameters as `$1`, `$2` and so on. They're always
    /// bound. Saved profiles rely on their order.
    pub(super) fn numbered(first: &[Parameter], sql: &str) -> Self {
        let mut statement = Self { text: String::with_capacity(sql.len()), parameters: first.to_vec() };
        let mut rest = sql;
        while let Some(found) = Parameter::first_in(rest) {
            let number = statement.number_of(found.parameter);
            statement.text += found.before;
            statement.text += &format!("${number}::{}", found.parameter.type_name());
            rest = found.after;
        }
        statement.text += rest;
        statement.text.shrink_to_fit();
        statement
    }

    fn number_of(&mut self, parameter: Parameter) -> usize {
        if let Some(at) = self.parameters.iter().position(|known| *known == parameter) {
            return at + 1;
        }
        self.parameters.push(parameter);
        self.parameters.len()
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    pub(super) fn type_names(&self) -> Vec<&'static str> {
        self.parameters.iter().map(|parameter| parameter.type_name()).collect()
    }

    /// Those of the values that it uses, in its order.
    pub(super) fn bind<V: Clone>(&self, values: &[Named<V>]) -> Result<Vec<V>, Error> {
        let mut bound = Vec::with_capacity(self.parameters.len());
        for parameter in &self.parameters {
            let Some(value) = parameter.among(values) else {
                return Err(Error::Value(format!("the statement got no value for {}", parameter.name())));
            };
            bound.push(value.clone());
        }
        Ok(bound)
    }

    /// The type and a value of each parameter. `own` replaces the usual examples.
    pub(super) fn examples<'a>(&self, own: &[Example<'a>]) -> Vec<(&'a str, &'a str)> {
        let mut all = Vec::new();
        for parameter in &self.parameters {
            let value = parameter.among(own).copied().unwrap_or(parameter.example());
            all.push((parameter.type_name(), value));
        }
        all
    }

    pub(super) async fn rows(&self, session: &Session, values: &Values<'_>) -> Result<Vec<Row>, Error> {
        session.query(&self.text, &self.bind(values)?).await
    }

    pub(super) async fn row(&self, session: &Session, values: &Values<'_>) -> Result<Row, Error> {
        session.query_one(&self.text, &self.bind(values)?).await
    }

    pub(super) async fn approve_ahead(&self, session: &Session) {
        session.approve_ahead(&self.text, &self.type_names()).await;
    }

    /// For a long read that a person waits for.
    pub(super) async fn rows_patiently(
        &self,
        session: &Session,
        values: &Values<'_>,
    ) -> Result<Vec<Row>, Error> {
        session.query_patiently(&self.text, &self.bind(values)?).await
    }

    /// Runs it as a worker does, with a plan that the session keeps.
    pub(super) async fn text_rows(
        &self,
        session: &Session,
        values: &[Named<Arg<'_>>],
    ) -> Result<Vec<TextRow>, Error> {
        session.query_prepared(&self.text, &self.bind(values)?).await
    }

    /// Its plan with these settings of the planner. It isn't run.
    pub(super) async fn plan(
        &self,
        session: &Session,
        settings: &[(&str, &str)],
        own: &[Example<'_>],
    ) -> Result<Value, Error> {
        session.explain(settings, &self.text, &self.examples(own)).await
    }
}

#[cfg(test)]
mod tests {
    use super::parameters::{LIMIT, MARK, OPERATOR, WANTED_ID};
    use super::*;

    #[test]
    fn only_the_parameters_that_it_names_are_numbered_and_bound() {
        let statement = Statement::new(&format!("select {MARK}, '$2', {LIMIT}, {MARK}"));
        assert_eq!(statement.text(), "select $1::float8, '$2', $2::int8, $1::float8");
        let values = [LIMIT.with("limit"), WANTED_ID.with("id"), MARK.with("mark")];
        assert_eq!(statement.bind(&values).unwrap(), ["mark", "limit"]);
        assert!(statement.bind(&values[..2]).unwrap_err().to_string().contains("MARK"));
    }

    #[test]
    fn the_numbers_that_a_profile_uses_stay() {
        let statement =
            Statement::numbered(&[LIMIT, OPERATOR], &format!("select {MARK}, $2 limit {LIMIT}"));
        assert_eq!(statement.text(), "select $3::float8, $2 limit $1::int8");
        assert_eq!(statement.type_names(), ["int8", "text", "float8"]);
    }
}
