//! A proxy that counts the sessions which a program has open at the same time.
//!
//! The server can't say that, because a backend outlives its session for as long as the machine is busy.

use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::{Arc, Mutex};
use std::thread;

use pgwake::demo::Server;
use tempfile::TempDir;

/// A session counts from its first read of this catalog on. A login that was given up never gets that far.
const FIRST_READ: &str = "pg_class";

#[derive(Default)]
struct Sessions {
    open: Vec<UnixStream>,
    most: usize,
}

pub struct SessionCount {
    folder: TempDir,
    sessions: Arc<Mutex<Sessions>>,
}

impl SessionCount {
    pub fn before(server: &Server) -> Self {
        let socket = server.socket_dir().join(format!(".s.PGSQL.{}", server.port()));
        let proxy = Self { folder: TempDir::new().unwrap(), sessions: Arc::default() };
        let listener = UnixListener::bind(proxy.folder.path().join(".s.PGSQL.5432")).unwrap();
        let sessions = proxy.sessions.clone();
        thread::spawn(move || {
            for client in listener.incoming() {
                let server = UnixStream::connect(&socket).unwrap();
                let sessions = sessions.clone();
                thread::spawn(move || forward(&client.unwrap(), &server, &sessions));
            }
        });
        proxy
    }

    pub fn conninfo(&self, user: &str) -> String {
        format!("host={} dbname=postgres user={user}", self.folder.path().display())
    }

    pub fn most(&self) -> usize {
        self.sessions.lock().unwrap().most
    }
}

fn forward(mut client: &UnixStream, mut server: &UnixStream, sessions: &Mutex<Sessions>) {
    thread::scope(|scope| {
        scope.spawn(move || {
            let mut buffer = [0; 8192];
            while let Ok(bytes @ 1..) = server.read(&mut buffer) {
                let _ = client.write_all(&buffer[..bytes]);
            }
        });
        let mut is_counted = false;
        let mut buffer = [0; 8192];
        while let Ok(bytes @ 1..) = client.read(&mut buffer) {
            if !is_counted && String::from_utf8_lossy(&buffer[..bytes]).contains(FIRST_READ) {
                is_counted = true;
                let mut sessions = sessions.lock().unwrap();
                sessions.open.push(client.try_clone().unwrap());
                // An empty write fails as soon as the other end has closed its socket.
                sessions.open.retain(|mut socket| matches!(socket.write(&[]), Ok(0)));
                sessions.most = sessions.most.max(sessions.open.len());
            }
            let _ = server.write_all(&buffer[..bytes]);
        }
        let _ = server.shutdown(Shutdown::Both);
    });
}
