//! Finds out how the application writes its errors. No text leaves the server.

use crate::postgres::{Error, Session, column, fill};
use crate::queue::discover::recognize::sampled_rows;
use crate::queue::profile::{ErrorForm, Layout, Role, Shape};

/// `columns` needs only the table's name and its columns. Without a row that has an error, a name in the plural means a list.
pub(in crate::queue) async fn read_error_form(
    session: &Session,
    columns: &Shape,
    layout: &Layout,
) -> Result<ErrorForm, Error> {
    let Some(errors) = layout.column(Role::LastError).and_then(|name| columns.column(name)) else {
        return Ok(ErrorForm::default());
    };
    let is_json = ["json", "jsonb"].contains(&errors.base_type.as_str());
    let is_plural = errors.name.to_lowercase().ends_with("errors");
    let by_name = ErrorForm { is_list: is_json && is_plural, is_string: false };
    let may_hold_lists = is_json || is_plural && errors.takes_any_word();
    if !may_hold_lists {
        return Ok(by_name);
    }
    let Some(shape) = Shape::of_table(session, &columns.schema, &columns.table).await? else {
        return Ok(by_name);
    };
    let sql = fill!("error_form.sql", error = errors.stored_sql(), rows = sampled_rows(&shape));
    let row = match session.query_one(&sql, &[]).await {
        Err(error) if !error.is_session_lost() => return Ok(by_name),
        row => row?,
    };
    Ok(ErrorForm {
        is_list: column::<Option<bool>>(&row, "is_list")?.unwrap_or(by_name.is_list),
        is_string: column::<Option<bool>>(&row, "is_string")?.unwrap_or(false),
    })
}
