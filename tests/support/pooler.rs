//! A real PgBouncer in front of a throwaway server.

use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use pgwake::demo::Server;

use super::support::{DEADLINE, wait_until};

/// A running PgBouncer. Dropping it kills the process.
pub struct Pooler {
    child: Child,
    port: u16,
}

fn id(what: &str) -> u32 {
    let out = Command::new("id").args([what, "postgres"]).output().unwrap();
    String::from_utf8(out.stdout).unwrap().trim().parse().expect("a user postgres")
}

impl Pooler {
    /// Starts PgBouncer with the pool mode `mode` and ten server sessions.
    pub async fn start(server: &Server, mode: &str) -> Self {
        Self::with(server, mode, "default_pool_size = 10\n").await
    }

    /// Starts PgBouncer with extra `lines` in its configuration.
    pub async fn with(server: &Server, mode: &str, lines: &str) -> Self {
        Self::as_role(server, "postgres", mode, lines).await
    }

    /// Starts PgBouncer, which logs in to the server as `role` for every client.
    pub async fn as_role(server: &Server, role: &str, mode: &str, lines: &str) -> Self {
        Self::of_databases(server, &["*"], role, mode, lines).await
    }

    /// Starts a PgBouncer that knows only these databases.
    pub async fn of_databases(
        server: &Server,
        names: &[&str],
        role: &str,
        mode: &str,
        lines: &str,
    ) -> Self {
        let target = format!("host={} port={} user={role}", server.socket_dir().display(), server.port());
        let databases =
            names.iter().map(|name| format!("{name} = {target}")).collect::<Vec<_>>().join("\n");
        let reserved = crate::ports::reserve();
        let port = reserved.number;
        let folder = server.folder().join(format!("pooler-{port}"));
        std::fs::create_dir(&folder).unwrap();
        let at = |name: &str| folder.join(name).display().to_string();
        let text = format!(
            "[databases]\n{databases}\n\
             [pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\nauth_type = any\n\
             pool_mode = {mode}\nmax_client_conn = 200\nlogfile = {}\npidfile = {}\n{lines}",
            at("log"),
            at("pid"),
        );
        std::fs::write(at("ini"), text).unwrap();
        let is_root = id_of_me() == 0;
        let program = ["/usr/sbin/pgbouncer", "/usr/bin/pgbouncer"]
            .into_iter()
            .find(|p| std::path::Path::new(p).exists())
            .expect("pgbouncer, of the package of that name");
        let mut command = Command::new(program);
        command
            .arg(at("ini"))
            .current_dir("/")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        if is_root {
            let (user, group) = (id("-u"), id("-g"));
            for path in [folder.display().to_string(), at("ini")] {
                chown(path, Some(user), Some(group)).unwrap();
            }
            command.uid(user).gid(group);
        }
        let child = command.spawn().unwrap();
        let pooler = Self { child, port };
        wait_until("the pooler takes connections", DEADLINE, async || {
            std::net::TcpStream::connect(("127.0.0.1", port)).ok()
        })
        .await;
        pooler
    }

    /// A connection string that reaches `db` through the pooler.
    pub fn conninfo(&self, db: &str) -> String {
        format!("host=127.0.0.1 port={} user=postgres dbname={db} sslmode=disable", self.port)
    }
}

fn id_of_me() -> u32 {
    let out = Command::new("id").arg("-u").output().unwrap();
    String::from_utf8(out.stdout).unwrap().trim().parse().unwrap()
}

impl Drop for Pooler {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
