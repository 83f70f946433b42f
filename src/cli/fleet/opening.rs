//! Connects to a member while the table of the fleet stays on the screen, and asks for what's missing.

use std::sync::Arc;

use tokio::sync::oneshot;

use super::selection::{Chosen, Selection};
use super::state::State;
use crate::cli::dashboard::network::{self, Opened};
use crate::cli::dashboard::{self, DashboardArgs, Prepared};
use crate::cli::options::{password, trust};
use crate::cli::watch::Waits;
use crate::cli::{Connect, Failure, Options, print_err};
use crate::diagnosis::Fleet;
use crate::model::{Member, MemberKind, OutageKind, Place};
use crate::postgres::{Conninfo, forget_wrong_password};
use crate::sampler::EventBuffer;
use crate::tui::state::{FleetPart, Setup};

/// What all dashboards of a fleet are made from.
pub(super) struct Opener<'a> {
    pub options: &'a Options,
    pub args: &'a DashboardArgs,
    pub selection: &'a Selection,
    pub state: &'a State,
}

/// One try to open a member.
pub(super) struct Attempt {
    pub place: Place,
    member: Member,
    conninfo: Conninfo,
    /// Whether a person has typed the password.
    is_typed: bool,
}

pub(super) enum Reached {
    Dashboard(Box<(Setup, Opened)>),
    /// A person has to answer a question first.
    Question(Box<Attempt>, Failure),
    Refused(String),
}

impl Opener<'_> {
    fn chosen(&self, member: &Member) -> Option<&Chosen> {
        self.selection.chosen.get(member.origin)
    }

    pub(super) fn attempt(&self, place: Place) -> Result<Attempt, String> {
        let member = self.state.ask(|fleet, _| fleet.database(&place.target).map(|it| it.member.clone()));
        let member = member.ok_or("it has left the fleet")?;
        let chosen = self.chosen(&member).ok_or("correct its settings, and start pgwake again")?;
        let conninfo = in_database_of(&member, &chosen.conninfo.borrow());
        Ok(Attempt { place, member, conninfo, is_typed: false })
    }

    /// Dropping the future gives up.
    pub(super) async fn reach(&self, attempt: Attempt) -> Reached {
        forget_wrong_password(&attempt.conninfo);
        let mut opened = self.connect_to(&attempt).await;
        if opened.as_ref().is_err_and(|failure| failure.is_server_busy) {
            // The fleet itself may have the last connection.
            let setup = &self.selection.setup;
            let crowding = setup.crowdings.at(&setup.origins[attempt.member.origin].member.server);
            let _alone = crowding.seat_alone().await;
            opened = self.connect_to(&attempt).await;
        }
        let failure = match opened {
            Ok(opened) => {
                self.wake(&attempt, attempt.is_typed);
                return Reached::Dashboard(Box::new(opened));
            }
            Err(failure) => failure,
        };
        if failure.untrusted.is_some() || failure.wants_password && !self.options.connect.no_password {
            return Reached::Question(Box::new(attempt), failure);
        }
        if attempt.member.kind == MemberKind::List {
            self.wake(&attempt, false);
        }
        Reached::Refused(failure.in_one_line())
    }

    async fn connect_to(&self, attempt: &Attempt) -> Result<(Setup, Opened), Failure> {
        let member = &attempt.member;
        if member.kind == MemberKind::List {
            let outage =
                |fleet: &Fleet, _| Some(fleet.database(&member.name)?.down.as_ref()?.outage.clone());
            let outage = self.state.ask(outage);
            let wants_password = outage.as_ref().is_some_and(|it| it.kind == OutageKind::Password);
            let why = outage.map_or("it's the list of a server's databases".to_owned(), |it| it.detail);
            return Err(Failure { wants_password, ..Failure::failed(why) });
        }
        let target = self.chosen(member).and_then(|chosen| chosen.target.clone());
        let profiles = self.selection.setup.origins[member.origin].profiles.to_vec();
        let options = Options { target, ..self.options.clone() };
        let sampler = options.watch_setup_of(profiles, attempt.conninfo.clone());
        let Prepared { mut setup, mut network } = dashboard::prepare(&options, self.args, sampler)?;
        network.is_of_fleet = true;
        setup.fleet = Some(FleetPart::Member(attempt.place.clone()));
        let (answer, answered) = oneshot::channel();
        let open = move || {
            drop(answer.send(Opened::connect(network, Waits::Never, Arc::new(EventBuffer::default()))))
        };
        network::thread("opening").spawn(open)?;
        Ok((setup, answered.await??))
    }

    /// Lets the members of this origin that are down try again at once. `takes_password`: with that of
    /// `attempt`.
    fn wake(&self, attempt: &Attempt, takes_password: bool) {
        let Some(chosen) = self.chosen(&attempt.member) else { return };
        let is_down = self
            .state
            .ask(|fleet, _| fleet.database(&attempt.member.name).is_some_and(|it| it.down.is_some()));
        chosen.conninfo.send_if_modified(|conninfo| {
            if takes_password && conninfo.user == attempt.conninfo.user {
                attempt.conninfo.typed_password().into_iter().for_each(|it| conninfo.set_password(it));
            }
            is_down || takes_password
        });
    }

    /// Asks at the terminal. Returns the next attempt, unless the person gives up or there's no dashboard
    /// to open.
    pub(super) fn ask(&self, mut attempt: Attempt, failure: &Failure) -> Result<Option<Attempt>, Failure> {
        let Some(chosen) = self.chosen(&attempt.member) else { return Ok(None) };
        let Some(owner) = &failure.untrusted else {
            print_err(format_args!("pgwake: {}", failure.line));
            attempt.is_typed = password::ask(&mut attempt.conninfo)?;
            if attempt.is_typed && attempt.member.kind == MemberKind::List {
                forget_wrong_password(&attempt.conninfo);
                self.wake(&attempt, true);
                return Ok(None);
            }
            return Ok(attempt.is_typed.then_some(attempt));
        };
        match trust::ask(owner, &failure.line, "go back")? {
            trust::Answer::Nothing => return Ok(None),
            trust::Answer::Trust => {
                attempt.conninfo.trusted.remembered.push(owner.key());
                chosen.conninfo.send_modify(|conninfo| conninfo.trusted.remembered.push(owner.key()));
            }
            trust::Answer::Role(role) => {
                let connect = Connect { user: Some(role), ..self.options.connect.clone() };
                let options = Options { connect, target: chosen.target.clone(), ..self.options.clone() };
                let conninfo = options.quiet_conninfo()?;
                attempt.conninfo = in_database_of(&attempt.member, &conninfo);
                // The other databases of a list may not let this role in.
                if attempt.member.kind == MemberKind::Named {
                    chosen.conninfo.send_replace(conninfo);
                }
            }
        }
        Ok(Some(attempt))
    }
}

fn in_database_of(member: &Member, conninfo: &Conninfo) -> Conninfo {
    match &member.kind {
        MemberKind::Listed(database) => conninfo.in_database(database),
        _ => conninfo.clone(),
    }
}
