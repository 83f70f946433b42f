//! Reads the command line's options, the configuration file and the target once, for any command that connects.

pub(super) mod database_url;
pub(super) mod hints;
pub(super) mod password;
mod profiles;
pub(super) mod settings;
pub(super) mod trust;

use std::sync::Arc;

use super::{Connect, Failure, print_warnings};
use crate::config::{Settings, Target};
use crate::postgres::{self, Conninfo};
use crate::queue::profile::Profile;
use crate::sampler;
pub(super) use profiles::{known_profiles, load_profile};
use settings::LoadedSettings;

#[derive(Clone, Debug)]
pub(super) struct Options {
    pub connect: Connect,
    pub config: Arc<LoadedSettings>,
    pub target: Option<Target>,
    /// The command's own connection string.
    pub text: Option<String>,
    /// The address of the LISTEN session, if the command line gives one.
    pub listen: Option<String>,
    /// Whether a watch starts from the exporter's history.
    pub uses_history: bool,
}

impl Options {
    pub(super) fn load(connect: &Connect, text: Option<String>) -> Result<Self, Failure> {
        let config = settings::load(connect)?;
        let target = settings::find_target(&config, connect, text.as_deref())?;
        Ok(Self {
            connect: connect.clone(),
            config: Arc::new(config),
            target,
            text,
            listen: None,
            uses_history: false,
        })
    }

    /// For a command that writes. Fails if the target or the configuration file is read-only.
    pub(super) fn load_writable(connect: &Connect, text: Option<String>) -> Result<Self, Failure> {
        let options = Self::load(connect, text)?;
        match options.why_read_only() {
            Some(why) => Err(Failure::failed(why)),
            None => Ok(options),
        }
    }

    pub(super) fn settings(&self) -> &Settings {
        &self.config.settings
    }

    pub(super) fn settings_mut(&mut self) -> &mut Settings {
        &mut Arc::make_mut(&mut self.config).settings
    }

    pub(super) fn why_read_only(&self) -> Option<String> {
        if let Some(target) = &self.target
            && target.read_only
        {
            return Some(format!("the target @{} is read-only in the configuration file", target.name));
        }
        self.settings().read_only.then(|| "the configuration file says read_only = true".to_owned())
    }

    /// The profiles named by `--profile` or the target. Defaults to all known profiles, opened only if their table exists.
    pub(super) fn profiles(&self) -> Result<Vec<Profile>, Failure> {
        profiles::choose(self)
    }

    /// Finds where to connect. Prints warnings, and asks for a password if the server wants one.
    pub(super) fn conninfo(&self) -> Result<Conninfo, Failure> {
        let mut conninfo = self.quiet_conninfo()?;
        print_warnings(&conninfo.warnings);
        password::ask_if_needed(&self.connect, &mut conninfo)?;
        Ok(conninfo)
    }

    /// Finds where to connect, from the options, the connection string, the target, the environment and the defaults.
    pub(super) fn quiet_conninfo(&self) -> Result<Conninfo, Failure> {
        let connect = &self.connect;
        let target = self.target.as_ref();
        // `conninfo` overrides `dbname`. So `-d` overrides the positional string, and both override a target.
        let not_a_name = |text: &String| !text.starts_with('@');
        let dbname = connect.dbname.clone().filter(not_a_name);
        let conninfo = self.text.clone().filter(not_a_name);
        let (dbname, conninfo) = match target {
            Some(target) => (Some(target.conninfo.clone()).filter(|c| !c.is_empty()), conninfo.or(dbname)),
            None => (conninfo, dbname),
        };
        let options = postgres::Options {
            conninfo,
            host: connect.host.clone(),
            port: connect.port.clone(),
            user: connect.user.clone(),
            dbname,
            listen: self.listen.clone().or_else(|| target.and_then(|t| t.listen.clone())),
        };
        let mut conninfo =
            Conninfo::resolve(&options, &|name| std::env::var(name).ok()).map_err(Failure::usage)?;
        conninfo.trusted.named.clone_from(&connect.trust);
        conninfo.trusted.named.extend(target.into_iter().flat_map(|t| t.trust.clone()));
        conninfo.trusted.remembered = trust::load_trusted_owners();
        Ok(conninfo)
    }

    /// Everything that a watch of the chosen database takes.
    pub(super) fn watch_setup(&self) -> Result<sampler::Setup, Failure> {
        let profiles = self.profiles()?;
        let limits = profiles::limits_for(&self.config, &profiles)?;
        Ok(sampler::Setup { limits, ..self.watch_setup_of(profiles, self.conninfo()?) })
    }

    pub(super) fn watch_setup_of(&self, profiles: Vec<Profile>, conninfo: Conninfo) -> sampler::Setup {
        let settings = self.settings();
        sampler::Setup {
            profiles,
            sampling: settings.sampling,
            thresholds: settings.thresholds,
            limits: settings.limits.clone(),
            ..sampler::Setup::new(conninfo)
        }
    }
}
