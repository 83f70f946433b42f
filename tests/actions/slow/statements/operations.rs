//! Operations from start to finish: the preview, running exactly what it showed, and the reported result.

use std::sync::{Arc, Mutex};

use crate::support::Db;
use crate::support::notifications::Ears;
use crate::support::queue::{
    LONG, OVER, ask, claim, claim_one, conninfo, fill, key, migrated, number, run, with_queue,
};
use pgwake::model::{ActionEvent, JobAction, JobMatch, Message, Operation, Preview, Which};
use pgwake::operations::Operator;
use pgwake::queue::profile::builtin;

/// An operator, and the events that it sends.
fn operator(db: &Db) -> (Operator, Arc<Mutex<Vec<ActionEvent>>>) {
    let events = Arc::new(Mutex::new(Vec::new()));
    let heard = events.clone();
    let sink = Arc::new(move |event: Message| {
        if let Message::Action(event) = event {
            heard.lock().unwrap().push(event);
        }
    });
    let profiles = vec![builtin("jobs").unwrap().unwrap()];
    (Operator::new(conninfo(db.conninfo()), profiles, None, "a test".into(), None, sink), events)
}

async fn look(operator: &mut Operator, action: JobAction, which: Which) -> Preview {
    operator
        .preview(&Operation::Jobs {
            queue: "jobs".into(),
            action,
            which,
            consent: Default::default(),
            delay: Default::default(),
        })
        .await
        .unwrap()
}

fn all() -> Which {
    Which::All(JobMatch::default())
}

#[tokio::test]
async fn a_row_that_fails_is_reported_and_does_not_stop_the_rest() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    fill(&session, &queue, 250).await;
    claim(&session, &queue, "dead", 250, OVER).await;
    // A unique index allows only one ready job of this type. That's job 300, so jobs 7 and 133 can't be released.
    run(
        &client,
        "insert into pgwake.jobs (id, job_type) overriding system value values (300, 'only one');
         update pgwake.jobs set job_type = 'only one' where id in (7, 133);
         create unique index one_is_ready on pgwake.jobs (job_type) where status = 'ready' and job_type = 'only one'",
    )
    .await;
    let (mut operator, events) = operator(&db);
    let preview = look(&mut operator, JobAction::Release, all()).await;
    assert_eq!((preview.target.as_str(), preview.jobs.len()), ("250 expired leases", 250));
    let ended = operator.run(&preview).await.unwrap();
    assert!(!ended.ok);
    assert!(
        ended.text.starts_with("248 jobs released, job 7 skipped: 23505 duplicate key"),
        "{}",
        ended.text
    );
    assert!(ended.text.contains("job 133 skipped: 23505"), "{}", ended.text);
    assert_eq!(number(&client, "select count(*) from pgwake.jobs where status = 'running'").await, 2);
    assert_eq!(number(&client, "select count(*) from pgwake.releases").await, 248, "each is noted once");
    assert_eq!(events.lock().unwrap().last(), Some(&ActionEvent::Progress(250)));

    let preview = look(&mut operator, JobAction::Release, Which::Job("7".into())).await;
    let ended = operator.run(&preview).await.unwrap();
    assert!(!ended.ok && ended.text.starts_with("nothing was changed: 23505"), "{}", ended.text);
}

#[tokio::test]
async fn jobs_claimed_since_the_preview_are_skipped_and_reported() {
    let (db, session, queue) = with_queue("jobs").await;
    fill(&session, &queue, 12).await;
    claim(&session, &queue, "dead", 12, OVER).await;
    let (mut operator, _) = operator(&db);
    let one = look(&mut operator, JobAction::Release, Which::Job("1".into())).await;
    let many = look(&mut operator, JobAction::Release, all()).await;
    assert_eq!(claim(&session, &queue, "new", 12, LONG).await.len(), 12);
    let ended = operator.run(&many).await.unwrap();
    assert_eq!(ended.text, "nothing to release: all 12 jobs changed or were locked meanwhile");
    let ended = operator.run(&one).await.unwrap();
    let why = "nothing was changed: it has changed meanwhile: job 1 of type mail, running, attempts 2 of 5, held by new";
    assert_eq!((ended.ok, ended.text.as_str()), (false, why));
}

#[tokio::test]
async fn the_result_says_whether_a_job_was_locked_finished_or_deleted() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    let id = fill(&session, &queue, 1).await.remove(0);
    let job = claim_one(&session, &queue, "w", LONG).await;
    let (mut operator, _) = operator(&db);
    let preview = look(&mut operator, JobAction::Release, Which::Job(id.clone())).await;
    assert_eq!(
        preview.typed_confirmation,
        Some(("the job id".to_owned(), id.clone())),
        "its lease hasn't expired"
    );
    let nothing = |why: &str| format!("nothing was changed: {why}");
    run(&client, "begin; select from pgwake.jobs for update").await;
    let locked = nothing("another session has locked the job");
    assert_eq!(operator.run(&preview).await.unwrap().text, locked);
    run(&client, "rollback").await;
    queue.done(&session, &[key(&job)]).await.unwrap();
    let done = nothing("it has changed meanwhile: job 1 of type mail, done, attempts 1 of 5");
    assert_eq!(operator.run(&preview).await.unwrap().text, done);
    run(&client, "delete from pgwake.jobs").await;
    let gone = nothing("the job is no longer in the table");
    assert_eq!(operator.run(&preview).await.unwrap().text, gone);
    let missing = look(&mut operator, JobAction::Release, Which::Job(id)).await;
    assert!(missing.refusal.is_some_and(|why| why.contains("not in queue jobs")));
}

