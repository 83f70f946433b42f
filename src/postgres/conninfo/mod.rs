//! Connection settings, from the command line, connection strings, service and password files, and the environment.
//!
//! Manual: "Parameter Key Words" and "Environment Variables". Every keyword of libpq either works or is refused by name.
//! None is ignored silently. [`KEYWORDS`] has the list.
//! `PGDATESTYLE`, `PGTZ` and `PGGEQO` aren't keywords and aren't read: they only change how psql prints and plans.

mod auth;
mod choices;
mod dialects;
mod hosts;
mod network;
mod origin;
mod parameters;
mod parse;
mod passfile;
mod service;
mod settings;
mod ssl;

use std::path::{Path, PathBuf};
use std::time::Duration;

pub(super) use auth::Method;
pub(super) use choices::CertMode;
use choices::choose;
pub use choices::{ChannelBinding, SslMode, TargetSessionAttrs, TlsVersion};
use dialects::without_line_end;
pub use hosts::{Endpoint, Host};
pub(super) use network::Network;
use parse::parse;
use passfile::PassFile;
pub use settings::{ConninfoError, Secret, Setting, Source};
use settings::{NOT_SHOWN, Settings, shown_name};
pub use ssl::{Roots, Tls};

use crate::model::{KEYWORDS, opaque};
use crate::text::clean;

/// Owners whose tables a powerful role may read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TrustedOwners {
    /// Names from the command line or the configuration file.
    pub named: Vec<String>,
    /// Owners that a person has accepted in a dialog, as [`super::UntrustedOwner::key`].
    pub remembered: Vec<String>,
}

/// Where to connect, as psql takes it on its command line. What is left out comes from the environment.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// `-h`.
    pub host: Option<String>,
    /// `-p`.
    pub port: Option<String>,
    /// `-U`.
    pub user: Option<String>,
    /// `-d`.
    pub dbname: Option<String>,
    /// `--listen`: connection string for the LISTEN session, to bypass a pooler. Anything left out comes from the main
    /// connection.
    pub listen: Option<String>,
}

opaque! {
    /// Complete settings of a connection.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Conninfo {
        /// Hosts to try in order, at least one.
        pub(crate) hosts: Vec<Endpoint>,
        /// Role.
        pub(crate) user: String,
        /// Database.
        pub(crate) dbname: String,
        /// Encryption.
        pub(crate) tls: Tls,
        /// Time limit for each address of a host, including the login.
        pub(crate) connect_timeout: Duration,
        /// First part of application_name. The purpose of the session follows.
        pub(crate) application_name: String,
        /// Server settings for the session, in the form of the `options` keyword.
        pub(crate) options: Option<String>,
        /// Kind of server to accept: primary, standby, writable or any.
        pub(crate) target: TargetSessionAttrs,
        /// Owners whose tables even a powerful role may read.
        pub(crate) trusted: TrustedOwners,
        /// Warnings to show, one line each, for example about a password file that other users can read.
        pub(crate) warnings: Vec<String>,
        pub(super) network: Network,
        /// The ways of logging in that `require_auth` accepts.
        pub(super) methods: Vec<Method>,
        /// The file that has the password, unless one was given or typed. It may not exist yet.
        password_path: Option<PathBuf>,
        /// Why that file couldn't be used for this connection.
        pub(super) password_file_problem: Option<String>,
        settings: Vec<Setting>,
        listen: Option<Box<Conninfo>>,
        origin: Option<origin::Origin>,
    }
}

impl Conninfo {
    /// Merges all settings. In order of precedence: options, connection string, service file, environment, defaults.
    /// Errors are one line and never include a value that may contain a password.
    pub fn resolve(options: &Options, env: &dyn Fn(&str) -> Option<String>) -> Result<Self, ConninfoError> {
        let mut conninfo = Self::resolve_once(options, env)?;
        conninfo.remember_origin(options, env);
        Ok(conninfo)
    }

