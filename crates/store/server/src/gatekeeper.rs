//! The questions of the links before they let another process in, and what they tell of it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering::Relaxed};
use std::time::Duration;

use quorate_etcd_api::Histogram;
use quorate_kernel::Process;
use quorate_transport::Logs;
use quorate_transport::protocol::hello::{LogState, Refusal, Versions};

use crate::kv::roster::bit;
use crate::shared::Shared;

/// The versions of a group that this program can take part in.
///
/// | version | what came with it |
/// | - | - |
/// | 1 | the first one |
/// | 2 | the group knows its version; a state is written while the log goes on |
/// | 3 | a state is sent and stored in parts; a quota above 2 GiB |
///
/// A group has the newest version that all its members can take part in. Whatever an older program
/// cannot read is used only from its version on ([`quorate_mvcc::Store::version`]).
pub const VERSIONS: Versions = Versions { oldest: 1, newest: 3 };

/// The facts that a process knows of the others by their links.
#[derive(Debug)]
pub(crate) struct Gatekeeper {
    logs: Arc<dyn Logs>,
    shared: Arc<Shared>,
    own: Versions,
    /// The newest version that each process can take part in; 0 before it has said so.
    newest: Vec<AtomicU16>,
    /// The time that each process took to answer.
    pub(crate) round_trips: Vec<Histogram>,
}

impl Gatekeeper {
    /// The first state of one of `n` processes, which takes part in versions up to `newest`.
    pub(crate) fn new(logs: Arc<dyn Logs>, shared: Arc<Shared>, n: u16, newest: u16) -> Self {
        let own = Versions { newest, ..VERSIONS };
        let newest = (0..n).map(|_| AtomicU16::new(0)).collect();
        let round_trips = (0..n).map(|_| Histogram::default()).collect();
        Self { logs, shared, own, newest, round_trips }
    }

    /// The newest version that this process and these others can take part in, if each of them has
    /// said so, and the group has an older one.
    pub(crate) fn next_version(&self, others: impl Iterator<Item = u16>) -> Option<u16> {
        let newest = |at| self.newest.get(usize::from(at)).map_or(0, |one| one.load(Relaxed));
        let common = others.map(newest).fold(self.own.newest, u16::min);
        (common > self.shared.store().version()).then_some(common)
    }

    /// The reason why this process must not go on: the group has a newer version than it can take
    /// part in.
    pub(crate) fn outgrown(&self) -> Option<Refusal> {
        let version = self.shared.store().version();
        let there = Versions { oldest: version, newest: version };
        (version > self.own.newest).then_some(Refusal::Versions { here: self.own, there })
    }
}

impl Logs for Gatekeeper {
    fn own(&self) -> LogState {
        self.logs.own()
    }

    fn meets(&self, from: u16, log: LogState) -> Result<(), Refusal> {
        // Until the protocol has followed the list, its vote may be needed.
        let known = self.shared.known();
        let members = known.voters | known.learners;
        let counts = members == 0 || members & bit(Process(from)) != 0;
        if !counts && self.shared.store().members().has_removed(from) {
            return Err(Refusal::Removed { from });
        }
        self.logs.meets(from, log)
    }

    /// Nobody may take part who cannot read what the group says by now.
    fn versions(&self) -> Versions {
        let oldest = self.shared.store().version().clamp(self.own.oldest, self.own.newest);
        Versions { oldest, ..self.own }
    }

    fn hears(&self, from: u16, versions: Versions) {
        if let Some(newest) = self.newest.get(usize::from(from)) {
            newest.store(versions.newest, Relaxed);
        }
    }

    fn answered(&self, by: u16, took: Duration) {
        if let Some(round_trips) = self.round_trips.get(usize::from(by)) {
            round_trips.observe(took);
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_mvcc::Command;

    use super::*;

    #[derive(Debug)]
    struct Nothing;

    impl Logs for Nothing {
        fn own(&self) -> LogState {
            LogState::default()
        }

        fn meets(&self, _: u16, _: LogState) -> Result<(), Refusal> {
            Ok(())
        }
    }

    fn versions(newest: u16) -> Versions {
        Versions { oldest: 1, newest }
    }

    /// Three processes, whose programs are replaced one after the other.
    #[test]
    fn the_version_rises_once_everybody_can_take_part_in_it() {
        let shared = Arc::<Shared>::default();
        let gate = Gatekeeper::new(Arc::new(Nothing), shared.clone(), 3, 2);
        let others = || [1, 2].into_iter();
        assert_eq!(gate.next_version(others()), None, "nobody has said anything");
        gate.hears(1, versions(2));
        gate.hears(2, versions(1));
        assert_eq!(gate.next_version(others()), None, "p2 has the old program");
        assert_eq!(gate.versions(), versions(2), "and may take part");
        gate.hears(2, versions(3));
        assert_eq!(gate.next_version(others()), Some(2));
        shared.change(|store| store.apply(&Command::Version(2))).expect("it is never refused");
        assert_eq!(gate.next_version(others()), None);
        assert_eq!(gate.versions().oldest, 2, "the old program may take part no more");
        assert_eq!(gate.outgrown(), None);
        shared.change(|store| store.apply(&Command::Version(3))).expect("it is never refused");
        assert!(gate.outgrown().is_some_and(Refusal::is_final));
    }
}
