//! The protocols of the catalogue that can drive a store: those that replicate a log.

mod item;
#[cfg(test)]
mod large_commands;
mod stores;

use std::time::Duration;

use quorate_kernel::{Domain, Group, Process, Protocol, RecordOf, Setup};
use quorate_problems::ReplicatedLog;
use quorate_protocols::log::multi_paxos::{self, MultiPaxos};
use quorate_protocols::log::raft::{self, Form, NoPreVote, Plain, Raft, SingleServer};

pub use self::item::Item;
pub use self::stores::{STORES, StoreVisitor, visit_store};

/// How long a tick of the protocols' time is.
pub const TICK: Duration = Duration::from_micros(1);
/// After how many entries the state takes the place of the log, unless the user says otherwise.
const ENTRIES: &str = "10000";
/// The number of commands that a leader gathers at most, and for how many ticks: less time than a
/// sync takes. So all that has come in at once goes to each of the others in one message, where it
/// would be one for each command until the window is full.
const BATCH: &str = "1024";
const LINGER: &str = "1";

/// Parameters of the catalogue that a store was not built for: who is a member, and what clients
/// do, is not the protocol's to say here.
const NOT_HERE: &[&str] =
    &["change", "changes", "each", "members", "sessions", "transfer", "unsafe", "witness"];

/// How often a leader says that it leads, and how long others wait for it at least.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pulse {
    /// How often a leader says so.
    pub beat: Duration,
    /// The least time of an election.
    pub election: Duration,
}

/// A protocol that replicates a log of commands for the store.
pub trait Log: Protocol<Problem = ReplicatedLog<Item>> {
    /// Its configuration, as the catalogue makes it for the form of this name; for the
    /// protocol itself, if it has no such form.
    ///
    /// # Errors
    /// A sentence that says what does not fit and what would.
    fn catalogued(form: &str, setup: &Setup) -> Result<Self::Config, String>;

    /// Its configuration with times as a machine needs them, and these parameters.
    ///
    /// # Errors
    /// A sentence that says what does not fit and what would.
    fn configure_store(
        form: &str,
        group: Group,
        pulse: Pulse,
        settings: &[(String, String)],
    ) -> Result<Self::Config, String> {
        let (all, delay_ticks) = Self::settings(pulse, settings)?;
        let domain = Domain { size: 2 };
        Self::catalogued(form, &Setup { settings: all, delay_ticks, ..Setup::of(group, domain) })
    }

    /// The same for a group whose members change: the first `founders` processes are members in the
    /// beginning.
    ///
    /// # Errors
    /// A sentence that says what does not fit and what would.
    fn configure_open(
        form: &str,
        (group, founders): (Group, u16),
        pulse: Pulse,
        settings: &[(String, String)],
    ) -> Result<Self::Config, String> {
        if !Self::CHANGES {
            return Err(format!("the members of {form} cannot change: leave out `seats`"));
        }
        let (mut all, delay_ticks) = Self::settings(pulse, settings)?;
        all.push(("members".into(), founders.to_string()));
        all.push(("spread".into(), (2 * founders).to_string()));
        // How many may fail depends on the members that there are.
        let (group, domain) = (Group { f: 0, ..group }, Domain { size: 2 });
        Self::catalogued(form, &Setup { settings: all, delay_ticks, ..Setup::of(group, domain) })
    }

    /// All parameters that the catalogue is given for that, and the bound on a message in ticks.
    ///
    /// # Errors
    /// If one of them is not for a store.
    fn settings(
        pulse: Pulse,
        settings: &[(String, String)],
    ) -> Result<(Vec<(String, String)>, u64), String> {
        let own = Self::DEFAULTS.iter().map(|(key, value)| ((*key).into(), (*value).into()));
        in_ticks(pulse, Self::IN_BEATS, &own.chain(settings.iter().cloned()).collect::<Vec<_>>())
    }

    /// The parameters that only this protocol has, as a store needs them.
    const DEFAULTS: &[(&str, &str)] = &[];

    /// True if it is told in beats how long to wait for a leader, and not in ticks.
    const IN_BEATS: bool;

    /// The leader, as far as is known.
    fn leader(&self) -> Option<Process>;

    /// Through which index everything is committed, and applied.
    fn commit(&self) -> u64;

    /// The last index of the log on the disk.
    fn last(stable: &Self::Stable) -> u64;

    /// Through which index the log was dropped, and how many commands and entries that do nothing
    /// were in that.
    fn dropped(stable: &Self::Stable) -> (u64, u64);

    /// True if a record drops a part of the log.
    fn drops(record: &RecordOf<Self>) -> bool;

    /// The first record of a log that begins with a state, in the place of one command. Every
    /// process of a new group has it, so that nobody ever lacks what came before.
    fn founded() -> RecordOf<Self>;