    fn resolve_once(
        options: &Options,
        env: &dyn Fn(&str) -> Option<String>,
    ) -> Result<Self, ConninfoError> {
        let mut s = Settings::default();
        for text in [&options.dbname, &options.conninfo].into_iter().flatten() {
            parse(text, &mut s)?;
        }
        for (key, value) in [("host", &options.host), ("port", &options.port), ("user", &options.user)] {
            if let Some(value) = value.as_deref().map(without_line_end).filter(|v| !v.is_empty()) {
                s.set(key, value.to_owned(), Source::CommandLine)?;
            }
        }
        service::add_service(&mut s, env)?;
        for keyword in KEYWORDS {
            let Some(variable) = keyword.variable else { continue };
            if let Some(value) = env(variable).as_deref().map(without_line_end).filter(|v| !v.is_empty()) {
                s.set_missing(keyword.name, value.to_owned(), Source::Variable(variable))?;
            }
        }
        let mut conninfo = Self::from_settings(&s, env)?;
        if let Some(text) = options.listen.as_deref().filter(|text| !text.is_empty()) {
            let listen = Self::resolve_listen(&s, text, env);
            conninfo.listen = Some(Box::new(listen.map_err(|e| ConninfoError(format!("--listen: {e}")))?));
        }
        Ok(conninfo)
    }

    /// Resolves the LISTEN session's settings from `text`, and inherits the rest from the main connection. If `text`
    /// names a host, the port isn't inherited. If it names a role or a password file, the password isn't.
    fn resolve_listen(
        main: &Settings,
        text: &str,
        env: &dyn Fn(&str) -> Option<String>,
    ) -> Result<Self, ConninfoError> {
        let mut s = Settings::default();
        parse(text, &mut s)?;
        if s.has("service") {
            service::add_service(&mut s, env)?;
        }
        let mut own = vec!["service", "servicefile"];
        if s.has("host") || s.has("hostaddr") {
            own.extend(["host", "hostaddr", "port"]);
        }
        if s.has("user") || s.has("passfile") {
            own.push("password");
        }
        s.inherit(main, &own);
        Self::from_settings(&s, env)
    }

    fn from_settings(s: &Settings, env: &dyn Fn(&str) -> Option<String>) -> Result<Self, ConninfoError> {
        let user = match s.get("user") {
            Some(user) => user.to_owned(),
            None => whoami::username().map_err(|e| {
                ConninfoError(format!("can't find out your user name ({e}); set it with -U or PGUSER"))
            })?,
        };
        let mut found = Vec::new();
        let hosts = hosts::read_endpoints(s)?;
        let mut conninfo = Self {
            connect_timeout: connect_timeout(s, hosts.len())?,
            hosts,
            dbname: s.get("dbname").unwrap_or(&user).to_owned(),
            user,
            tls: Tls::read(s, env, &mut found)?,
            application_name: ["application_name", "fallback_application_name"]
                .into_iter()
                .find_map(|name| s.get(name))
                .unwrap_or("pgwake")
                .to_owned(),
            options: s.get("options").map(str::to_owned),
            target: choose(s, "target_session_attrs", &TargetSessionAttrs::ALL, TargetSessionAttrs::word)?
                .unwrap_or(TargetSessionAttrs::Any),
            trusted: TrustedOwners::default(),
            warnings: Vec::new(),
            network: Network::read(s)?,
            methods: auth::read_methods(s)?,
            password_path: None,
            password_file_problem: None,
            settings: s.describe(),
            listen: None,
            origin: None,
        };
        conninfo.settings.extend(found);
        if s.get("password").is_none() {
            let usual = || Some(PathBuf::from(env("HOME").filter(|h| !h.is_empty())?).join(".pgpass"));
            conninfo.password_path = s.get("passfile").map(PathBuf::from).or_else(usual);
            if let Err(warning) = conninfo.read_password_file() {
                conninfo.warnings.push(warning);
            }
        }
        conninfo.add_default_settings();
        Ok(conninfo)
    }

