//! What all tasks of the links know.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use tokio::sync::{mpsc, watch};

use crate::counters::{Counters, DoorCounters};
use crate::outbox::Outbox;
use crate::protocol::error::Ended;
use crate::protocol::hello::{Hello, Refusal, Versions};
use crate::settings::Settings;
use crate::source::{Arrival, Source};
use crate::strangers::Strangers;

/// True if there are connections to and from a peer.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Connected {
    /// Messages can go to it.
    pub to: bool,
    /// Messages can come from it.
    pub from: bool,
}

/// The answer of a peer when it was dialled last.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Answer {
    /// It was not dialled yet, or that goes on.
    #[default]
    None,
    /// It takes messages.
    Welcome,
    /// It refuses this process.
    Refused(Refusal),
    /// It did not answer.
    Silent,
    /// It has no address: as far as is known there is no such process.
    Absent,
}

/// What is known of a peer.
#[derive(Debug)]
pub(crate) struct Peer {
    pub(crate) outbox: Outbox,
    pub(crate) source: Source,
    pub(crate) counters: Arc<Counters>,
    trouble: Trouble,
}

/// The reason why the last connection was not made, or ended.
#[derive(Default, Debug)]
pub(crate) struct Trouble(Mutex<Option<String>>);

impl Trouble {
    pub(crate) fn get(&self) -> Option<String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// True if it is another one than before.
    fn set(&self, trouble: Option<String>) -> bool {
        let mut own = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_new = *own != trouble;
        *own = trouble;
        is_new
    }
}

impl Peer {
    pub(crate) fn new(number: u16, settings: &Settings) -> Self {
        let counters = Arc::new(Counters::default());
        Self {
            outbox: Outbox::new(number, settings, counters.clone()),
            source: Source::new(number, settings.delivery, counters.clone()),
            counters,
            trouble: Trouble::default(),
        }
    }

    pub(crate) fn trouble(&self) -> Option<String> {
        self.trouble.get()
    }

    pub(crate) fn set_trouble(&self, trouble: Option<String>) -> bool {
        self.trouble.set(trouble)
    }
}

/// What all tasks know.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) settings: Settings,
    /// What this process says of itself; `to` is filled in for each peer.
    pub(crate) own: Hello,
    /// By number; this process's own is not used.
    pub(crate) peers: Vec<Peer>,
    /// Where each listens; empty for one that there is not.
    pub(crate) addresses: RwLock<Vec<String>>,
    pub(crate) arrivals: mpsc::Sender<Arrival>,
    pub(crate) connected: watch::Sender<Vec<Connected>>,
    pub(crate) answers: watch::Sender<Vec<Answer>>,
    pub(crate) strangers: Strangers,
    pub(crate) door: DoorCounters,
    pub(crate) door_trouble: Trouble,
}

impl Shared {
    /// The number of processes.
    pub(crate) fn n(&self) -> u16 {
        self.peers.len() as u16
    }

    pub(crate) fn peer(&self, number: u16) -> &Peer {
        &self.peers[usize::from(number)]
    }

    /// Where a peer listens, if it is known.
    pub(crate) fn address(&self, number: u16) -> Option<String> {
        let all = self.addresses.read().unwrap_or_else(PoisonError::into_inner);
        all.get(usize::from(number)).filter(|address| !address.is_empty()).cloned()
    }

    /// A peer listens there from now on; whether it did not before.
    pub(crate) fn set_address(&self, number: u16, address: &str) -> bool {
        let mut all = self.addresses.write().unwrap_or_else(PoisonError::into_inner);
        let known = all.get_mut(usize::from(number)).filter(|known| *known != address);
        known.map(|known| *known = address.into()).is_some()
    }

    /// The hello of this process to a peer.
    pub(crate) fn hello(&self, to: u16) -> Hello {
        let logs = self.settings.logs.as_ref();
        let log = logs.map(|logs| logs.own()).unwrap_or_default();
        Hello { to, log, versions: self.versions(), ..self.own }
    }

    /// Refuses a peer that is not who it should be, or has not the log that it had.
    pub(crate) fn admits(&self, hello: &Hello) -> Result<(), Refusal> {
        hello.fits(&Hello { versions: self.versions(), ..self.own }, self.n())?;
        let Some(logs) = &self.settings.logs else { return Ok(()) };
        logs.meets(hello.from, hello.log)?;
        logs.hears(hello.from, hello.versions);
        Ok(())
    }

    fn versions(&self) -> Versions {
        self.settings.logs.as_ref().map(|logs| logs.versions()).unwrap_or_default()
    }

    pub(crate) fn answered(&self, to: u16, answer: Answer) {
        self.answers.send_if_modified(|answers| {
            let before = std::mem::replace(&mut answers[usize::from(to)], answer);
            before != answer
        });
    }

    /// Changes who is connected; nobody else does so meanwhile.
    pub(crate) fn set_connected<T>(&self, change: impl FnOnce(&mut Vec<Connected>) -> T) -> T {
        let mut result = None;
        self.connected.send_modify(|connected| result = Some(change(connected)));
        result.expect("it is called once")
    }

    /// A connection to a peer was not made, or has ended. What is said again and again is said
    /// aloud once.
    pub(crate) fn lost(&self, to: u16, ended: &Ended) {
        let (me, why) = (self.own.from, ended.to_string());
        if self.peer(to).set_trouble(Some(why.clone())) {
            tracing::warn!("p{me} is not connected to p{to}: {why}");
        } else {
            tracing::debug!("p{me} is not connected to p{to}: {why}");
        }
    }

    /// A connection from a peer has ended.
    pub(crate) fn parted(&self, from: u16, ended: &Ended) {
        let me = self.own.from;
        if ended.is_malformed() {
            tracing::warn!("p{me} has shut out p{from}: {ended}");
        } else {
            tracing::info!("p{from} is not connected to p{me}: {ended}");
        }
    }

    /// A connection has ended before it was known who speaks.
    pub(crate) fn turned_away(&self, address: SocketAddr, ended: &Ended) {
        match ended {
            Ended::Late(_) => self.door.late.add(1),
            Ended::CrowdedOut => self.door.crowded_out.add(1),
            _ => self.door.refused.add(1),
        }
        let me = self.own.from;
        let why = ended.to_string();
        if self.door_trouble.set(Some(why.clone())) {
            tracing::warn!("p{me} has turned away {address}: {why}");
        } else {
            tracing::debug!("p{me} has turned away {address}: {why}");
        }
    }
}
