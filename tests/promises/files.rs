//! Configurations, profiles and themes that earlier commits wrote keep their values.

use pgwake::config::Settings;
use pgwake::queue::profile::Profile;
use pgwake::tui::{Role, Themes};
use ratatui::style::{Color, Modifier};
use serde_json::{Value, json};

use super::stored::{assert_kept, commits_with, read, restore, succeed};
use crate::program::run;
use crate::support::server;

fn parse_toml(text: &str) -> Value {
    toml::from_str(text).unwrap()
}

fn remove(table: &mut Value, key: &str) -> Option<Value> {
    table.as_object_mut()?.remove(key)
}

/// Copies a stored file, because pgwake refuses one that other users can change.
fn private_copy(commit: &str, file: &str) -> tempfile::NamedTempFile {
    let copy = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&copy, read(commit, file)).unwrap();
    copy
}

#[test]
fn every_setting_keeps_its_value() {
    for commit in commits_with("config.toml") {
        let file = private_copy(commit, "config.toml");
        let ran = run(&["config", "--config", file.path().to_str().unwrap()], &[], "");
        assert_eq!(ran.code, 0, "{commit}: {ran:?}");
        let mut old = parse_toml(&read(commit, "config.toml"));
        // `pgwake config` doesn't print targets, which may hold passwords.
        remove(&mut old, "targets");
        // It doesn't print the limits of single queues either.
        remove(&mut old, "limits");
        for (old_name, name) in [("next-ledger", "next-queue"), ("backlog", "jobs")] {
            if let Some(keys) = remove(&mut old["keys"], old_name) {
                old["keys"][name] = keys;
            }
        }
        // These two of b877bf0 are accepted, but not printed.
        remove(&mut old["alerts"], "notify");
        remove(&mut old["keys"], "claim-plan");
        assert_kept(commit, &old, &parse_toml(&ran.out));
    }
}

#[test]
fn a_target_keeps_its_values() {
    for commit in commits_with("config.toml") {
        let settings = Settings::parse(&read(commit, "config.toml"), commit).unwrap();
        let [target] = &settings.targets[..] else { panic!("{commit}: {:?}", settings.targets) };
        let mut today = json!({
            "listen": target.listen,
            "label": target.label,
            "bar": target.bar,
            "read_only": target.read_only,
            "profiles": target.profiles,
            "trust": target.trust,
            "each_database": target.each_database,
            "exclude_databases": target.exclude_databases,
        });
        for (key, value) in target.conninfo.split(' ').filter_map(|pair| pair.split_once('=')) {
            today[key] = json!(value.trim_matches('\''));
        }
        assert_kept(commit, &parse_toml(&read(commit, "config.toml"))["targets"][&target.name], &today);
    }
}

#[test]
fn the_limits_of_a_queue_and_a_type_keep_their_values() {
    let mut old = json!([
        { "queue": "oban", "job_type": null, "oldest_ready_s": 300.0, "longest_run_s": 1800.0,
          "on_demand": true, "rescue_after_s": 7200.0 },
        { "queue": "oban", "job_type": "reports/App.Monthly", "oldest_ready_s": 3600.0, "longest_run_s": 5400.0 },
    ]);
    for commit in ["7fc8fe51", "17509d3e", "202ce220", "e04fb778"] {
        if commit == "202ce220" {
            old[0]["zone"] = json!("Europe/Berlin");
            old[0]["ignore"] = json!(["job-repeats"]);
            old[1]["expect_every_s"] = json!(93_600.0);
        }
        let settings = Settings::parse(&read(commit, "config.toml"), commit).unwrap();
        assert_kept(commit, &old, &json!(settings.limits));
    }
}

/// The keys that both kinds of profiles have, added to `rest`.
fn with_common_keys(profile: &Profile, mut rest: Value) -> Value {
    rest["name"] = json!(profile.name);
    rest["schema"] = json!(profile.schema);
    rest["table"] = json!(profile.table);
    rest["channel"] = json!(profile.channel);
    rest["fencing"] = json!(profile.fencing());
    rest
}

#[tokio::test]
async fn the_profile_of_a_table_keeps_its_values_and_works() {
    for commit in commits_with("table.toml") {
        let text = read(commit, "table.toml");
        let profile = Profile::parse(&text, commit).unwrap();
        let mut today =
            json!({ "attempts_count": format!("{:?}", profile.attempts_count()).to_lowercase() });
        let old = parse_toml(&text);
        for key in old["columns"].as_object().unwrap().keys() {
            today["columns"][key] = json!(profile.column(key));
        }
        for key in old["states"].as_object().unwrap().keys() {
            today["states"][key] = json!(profile.word(key));
        }
        assert_kept(commit, &old, &with_common_keys(&profile, today));

        let (db, file) = (restore(commit, server()).await, private_copy(commit, "table.toml"));
        succeed(&db, &format!("work --profile {} --until-empty -- true", file.path().display()));
        let sent = "select array_agg(id order by id) from pgwake.outbox where status = 'SENT'";
        let sent: Vec<i64> = db.connect().await.query_one(sent, &[]).await.unwrap().get(0);
        assert_eq!(sent, [1, 3, 5, 6, 9, 10], "{commit}");
    }
}

#[test]
fn the_profile_of_a_library_keeps_its_values() {
    for commit in commits_with("library.toml") {
        let text = read(commit, "library.toml");
        let profile = Profile::parse(&text, commit).unwrap();
        let mut old = parse_toml(&text);
        for rows in old["states"].as_object_mut().unwrap().values_mut() {
            // A condition is short for a list with one source of rows.
            let conditions = rows.as_array().cloned().unwrap_or_else(|| vec![rows.clone()]);
            *rows = conditions.iter().map(|condition| json!({ "where": condition })).collect();
        }
        assert_kept(commit, &old, &with_common_keys(&profile, json!(profile.library())));
    }
}

#[test]
fn a_theme_keeps_its_colours() {
    for commit in commits_with("theme.toml") {
        let text = read(commit, "theme.toml");
        let old = parse_toml(&text);
        let mut themes = Themes::built_in();
        themes.add(&text).unwrap();
        let theme = themes.get("mine").unwrap();
        let colour = |name: &Value| -> Option<Color> {
            Some(old["palette"][name.as_str()?].as_str().unwrap().parse().unwrap())
        };
        assert_eq!(theme.fill(), colour(&old["background"]), "{commit}");
        for (name, looks) in old["roles"].as_object().unwrap() {
            let style = theme.style(serde_json::from_value::<Role>(json!(name)).unwrap());
            // A role that sets only its background gets a text colour that's readable on it.
            let is_completed = looks["fg"].is_null() && !looks["bg"].is_null();
            let today =
                (style.fg.filter(|_| !is_completed), style.bg, style.add_modifier.contains(Modifier::BOLD));
            assert_eq!(
                today,
                (colour(&looks["fg"]), colour(&looks["bg"]), looks["bold"] == true),
                "{name}"
            );
        }
        // These roles are inherited, and take their colours from this theme's palette.
        for (role, name) in [(Role::Ok, "green"), (Role::Warn, "yellow"), (Role::Critical, "red")] {
            assert_eq!(theme.style(role).fg, colour(&json!(name)), "{commit}: {name}");
        }
    }
}

#[test]
fn a_profile_may_have_a_key_that_has_no_effect() {
    Profile::parse("like = 'pgqueuer'\npayload_sent_at = 'sent_at'", "old.toml").unwrap();
}
