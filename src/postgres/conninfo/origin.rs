//! What settings with a service were made from. As in libpq, the service file is read again for each connection.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use super::{Conninfo, ConninfoError, Options};
use crate::model::KEYWORDS;

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Origin(Arc<Inputs>);

struct Inputs {
    options: Options,
    variables: BTreeMap<&'static str, String>,
    is_listen: bool,
    /// The settings as they were first resolved. What differs from these was changed by the program, and stays.
    first: Conninfo,
}

impl PartialEq for Inputs {
    fn eq(&self, other: &Self) -> bool {
        self.first == other.first
    }
}

impl Eq for Inputs {}

/// The inputs may have passwords.
impl fmt::Debug for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Origin")
    }
}

impl Conninfo {
    pub(super) fn remember_origin(&mut self, options: &Options, env: &dyn Fn(&str) -> Option<String>) {
        let is_service =
            |conninfo: &Self| conninfo.settings.iter().any(|setting| setting.keyword == "service");
        if !is_service(self) && !is_service(self.for_listening()) {
            return;
        }
        let mut variables = BTreeMap::new();
        let others = ["HOME", "PGSERVICE", "PGSERVICEFILE", "PGSYSCONFDIR"];
        for name in KEYWORDS.iter().filter_map(|keyword| keyword.variable).chain(others) {
            variables.extend(env(name).map(|value| (name, value)));
        }
        let origin = |first: &Self, is_listen: bool| {
            let (options, variables) = (options.clone(), variables.clone());
            Some(Origin(Arc::new(Inputs { options, variables, is_listen, first: first.clone() })))
        };
        self.origin = origin(self, false);
        if let Some(listen) = &mut self.listen {
            listen.origin = origin(listen, true);
        }
    }

    /// These settings with what the service file says by now.
    pub(in crate::postgres) fn with_current_service(&self) -> Result<Self, ConninfoError> {
        let Some(Origin(inputs)) = &self.origin else { return Ok(self.clone()) };
        let resolved = Self::resolve_once(&inputs.options, &|name| inputs.variables.get(name).cloned())?;
        let mut now = if inputs.is_listen { resolved.for_listening().clone() } else { resolved };
        let first = &inputs.first;
        if let Some(password) = self.typed_password().filter(|_| self.user == now.user) {
            now.set_password(password);
        } else if self.password_path.is_none() || self.server() != first.server() {
            keep_change(&first.hosts, &self.hosts, &mut now.hosts);
        }
        keep_change(&first.user, &self.user, &mut now.user);
        keep_change(&first.tls, &self.tls, &mut now.tls);
        keep_change(&first.connect_timeout, &self.connect_timeout, &mut now.connect_timeout);
        keep_change(&first.application_name, &self.application_name, &mut now.application_name);
        keep_change(&first.options, &self.options, &mut now.options);
        keep_change(&first.target, &self.target, &mut now.target);
        // The queues that are shown, and the jobs that a confirmation names, belong to this database.
        now.dbname.clone_from(&self.dbname);
        now.warnings.clone_from(&self.warnings);
        Ok(now)
    }
}

fn keep_change<T: Clone + PartialEq>(first: &T, own: &T, now: &mut T) {
    if own != first {
        now.clone_from(own);
    }
}
