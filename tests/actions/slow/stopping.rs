//! `x` on a problem with stuck jobs, where the library's cancel kills them.

use crate::program::Screen;
use crate::support::queue::{ask, run};
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::Table;

/// Three exports have hung for four minutes, and mails wait behind them.
async fn hung_oban() -> Table {
    let table = Table::of("oban").await;
    table
        .sql(
            "truncate oban_jobs;
             insert into oban_jobs (state, queue, worker, args, attempt, max_attempts, attempted_by, inserted_at, scheduled_at,
                                    attempted_at, completed_at)
             select state::oban_job_state, 'default', case when ago > 239 then 'export' else 'mail' end, '{}', ran::int, 20,
                    case when ran then '{shop@a,1}'::text[] end, t, t, case when ran then t end,
                    case when state = 'completed' then t + '0.3 s' end
             from generate_series(400, 1, -1) ago,
                  lateral (select now() at time zone 'UTC' - ago * interval '1 s' t, ago > 239 ran,
                                  case when ago > 242 then 'completed' when ago > 239 then 'executing' else 'available' end state) j",
        )
        .await;
    table
}

#[tokio::test(flavor = "multi_thread")]
async fn x_is_not_offered_for_hung_jobs_but_takes_only_them_after_a_typed_count() {
    let table = hung_oban().await;
    let node = table.db.connect().await;
    run(&node, "listen \"public.oban_insert\"").await;
    let mut screen = Screen::start(&[table.db.conninfo()], &[], (120, 36));
    let text = screen.wait_for("nothing finishes");
    assert!(!text.lines().nth(2).unwrap().contains("x give up"), "{text}");
    screen.press("x");
    screen.wait_for("beside the first run");
    screen.press("3\r");
    screen.wait_for("3 jobs asked to stop");
    let cancelled = "select string_agg(worker, ' ') from oban_jobs where state = 'cancelled'";
    assert_eq!(ask(&node, cancelled).await.unwrap(), "export export export");
}

#[tokio::test]
async fn a_give_up_without_ids_leaves_the_running_jobs_and_one_with_an_id_needs_live() {
    let table = hung_oban().await;
    let said = |words: &[&str]| {
        format!("{:?}", table.run(Whole, &[&["job", "give-up"], words, &["--yes"]].concat()))
    };
    assert!(said(&["--type", "export", "--live"]).contains("3 running jobs left alone"));
    let id = ask(&table.db.connect().await, "select min(id) from oban_jobs where state = 'executing'")
        .await
        .unwrap();
    assert!(said(&[&id]).contains("Add --live"));
    assert!(said(&[&id, "--live"]).contains(&format!("job {id} asked to stop")));
}

#[tokio::test]
async fn a_running_delayed_job_is_given_up_by_its_id() {
    let table = Table::of("delayed-job").await;
    table.sql("truncate delayed_jobs; select add_running(1, 'export')").await;
    let client = table.db.connect().await;
    let id = ask(&client, "select id from delayed_jobs").await.unwrap();
    let ran = table.run(Whole, &["job", "give-up", &id, "--live", "--yes"]);
    assert!(ran.code == 0 && ran.err.contains("may still finish it"), "{ran:?}");
    assert_eq!(ask(&client, "select count(failed_at) from delayed_jobs").await.unwrap(), "1");
}

#[tokio::test(flavor = "multi_thread")]
async fn x_on_a_queue_that_stands_leaves_the_jobs_of_another_queue() {
    let table = Table::of("oban").await;
    table
        .sql(
            "truncate oban_jobs;
             insert into oban_jobs (state, queue, worker, args, attempt, max_attempts, inserted_at, scheduled_at, attempted_at, completed_at)
             select 'completed', 'busy', 'sync', '{}', 1, 20, t, t, t, t + '0.3 s'
             from generate_series(400, 1, -1) ago, lateral (select now() at time zone 'UTC' - ago * interval '1 s' t) j;
             insert into oban_jobs (state, queue, worker, args, max_attempts, inserted_at, scheduled_at)
             select 'available', queue, worker, '{}', 20, t, t
             from (values ('mail', 'letter', 200), ('mail', 'receipt', 190), ('busy', 'sync', 0)) k(queue, worker, ago),
                  generate_series(1, 6), lateral (select now() at time zone 'UTC' - ago * interval '1 s' t) j",
        )
        .await;
    let mut screen = Screen::start(&[table.db.conninfo()], &[], (120, 36));
    screen.wait_for("the queue mail stands");
    screen.press("x");
    let text = screen.wait_for("Type 12 to confirm");
    assert!(
        text.contains("12 ready jobs in the queue mail") && text.contains("6 mail/letter, 6 mail/receipt"),
        "{text}"
    );
}

#[tokio::test]
async fn running_jobs_come_back_by_a_retry_and_the_waiting_ones_beside_them_by_an_undo() {
    let table = hung_oban().await;
    let node = table.db.connect().await;
    let first = async |state: &str| {
        ask(&node, &format!("select min(id) from oban_jobs where state = '{state}'")).await.unwrap()
    };
    let (running, waiting) = (first("executing").await, first("available").await);
    let ran = table.run(Whole, &["job", "give-up", &running, &waiting, "--live", "--yes"]);
    assert!(!ran.err.contains("won't run again") && ran.err.contains("runs a job twice"), "{ran:?}");
    // A node that has killed a job writes its row again.
    run(&node, &format!("update oban_jobs set cancelled_at = now() + '1 s' where id = {running}")).await;
    let argument_of = |command: &str| {
        let (_, rest) = ran.err.split_once(&format!("pgwake job {command} ")).expect(&ran.err);
        rest.split_whitespace().next().unwrap().to_owned()
    };
    assert_eq!(argument_of("retry"), running);
    for command in ["undo", "retry"] {
        let back = table.run(Whole, &["job", command, &argument_of(command), "--yes"]);
        assert_eq!(back.code, 0, "{back:?}");
    }
    let back = format!(
        "select count(*) from oban_jobs where state = 'available' and id in ({running}, {waiting})"
    );
    assert_eq!(ask(&node, &back).await.unwrap(), "2");
}

#[tokio::test]
async fn a_request_to_stop_names_the_release_unless_a_heartbeat_shows_a_worker() {
    for (heartbeat, names_release) in
        [("now() - interval '5 min'", true), ("now() + interval '1 h'", false)]
    {
        let table = Table::of("procrastinate").await;
        table.sql("truncate procrastinate_jobs cascade; select add_running(1, 'export')").await;
        let cancel = "create function procrastinate_cancel_job_v1(bigint, bool, bool) returns bigint language sql
                      as 'update public.procrastinate_jobs set abort_requested = $2 where id = $1 returning id'";
        table.sql(cancel).await;
        table.sql(&format!("update procrastinate_workers set last_heartbeat = {heartbeat}")).await;
        let id = ask(&table.db.connect().await, "select id from procrastinate_jobs").await.unwrap();
        let ran = table.run(Whole, &["job", "give-up", &id, "--live", "--yes"]);
        assert!(ran.code == 0 && !ran.err.contains("job retry"), "{ran:?}");
        assert_eq!(ran.err.contains(&format!("pgwake job release {id} --live")), names_release, "{ran:?}");
    }
}
