//! The table disappears or can't be written to, while a dashboard and a worker run.

use crate::program;
use std::sync::Arc;

use crate::outage::{AT_ONCE, Outage, SILENT, Stage, head, plainly};
use crate::support::queue::run;
use tokio::sync::Mutex;
use tokio_postgres::Client;

fn an(name: &'static str, says: fn(&str) -> bool) -> Outage {
    Outage { name, within: AT_ONCE, says, lasts: true }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_table_is_renamed() {
    let stage = Stage::new(&[], plainly).await;
    let away =
        async |s: &mut Stage| run(&s.admin().await, "alter table pgwake.jobs rename to jobs_gone").await;
    let back =
        async |s: &mut Stage| run(&s.admin().await, "alter table pgwake.jobs_gone rename to jobs").await;
    stage.survives(an("table renamed", |t| head(t).contains("missing")), away, back).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_tables_are_dropped_and_recreated() {
    let stage = Stage::new(&[], plainly).await;
    let drop = async |s: &mut Stage| {
        run(&s.admin().await, "drop schema pgwake cascade").await;
    };
    let make = async |s: &mut Stage| {
        assert_eq!(program::run(&["migrate", s.db.conninfo()], &[], "").code, 0);
        s.begin_anew();
    };
    stage.survives(an("table dropped", |t| head(t).contains("missing")), drop, make).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_table_is_locked() {
    let stage = Stage::new(&[], plainly).await;
    let holder: Arc<Mutex<Option<Client>>> = Arc::default();
    let (held, free) = (holder.clone(), holder);
    let lock = async move |s: &mut Stage| {
        let client = s.admin().await;
        run(&client, "begin; lock table pgwake.jobs in access exclusive mode").await;
        *held.lock().await = Some(client);
    };
    let unlock = async move |_: &mut Stage| *free.lock().await = None;
    stage.survives(an("table locked", |t| head(t).contains("table locked")), lock, unlock).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_disk_is_full() {
    let stage = Stage::new(&[], plainly).await;
    let fill = async |s: &mut Stage| {
        run(
            &s.admin().await,
            "create function public.full_disk() returns trigger language plpgsql as $$ begin
               raise exception 'could not extend file \"base/1/2\": No space left on device' using errcode = '53100';
             end $$;
             create trigger full_disk before update on pgwake.jobs for each row execute function public.full_disk()",
        )
        .await;
        s.enqueue().await;
    };
    let empty = async |s: &mut Stage| {
        run(&s.admin().await, "drop trigger full_disk on pgwake.jobs; drop function public.full_disk()")
            .await;
    };
    let outage =
        Outage { within: SILENT, ..an("disk full for claims", |t| head(t).contains("claims fail")) };
    stage.survives(outage, fill, empty).await;
}