#[tokio::test]
async fn releasing_by_worker_releases_all_its_leases_and_no_others() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    fill(&session, &queue, 9).await;
    claim(&session, &queue, "dead", 2, OVER).await;
    claim(&session, &queue, "alive", 3, LONG).await;
    claim(&session, &queue, "dead", 3, LONG).await;
    let (mut operator, _) = operator(&db);
    let only = JobMatch { workers: Some(vec!["dead".into()]), live: true, ..JobMatch::default() };
    let preview = look(&mut operator, JobAction::Release, Which::All(only)).await;
    assert_eq!(preview.typed_confirmation, Some(("the number of jobs".to_owned(), "5".to_owned())));
    let ended = operator.run(&preview).await.unwrap();
    assert_eq!(ended.text, "5 jobs released; a wake-up was sent");
    let left = "select string_agg(distinct locked_by, ' ') from pgwake.jobs where status = 'running'";
    assert_eq!(ask(&client, left).await.as_deref(), Some("alive"));
}

#[tokio::test]
async fn the_command_of_a_release_says_live_only_if_a_lease_is() {
    let (db, session, queue) = with_queue("jobs").await;
    fill(&session, &queue, 3).await;
    let (mut operator, _) = operator(&db);
    let only = JobMatch { workers: Some(vec!["dead".into()]), live: true, ..JobMatch::default() };
    for (lease, is_live) in [(OVER, false), (LONG, true)] {
        claim(&session, &queue, "dead", 1, lease).await;
        let preview = look(&mut operator, JobAction::Release, Which::All(only.clone())).await;
        assert_eq!(preview.command.contains("--live"), is_live, "{}", preview.command);
    }
}

#[tokio::test]
async fn the_command_of_a_give_up_ends_with_the_newest_job_of_the_preview() {
    let db = migrated().await;
    let jobs = "insert into pgwake.jobs (job_type, created_at)
                values ('mail', '2020-03-01 03:14:20.25Z'), ('mail', '2020-03-01 03:14:19Z')";
    run(&db.connect().await, jobs).await;
    let preview = look(&mut operator(&db).0, JobAction::GiveUp, all()).await;
    assert!(preview.command.contains("--added-before 2020-03-01T03:14:20.250001Z"), "{}", preview.command);
}

/// Fails the first commit with the error of a full notification queue. Filling the real one takes 8 GB.
const FULL: &str = "create sequence commits;
    create function full_queue() returns trigger language plpgsql as $$ begin
      if nextval('commits') = 1 then
        raise 'too many notifications in the NOTIFY queue' using errcode = 'program_limit_exceeded';
      end if;
      return null;
    end $$;
    create constraint trigger full_queue after insert or update on pgwake.jobs
      deferrable initially deferred for each row execute function full_queue()";

#[tokio::test]
async fn an_operation_succeeds_despite_a_full_notification_queue() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    fill(&session, &queue, 3).await;
    claim(&session, &queue, "dead", 3, OVER).await;
    run(&client, FULL).await;
    let ears = Ears::on(db.conninfo(), &[queue.channel().unwrap()]).await;
    let (mut operator, _) = operator(&db);
    let preview = look(&mut operator, JobAction::Release, all()).await;
    let ended = operator.run(&preview).await.unwrap();
    assert!(ended.ok);
    assert!(
        ended
            .text
            .starts_with("3 jobs released; no wake-up was sent, because the notification queue is full"),
        "{}",
        ended.text
    );
    assert_eq!(ears.take().await, []);
}

#[tokio::test]
async fn operations_work_again_once_the_server_is_writable() {
    let db = migrated().await;
    let client = db.connect().await;
    let read_only =
        |to: &str| format!("alter database {} set default_transaction_read_only = {to}", db.name);
    run(&client, &read_only("on")).await;
    let (mut operator, _) = operator(&db);
    operator.open_session().await.unwrap();
    run(&client, &format!("set transaction_read_only = off; {}", read_only("off"))).await;
    let pause = Operation::Pause { queue: "jobs".into(), job_type: "mail".into(), on: true };
    let preview = operator.preview(&pause).await.unwrap();
    assert!(operator.run(&preview).await.unwrap().ok);
}

#[tokio::test]
async fn a_second_release_sees_new_leases_and_a_change_of_the_catalog() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    fill(&session, &queue, 3).await;
    let (mut operator, _) = operator(&db);
    for leases in [1, 2] {
        claim(&session, &queue, "dead", 1, LONG).await;
        let live = Which::All(JobMatch { live: true, ..JobMatch::default() });
        assert_eq!(look(&mut operator, JobAction::Release, live).await.jobs.len(), leases);
    }
    // The queue as it was opened would write to this table.
    run(&client, "drop table pgwake.releases").await;
    run(&client, "update pgwake.jobs set locked_until = now() - interval '1 h' where status = 'running'")
        .await;
    let preview = look(&mut operator, JobAction::Release, all()).await;
    let ended = operator.run(&preview).await.unwrap();
    assert!(ended.ok && ended.text.starts_with("2 jobs released"), "{}", ended.text);
}
