//! Creates the databases that drivers work in.

use std::path::PathBuf;

use pgwake::demo::Server;

use crate::million::execute;

pub struct Databases<'a> {
    pub server: &'a Server,
    pub password: &'a str,
}

pub struct Database {
    pub name: String,
    pub conninfo: String,
    pub url: String,
    /// The ledger, in which the driver notes each run of a job.
    pub runs: PathBuf,
    /// The environment for a driver.
    pub env: Vec<(String, String)>,
}

impl Databases<'_> {
    /// Creates a database as a copy of `template`.
    pub async fn create(&self, name: &str, template: &str) -> Result<Database, String> {
        let Self { server, password } = self;
        execute(&server.conninfo("postgres"), &format!("create database {name} template {template}"))
            .await?;
        let runs = server.folder().join(format!("{name}.runs"));
        std::fs::write(&runs, "").map_err(|e| e.to_string())?;
        let port = server.port().to_string();
        let url = format!("postgresql://postgres:{password}@127.0.0.1:{port}/{name}");
        let env = [
            ("PGHOST", "127.0.0.1"),
            ("PGPORT", &port),
            ("PGUSER", "postgres"),
            ("PGPASSWORD", password),
            ("PGDATABASE", name),
            ("LEDGER", &runs.display().to_string()),
        ]
        .map(|(key, value)| (key.to_owned(), value.to_owned()));
        Ok(Database {
            name: name.to_owned(),
            conninfo: server.conninfo(name),
            url,
            runs,
            env: env.to_vec(),
        })
    }
}