    /// Through which index a message tells its receiver to drop its log, and how many commands and
    /// entries that do nothing that is.
    fn carries(message: &Self::Message) -> Option<(u64, u64)>;

    /// True if a leader can say where to read without an entry in the log.
    const READS: bool;

    /// True if members can come and go.
    const CHANGES: bool;
}

/// What the catalogue is told, with times as a machine needs them.
fn in_ticks(
    pulse: Pulse,
    in_beats: bool,
    settings: &[(String, String)],
) -> Result<(Vec<(String, String)>, u64), String> {
    if let Some((key, _)) = settings.iter().find(|(key, _)| NOT_HERE.contains(&key.as_str())) {
        return Err(format!(
            "{key} is for runs of the catalogue, and not for a store: leave it out"
        ));
    }
    let ticks = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX >> 20);
    let beat = ticks(pulse.beat).max(2);
    let patience = if in_beats { ticks(pulse.election) / beat } else { ticks(pulse.election) };
    let patience = patience.max(1);
    let mut all: Vec<(String, String)> = vec![
        ("beat".into(), beat.to_string()),
        ("patience".into(), patience.to_string()),
        ("snapshot".into(), ENTRIES.into()),
        ("batch".into(), BATCH.into()),
        ("linger".into(), LINGER.into()),
    ];
    all.extend_from_slice(settings);
    Ok((all, beat / 2))
}

impl Log for Raft<Item> {
    /// The log is in memory, so it is trimmed early.
    const DEFAULTS: &[(&str, &str)] = &[("trim", "8192")];
    const IN_BEATS: bool = true;
    const READS: bool = true;
    const CHANGES: bool = true;

    fn catalogued(form: &str, setup: &Setup) -> Result<raft::Config, String> {
        match form {
            Plain::NAME => raft::configure::<Plain>(setup),
            NoPreVote::NAME => raft::configure::<NoPreVote>(setup),
            SingleServer::NAME => raft::configure::<SingleServer>(setup),
            _ => Self::configure(setup),
        }
    }

    fn leader(&self) -> Option<Process> {
        Self::leader(self)
    }

    fn commit(&self) -> u64 {
        Self::commit(self)
    }

    fn last(stable: &raft::PersistentState<Item>) -> u64 {
        stable.last().index
    }

    fn dropped(stable: &raft::PersistentState<Item>) -> (u64, u64) {
        (stable.snapshot.last.index, stable.snapshot.length)
    }

    fn drops(record: &raft::Record<Item>) -> bool {
        matches!(record, raft::Record::Snapshot(..) | raft::Record::Join(..))
    }

    fn founded() -> raft::Record<Item> {
        let last = raft::LogId { term: 1, index: 1 };
        let snapshot = raft::Snapshot { last, length: 1, ..raft::Snapshot::default() };
        raft::Record::Snapshot(last.term, snapshot.into(), 0)
    }

    fn carries(message: &raft::Message<Item>) -> Option<(u64, u64)> {
        let snapshot = match message {
            raft::Message::InstallSnapshot { snapshot, .. } => snapshot,
            raft::Message::Vote { missing: Some(missing), .. } => missing.snapshot.as_ref()?,
            _ => return None,
        };
        Some((snapshot.last.index, snapshot.length))
    }
}

impl Log for MultiPaxos<Item> {
    const IN_BEATS: bool = false;
    const READS: bool = false;
    const CHANGES: bool = false;

    fn catalogued(_: &str, setup: &Setup) -> Result<multi_paxos::Config, String> {
        Self::configure(setup)
    }

    fn leader(&self) -> Option<Process> {
        Self::leader(self)
    }

    fn commit(&self) -> u64 {
        Self::commit(self)
    }

    fn last(stable: &multi_paxos::PersistentState<Item>) -> u64 {
        stable.log.last().unwrap_or(stable.snapshot.through)
    }

    fn dropped(stable: &multi_paxos::PersistentState<Item>) -> (u64, u64) {
        (stable.snapshot.through, stable.snapshot.length)
    }

    fn drops(record: &multi_paxos::Record<Item>) -> bool {
        matches!(record, multi_paxos::Record::Snapshot(..))
    }

    fn founded() -> multi_paxos::Record<Item> {
        let snapshot = multi_paxos::Snapshot { through: 1, length: 1, ..Default::default() };
        multi_paxos::Record::Snapshot(snapshot, 0)
    }

    fn carries(message: &multi_paxos::Message<Item>) -> Option<(u64, u64)> {
        match message {
            multi_paxos::Message::InstallSnapshot(state)
            | multi_paxos::Message::Promise(_, Some(state), _) => {
                Some((state.through, state.length))
            }
            _ => None,
        }
    }
}
