//! Rebuilds the user's options for a command that pgwake suggests.

use crate::cli::Connect;
use crate::postgres::{Conninfo, Setting, Source};
use crate::queue::profile::Profile;
use crate::text::{clean, quote_conninfo, quote_shell};

/// Rebuilds the user's options, so that a suggested command targets the same server and `queue`. Omits passwords.
pub(in crate::cli) fn same_queue(connect: &Connect, settings: &[Setting], queue: &str) -> String {
    let of_queue = |text: &&String| Profile::find(text).is_ok_and(|p| p.name == queue);
    let given_profile = connect.profile.iter().find(of_queue).map(String::as_str);
    // `river:shop` names one of the tables of profile `river`. User-created queues have no named profile.
    let of_name = queue.split(':').next().filter(|name| Profile::find(name).is_ok());
    let profile = given_profile.or(of_name);
    let shown = queue;
    // The profile alone would lead to the current release's table, and not to an older one beside it.
    let may_be_older = queue.split_once(':').is_some_and(|(library, _)| {
        let builtin = crate::queue::profile::all_builtin();
        builtin.iter().any(|p| p.usual_name() == library && p.name != library)
    });
    let queue = connect.queue.as_deref().or((profile.is_none() || may_be_older).then_some(queue));
    let choice = match connect.table.iter().find(|table| clean(table) == shown) {
        Some(table) => as_options([("--table", Some(table.as_str()))]),
        None => as_options([("--profile", profile), ("--queue", queue)]),
    };
    choice + &same_connection(connect, settings)
}

/// Rebuilds the user's options, so that a suggested command finds the same queues. Omits passwords.
pub(in crate::cli) fn same_choice(connect: &Connect, settings: &[Setting]) -> String {
    let profiles = connect.profile.iter().map(|name| ("--profile", Some(name.as_str())));
    let tables = connect.table.iter().map(|name| ("--table", Some(name.as_str())));
    as_options(profiles.chain(tables).chain([("--queue", connect.queue.as_deref())]))
        + &same_connection(connect, settings)
}

fn same_connection(connect: &Connect, settings: &[Setting]) -> String {
    let target = connect.dbname.as_deref().filter(|text| text.starts_with('@'));
    same_server(connect, &target.map_or_else(|| conninfo_text(settings), str::to_owned))
}

/// Rebuilds the user's options, so that a suggested command reaches this database of the same server. Omits passwords.
pub(in crate::cli) fn same_database(connect: &Connect, conninfo: &Conninfo, database: &str) -> String {
    let others: Vec<Setting> =
        conninfo.settings().iter().filter(|s| s.keyword != "dbname").cloned().collect();
    let (server, database) = (conninfo_text(&others), clean(database));
    let is_plain = server.is_empty() && !database.contains(['=', '@', ':']);
    let text = format!("{server} dbname={}", quote_conninfo(&database));
    same_server(connect, if is_plain { &database } else { text.trim_start() })
}

/// The options for a queue of a fleet. They spell out the connection, because the user's own name the whole fleet.
pub(in crate::cli) fn queue_of_fleet(connect: &Connect, conninfo: &Conninfo, queue: &str) -> String {
    let mut settings = Vec::new();
    for setting in conninfo.in_database(&conninfo.dbname).settings() {
        if setting.source != Source::Default {
            settings.push(Setting { source: Source::Conninfo, ..setting.clone() });
        }
    }
    let connect = Connect { host: None, port: None, user: None, dbname: None, ..connect.clone() };
    same_queue(&connect, &settings, queue)
}

/// The settings that came from a connection string.
fn conninfo_text(settings: &[Setting]) -> String {
    let of_text = settings.iter().filter(|s| s.source == Source::Conninfo && !s.is_secret());
    of_text.map(|s| format!("{}={}", s.keyword, quote_conninfo(&s.value))).collect::<Vec<_>>().join(" ")
}

fn same_server(connect: &Connect, dbname: &str) -> String {
    let config = connect.config.as_ref().map(|path| path.display().to_string());
    let options = [
        ("--config", config.as_deref()),
        ("-h", connect.host.as_deref()),
        ("-p", connect.port.as_deref()),
        ("-U", connect.user.as_deref()),
        ("-d", Some(dbname).filter(|text| !text.is_empty())),
    ];
    as_options(
        options.into_iter().chain(connect.trust.iter().map(|owner| ("--trust", Some(owner.as_str())))),
    )
}

fn as_options<'a>(options: impl IntoIterator<Item = (&'a str, Option<&'a str>)>) -> String {
    let mut text = String::new();
    for (name, value) in options {
        let Some(value) = value else { continue };
        let between = if value.starts_with('-') { '=' } else { ' ' };
        text += &format!(" {name}{between}{}", quote_shell(value));
    }
    text
}
