//! When the state machine takes a snapshot, and how it installs one.

use std::collections::BTreeMap;

use quorate_kernel::Process;

use super::KvStateMachine;
use super::expiry_votes::ExpiryVotes;
use super::fault_model::FaultModel;
use super::log_protocol::LogProtocol;
use super::member::Member;
use super::snapshot::{LoadedSnapshot, PartialSnapshot, StoreSnapshot};

/// The snapshots that a process is taking and receiving.
#[derive(Debug, Default)]
pub(super) struct Snapshots {
    /// The log index of the next snapshot, and the applied count at which to take it.
    pub(super) due: Option<(u64, u64)>,
    /// The latest snapshot, until the runtime takes it.
    pub(super) taken: Option<StoreSnapshot>,
    /// True if the state was replaced from outside the log since the runtime took a snapshot.
    pub(super) is_received: bool,
    /// Partly loaded snapshots, by sender. This process's own is the checkpoint.
    pub(super) incoming: BTreeMap<Process, PartialSnapshot>,
}

impl<L: LogProtocol> KvStateMachine<L> {
    /// Takes the snapshot for `stable` as soon as the store has applied exactly the compacted
    /// slots.
    pub(super) fn await_snapshot(&mut self, stable: &L::Stable) {
        let missed = self.snapshots.due.replace(L::compacted(stable));
        self.snapshots.taken = None;
        self.faults.on_snapshot_due(stable, missed.is_some());
        self.snapshot_if_due();
    }

    pub(super) fn snapshot_if_due(&mut self) {
        let Member { shared, applied, leases, .. } = &self.member;
        if let Some((index, _)) = self.snapshots.due.take_if(|(_, due)| due == applied) {
            let snapshot = StoreSnapshot::new(&shared.store(), index, *applied, &leases.votes);
            self.faults.on_snapshot(self.snapshots.taken.insert(snapshot));
        }
    }

    pub(super) fn replace_store(
        &mut self,
        LoadedSnapshot { applied, store, votes, .. }: LoadedSnapshot,
    ) {
        let member = &mut self.member;
        (member.applied, member.leases.votes) = (applied, votes);
        member.shared.replace(store);
        if member.leases.timers.is_some() {
            member.restart_timers();
        }
    }

    /// Empties the store, when the process rejoins as a new member with an empty log.
    pub(super) fn reset(&mut self) {
        self.snapshots.is_received = true;
        let (store, votes) = (self.member.shared.store().emptied(), ExpiryVotes::default());
        self.replace_store(LoadedSnapshot { index: 0, applied: 0, store, votes });
        self.snapshot_if_due();
    }

    /// Installs the received snapshot through slot `through`, unless that slot is already applied.
    pub(super) fn install_snapshot(&mut self, through: u64) {
        if self.member.applied < through {
            // The runtime never accepts or stores such a message without its snapshot.
            let state = self.member.staged.remove(&through).expect("a state comes with its store");
            assert_eq!(
                state.applied, through,
                "a snapshot has the slot that the protocol installs"
            );
            self.member.shared.keep_history();
            self.replace_store(state);
            self.snapshots.is_received = true;
            tracing::info!(slot = through, "installed a snapshot from a peer");
            // The snapshot may cover pending commands, which are then never answered. One with a
            // deadline waits for it, since it could still reach a leader until then.
            self.member.abandon_writes(|write| write.entry.deadline().is_none());
        }
        self.member.staged.retain(|slots, _| *slots > through);
        self.snapshot_if_due();
    }
}
