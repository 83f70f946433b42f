//! Lists of hosts, addresses and ports. Manual: "Specifying Multiple Hosts".

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use super::passfile::PassFile;
use super::settings::{ConninfoError, Secret, Settings, err};
use crate::text::clean;

const DEFAULT_PORT: u16 = 5432;

/// Default Unix socket folders of Debian and of upstream PostgreSQL.
const SOCKET_FOLDERS: [&str; 2] = ["/var/run/postgresql", "/tmp"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Host {
    Tcp(String),
    Socket(PathBuf),
}

/// Host and port of a server, and the password for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// The server's certificate is checked against this name. It's resolved only if there is no `hostaddr`.
    pub host: Host,
    pub hostaddr: Option<IpAddr>,
    pub port: u16,
    pub password: Option<Secret>,
    /// Whether `host` was given explicitly, rather than taken from `hostaddr` or the default.
    pub named: bool,
}

impl Endpoint {
    /// `host:port`, or `[folder]:port` for a socket, sanitized for display.
    pub fn host_and_port(&self) -> String {
        clean(&match &self.host {
            Host::Tcp(name) if name.contains(':') => format!("[{name}]:{}", self.port),
            Host::Tcp(name) => format!("{name}:{}", self.port),
            Host::Socket(dir) => format!("[{}]:{}", dir.display(), self.port),
        })
    }

    /// Sets the password from the file if there is none yet.
    pub(super) fn find_password(&mut self, file: &PassFile, dbname: &str, user: &str) {
        let host = match &self.host {
            Host::Tcp(name) => name.clone(),
            Host::Socket(dir) => dir.display().to_string(),
        };
        let mut names = vec![host.as_str()];
        // libpq calls only the folder of its own build `localhost`, and that differs between systems.
        if SOCKET_FOLDERS.iter().any(|usual| self.host == Host::Socket(usual.into())) {
            names.push("localhost");
        }
        if self.password.is_none() {
            self.password = file.find(&names, self.port, dbname, user);
        }
    }
}

/// Combines the lists in `host`, `hostaddr` and `port`.
pub(super) fn read_endpoints(s: &Settings) -> Result<Vec<Endpoint>, ConninfoError> {
    let list = |name: &str| s.get(name).map(|list| list.split(',').map(str::to_owned).collect::<Vec<_>>());
    let (names, addresses, ports) = (list("host"), list("hostaddr"), list("port").unwrap_or_default());
    let count = addresses.as_ref().or(names.as_ref()).map_or(1, Vec::len);
    if let Some(names) = names.as_ref().filter(|names| names.len() != count) {
        return err(format!("{} hosts but {count} hostaddrs; give one for each", names.len()));
    }
    if ports.len() > 1 && ports.len() != count {
        let hosts = if count == 1 { "1 host".to_owned() } else { format!("{count} hosts") };
        return err(format!("{hosts} but {} ports; give one port or one for each", ports.len()));
    }
    let password = s.get("password").map(|p| Secret::from(p.to_owned()));
    let endpoint = |i: usize| {
        let item =
            |list: Option<&Vec<String>>| list.map(|list| list[i].clone()).filter(|item| !item.is_empty());
        let port = match ports.get(if ports.len() > 1 { i } else { 0 }).map_or("", |p| p.trim()) {
            "" => DEFAULT_PORT,
            text => text.parse().ok().filter(|port| *port > 0).ok_or_else(|| {
                // the error omits the value, which may be a password: -p is MySQL's password option
                let why = "must be a number from 1 to 65535; to give a password, set PGPASSWORD";
                ConninfoError(format!("{} {why}", s.locate("port")))
            })?,
        };
        let parse_address = |text: String| {
            text.parse::<IpAddr>().map_err(|_| {
                let why = "isn't an IP address; to give a name, set host";
                ConninfoError(format!("{} \"{}\" {why}", s.locate("hostaddr"), clean(&text)))
            })
        };
        let hostaddr = item(addresses.as_ref()).map(parse_address).transpose()?;
        let name = item(names.as_ref());
        let named = name.is_some();
        let host = match (name, hostaddr) {
            (Some(name), _) if name.starts_with(['/', '@']) => Host::Socket(name.into()),
            (Some(name), _) => Host::Tcp(name),
            (None, Some(address)) => Host::Tcp(address.to_string()),
            (None, None) => default_host(port),
        };
        // as in libpq, `hostaddr` overrides a socket folder
        let host = match (host, hostaddr) {
            (Host::Socket(_), Some(address)) => Host::Tcp(address.to_string()),
            (host, _) => host,
        };
        Ok(Endpoint { host, hostaddr, port, password: password.clone(), named })
    };
    (0..count).map(endpoint).collect()
}

/// The first of `SOCKET_FOLDERS` that has a socket for this port, otherwise localhost.
fn default_host(port: u16) -> Host {
    let found =
        SOCKET_FOLDERS.into_iter().find(|dir| Path::new(dir).join(format!(".s.PGSQL.{port}")).exists());
    found.map_or_else(|| Host::Tcp("localhost".to_owned()), |dir| Host::Socket(dir.into()))
}
