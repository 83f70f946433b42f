//! Drops the databases of finished tests from the shared servers. Together they would fill many gigabytes.

use std::cell::RefCell;
use std::sync::LazyLock;
use std::sync::mpsc::{Receiver, Sender, channel};

use pgwake::demo::Server;

use super::connect;

#[derive(Clone)]
struct Database {
    name: String,
    /// The connection string of another database on its server.
    admin: String,
}

/// A test may still use its database after dropping this, so the database stays until the test's thread ends.
pub struct DropAfterTest(Database);

/// The databases that a thread has let go of.
struct Unused {
    databases: Vec<Database>,
    cleaner: Sender<Database>,
}

static CLEANER: LazyLock<Sender<Database>> = LazyLock::new(|| {
    let (sender, databases) = channel();
    std::thread::spawn(|| drop_all(databases));
    sender
});

thread_local! {
    static UNUSED: RefCell<Unused> = RefCell::new(Unused { databases: Vec::new(), cleaner: CLEANER.clone() });
}

impl DropAfterTest {
    pub fn new(server: &Server, name: &str) -> Self {
        Self(Database { name: name.to_owned(), admin: server.conninfo("postgres") })
    }
}

impl Drop for DropAfterTest {
    fn drop(&mut self) {
        UNUSED.with_borrow_mut(|unused| unused.databases.push(self.0.clone()));
    }
}

impl Drop for Unused {
    fn drop(&mut self) {
        for database in self.databases.drain(..) {
            let _ = self.cleaner.send(database);
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn drop_all(databases: Receiver<Database>) {
    for Database { name, admin } in databases {
        // A database that can't be dropped goes with its server.
        let _ = connect(&admin).await.batch_execute(&format!("drop database {name} with (force)")).await;
    }
}
