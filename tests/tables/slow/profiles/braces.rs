//! Braces in a profile's SQL, which name a piece only outside of quotes and comments.

use crate::program::{home, run};
use crate::support::database;
use crate::support::queue::run as sql;

#[tokio::test]
async fn profile_check_accepts_braces_wherever_the_server_does() {
    let db = database().await;
    sql(&db.connect().await, r#"create table notes (id int primary key, body text, "{tag}" text)"#).await;
    let check = |condition: &str| {
        let path = home().join(format!("{}.toml", db.name));
        let profile = format!(
            "table = 'notes'\nlimits = ['skips {{draft}}']\nsql.word = '{{draft}}'\nstates.ready = \'\'\'({condition})\'\'\'"
        );
        std::fs::write(&path, profile).unwrap();
        run(&["profile", "check", "-d", db.conninfo(), path.to_str().unwrap()], &[], "")
    };
    let valid = check(
        r#"t.body not like '%{draft}%' and t."{tag}" not in ($${a}$$, E'\' {b}', '\', ' {word}') /* {c} */"#,
    );
    assert_eq!(valid.code, 0, "{valid:?}");
    let undefined = check("t.body <> '' and {is_draft}");
    assert!(undefined.code == 1 && undefined.out.contains("{is_draft} isn't defined"), "{undefined:?}");
}
