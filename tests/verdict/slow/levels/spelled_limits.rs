//! A section of `[limits]` whose name is in another case than its queue's.

use super::chosen_names::{check_with, with_libraries};

#[tokio::test]
async fn a_section_in_another_case_applies_unless_an_exact_one_overrules_it() {
    let own = with_libraries(&["oban"], "select add_ready(30, 'mail', '40 min')").await;
    for (config, is_late) in [
        ("[limits.Oban]\noldest_ready = '1000m'", false),
        ("[limits.OBAN.Default]\noldest_ready = '1000m'", false),
        ("[limits.oban]\noldest_ready = '1m'\n[limits.Oban]\noldest_ready = '1000m'", true),
        ("[limits.Obans]\noldest_ready = '1000m'", true),
    ] {
        let ran = check_with(&own, &format!("{config}\non_demand = true"), &[], &[]);
        assert_eq!(ran.code, if is_late { 2 } else { 0 }, "{config}: {ran:?}");
    }
}

#[tokio::test]
async fn a_zone_in_such_a_section_applies_too() {
    let in_seoul = "set timezone = 'Asia/Seoul'; select add_ready(30, 'mail', '3 h')";
    let own = with_libraries(&["oban"], in_seoul).await;
    let ran = check_with(&own, "[limits.Oban]\nzone = 'Asia/Seoul'", &[], &[]);
    assert_eq!(ran.code, 2, "{ran:?}");
}

#[tokio::test]
async fn the_section_of_a_queue_that_is_not_chosen_stays_its_own() {
    let tables = r#"create table tasks (id serial primary key, status text default 'new',
                                        run_at timestamptz default now() - interval '40 min');
                    insert into tasks select from generate_series(1, 30);
                    create table "Tasks" (like tasks including all)"#;
    let own = with_libraries(&[], tables).await;
    let [lower, upper] = ["tasks", "Tasks"].map(|name| {
        format!("name = '{name}'\ntable = '{name}'\n[columns]\nstatus = 'status'\nrun_at = 'run_at'\n[states]\nready = 'new'")
    });
    let ran = check_with(
        &own,
        "[limits.Tasks]\noldest_ready = '1000m'",
        &[&lower, &upper],
        &["--queue", "tasks"],
    );
    assert_eq!(ran.code, 2, "{ran:?}");
}
