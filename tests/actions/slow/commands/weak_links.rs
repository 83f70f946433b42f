//! What a give-up and its undo send, and so what a slow or silent link can do to them.

use std::sync::{Arc, Mutex};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{UnixListener, UnixStream};

use crate::program::{self, undo};
use crate::support::queue::{migrated, number, run};
use crate::support::server;

const MIB: usize = 1 << 20;

/// A message of the client.
struct Sent {
    kind: u8,
    body: Vec<u8>,
}

async fn record(client: UnixStream, server: UnixStream, all: Arc<Mutex<Vec<Sent>>>) -> std::io::Result<()> {
    let ((mut from_client, mut to_client), (mut from_server, mut to_server)) =
        (client.into_split(), server.into_split());
    tokio::spawn(async move { tokio::io::copy(&mut from_server, &mut to_client).await });
    // A connection's first message has no type.
    let mut kind = None;
    loop {
        let length = from_client.read_u32().await?;
        let mut body = vec![0; length as usize - 4];
        from_client.read_exact(&mut body).await?;
        to_server.write_all(&[kind.as_slice(), &length.to_be_bytes(), &body].concat()).await?;
        all.lock().unwrap().extend(kind.map(|kind| Sent { kind, body }));
        kind = Some(from_client.read_u8().await?);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_small_simple_queries_go_out_under_the_locks_and_long_errors_make_batches_small() {
    let db = migrated().await;
    let client = db.connect().await;
    let jobs = "insert into pgwake.jobs (job_type, last_error)
                select 'mail', case when n > 300 then repeat(md5(n::text), 1000) end from generate_series(1, 500) n";
    run(&client, jobs).await;
    let (folder, sent) = (tempfile::tempdir().unwrap(), Arc::<Mutex<Vec<Sent>>>::default());
    let (door, all) = (UnixListener::bind(folder.path().join(".s.PGSQL.5432")).unwrap(), sent.clone());
    let socket = server().socket_dir().join(format!(".s.PGSQL.{}", server().port()));
    tokio::spawn(async move {
        while let Ok((client, _)) = door.accept().await {
            tokio::spawn(record(client, UnixStream::connect(&socket).await.unwrap(), all.clone()));
        }
    });
    let conninfo = format!("host={} port=5432 user=postgres dbname={}", folder.path().display(), db.name);

    let ran =
        program::run(&["job", "give-up", "--all", "--yes", "--queue", "jobs", "-d", &conninfo], &[], "");
    assert!(ran.code == 0 && ran.out.contains("500 jobs given up"), "{ran:?}");
    let (mut has_locks, mut commits) = (false, 0);
    for Sent { kind, body } in sent.lock().unwrap().iter() {
        has_locks |= body.starts_with(b"set constraints");
        assert!(!has_locks || *kind == b'Q' && body.len() < 1400, "{}", String::from_utf8_lossy(body));
        if has_locks && body.starts_with(b"commit") {
            (has_locks, commits) = (false, commits + 1);
        }
    }
    assert!(commits > 1);
    let file = ran.err.split_whitespace().find(|word| word.ends_with(".undo")).unwrap();
    let longest_batch = std::fs::read_to_string(file).unwrap().lines().map(str::len).max().unwrap();
    assert!(longest_batch < 2 * MIB, "{longest_batch}");

    assert_eq!(undo(&ran.err).code, 0);
    assert!(sent.lock().unwrap().iter().all(|message| message.body.len() < 2 * MIB));
    let restored = "select count(*) from pgwake.jobs where status = 'ready' and length(last_error) = 32000";
    assert_eq!(number(&client, restored).await, 200);
}