    /// Replaces the passwords with those in the file. Fails if the file exists but can't be used.
    fn read_password_file(&mut self) -> Result<(), String> {
        let Some(path) = self.password_path.clone() else { return Ok(()) };
        self.settings.retain(|setting| setting.keyword != "password");
        for endpoint in &mut self.hosts {
            endpoint.password = None;
        }
        let file = PassFile::read(&path)?;
        for endpoint in &mut self.hosts {
            endpoint.find_password(&file, &self.dbname, &self.user);
        }
        if !self.is_without_password() {
            self.add_setting("password", NOT_SHOWN, Source::File(path));
        }
        Ok(())
    }

    /// The settings for one connection, with the password and the client certificate that the files have by now.
    pub(super) fn with_current_credentials(&self) -> Self {
        let mut current = self.clone();
        current.tls.find_identity();
        current.password_file_problem = current.read_password_file().err();
        current
    }

    fn add_setting(&mut self, keyword: &'static str, value: impl AsRef<str>, source: Source) {
        let value = clean(value.as_ref());
        self.settings.push(Setting { keyword, value, source, note: None });
    }

    /// Adds the defaults that are in force, and sorts the settings in the manual's order.
    fn add_default_settings(&mut self) {
        let seconds = |d: Duration| d.as_secs().to_string();
        let names = self.hosts.iter().map(|endpoint| match &endpoint.host {
            Host::Tcp(name) => name.clone(),
            Host::Socket(dir) => dir.display().to_string(),
        });
        let defaults = [
            ("host", names.collect::<Vec<_>>().join(",")),
            ("port", self.hosts.iter().map(|p| p.port.to_string()).collect::<Vec<_>>().join(",")),
            ("dbname", shown_name(&self.dbname)),
            ("user", shown_name(&self.user)),
            ("sslmode", self.tls.mode.word().to_owned()),
            ("channel_binding", self.tls.channel_binding.word().to_owned()),
            ("connect_timeout", seconds(self.connect_timeout)),
            ("application_name", self.application_name.clone()),
            ("target_session_attrs", self.target.word().to_owned()),
        ];
        for (keyword, value) in defaults {
            if !self.settings.iter().any(|setting| setting.keyword == keyword) {
                self.add_setting(keyword, value, Source::Default);
            }
        }
        let order = |name: &str| KEYWORDS.iter().position(|k| k.name == name);
        self.settings.sort_by_key(|setting| order(setting.keyword));
    }

    /// Settings in force, with the source of each, in the manual's order and without passwords.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn settings(&self) -> &[Setting] {
        &self.settings
    }

    /// The same server, role and password, in another database.
    pub(crate) fn with_database(&self, dbname: &str) -> Self {
        Self { dbname: dbname.to_owned(), listen: None, password_path: None, origin: None, ..self.clone() }
    }

    /// As if `dbname` had been given: the password file is read again, and the LISTEN session follows.
    pub(crate) fn in_database(&self, dbname: &str) -> Self {
        let listen = self.listen.as_ref().map(|listen| Box::new(listen.in_database(dbname)));
        let mut other =
            Self { dbname: dbname.to_owned(), listen, ..self.clone() }.with_current_credentials();
        other.settings.retain(|setting| setting.keyword != "dbname");
        other.add_setting("dbname", shown_name(dbname), Source::Conninfo);
        other
    }

    /// `host:port` of each host. Equal texts stand for the same server.
    pub(crate) fn server(&self) -> String {
        self.hosts.iter().map(Endpoint::host_and_port).collect::<Vec<_>>().join(",")
    }

    /// The variables with which a child process connects in the same way. They include the password.
    pub(crate) fn as_variables(&self) -> Vec<(&'static str, String)> {
        let is_plain = |setting: &&Setting| !setting.is_secret() && !setting.keyword.starts_with("service");
        let given = self.settings.iter().filter(is_plain).filter_map(|setting| {
            Some((crate::model::keyword(setting.keyword)?.variable?, setting.value.clone()))
        });
        let password = self.hosts.iter().find_map(|endpoint| endpoint.password.as_ref());
        let password = password.map(|secret| ("PGPASSWORD", secret.reveal().to_owned()));
        let login = [("PGUSER", self.user.clone()), ("PGDATABASE", self.dbname.clone())];
        given.chain(password).chain(login).collect()
    }

    /// Password file, if a password came from it.
    pub(crate) fn pass_file(&self) -> Option<&Path> {
        self.settings.iter().find_map(|setting| match &setting.source {
            Source::File(path) => Some(path.as_path()),
            _ => None,
        })
    }

    /// The service file, if the password came from it.
    pub(super) fn password_service_file(&self) -> Option<&Path> {
        match &self.settings.iter().find(|setting| setting.keyword == "password")?.source {
            Source::Service(_, path) => Some(path),
            _ => None,
        }
    }

    /// Settings of the LISTEN session: `--listen` if given, otherwise the main connection.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn for_listening(&self) -> &Self {
        self.listen.as_deref().unwrap_or(self)
    }

    /// Settings of `--listen`, if given.
    pub(crate) fn listen_mut(&mut self) -> Option<&mut Self> {
        self.listen.as_deref_mut()
    }

    /// Whether `--listen` was given.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn listens_elsewhere(&self) -> bool {
        self.listen.is_some()
    }

    /// Every password that a session may log in with, also one that the password file has got since the start.
    pub(crate) fn passwords(&self) -> Vec<String> {
        let mut passwords = self.listen.as_ref().map(|listen| listen.passwords()).unwrap_or_default();
        for endpoint in self.hosts.iter().chain(&self.with_current_credentials().hosts) {
            passwords.extend(endpoint.password.as_ref().map(|secret| secret.reveal().to_owned()));
        }
        passwords.dedup();
        passwords
    }

    /// Whether no host has a password.
    pub(crate) fn is_without_password(&self) -> bool {
        self.hosts.iter().all(|endpoint| endpoint.password.is_none())
    }

    /// The password that [`Conninfo::set_password`] has set.
    pub(crate) fn typed_password(&self) -> Option<Secret> {
        let is_typed = self.settings.iter().any(|setting| setting.source == Source::Typed);
        self.hosts.first().filter(|_| is_typed)?.password.clone()
    }

    /// Sets a password that a person has typed. The LISTEN session gets it too if it has the same role and no password.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn set_password(&mut self, password: Secret) {
        if let Some(listen) = self.listen.as_deref_mut()
            && listen.user == self.user
            && listen.is_without_password()
        {
            listen.set_password(password.clone());
        }
        for endpoint in &mut self.hosts {
            endpoint.password = Some(password.clone());
        }
        self.password_path = None;
        self.settings.retain(|setting| setting.keyword != "password");
        self.add_setting("password", NOT_SHOWN, Source::Typed);
        self.add_default_settings();
    }

    /// `user@host:port/database`, sanitized for display, without the password.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn address(&self) -> String {
        self.address_at(&self.server())
    }

    /// `user@host:port/database` for one of several hosts. `endpoint` is its `host:port`.
    pub(crate) fn address_at(&self, endpoint: &str) -> String {
        format!("{}@{}/{}", shown_name(&self.user), clean(endpoint), shown_name(&self.dbname))
    }

    /// Applies [`shown_name`] to role and database names in a server message, even if they were truncated to 63 bytes.
    pub(super) fn hide_logins(&self, message: String) -> String {
        let names = [&self.user, &self.dbname].into_iter().filter(|name| name.contains('/'));
        names.fold(message, |message, name| {
            let (name, shown) = (clean(name), shown_name(name));
            message.replace(&name, &shown).replace(name.get(..63).unwrap_or(&name), &shown)
        })
    }
}

/// As in libpq, zero or less means no limit (here: a day), and one second becomes two. The default is 10 s, or 5 s if there are
/// other hosts to try; libpq would wait as long as the operating system does.
fn connect_timeout(s: &Settings, hosts: usize) -> Result<Duration, ConninfoError> {
    Ok(match s.number("connect_timeout")? {
        None => Duration::from_secs(if hosts > 1 { 5 } else { 10 }),
        Some(n) => match u64::try_from(n) {
            Ok(0) | Err(_) => Duration::from_secs(86_400),
            Ok(n) => Duration::from_secs(n.clamp(2, 86_400)),
        },
    })
}
