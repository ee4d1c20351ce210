//! Adapts Simplex, which tolerates traitors, to drive the store (decision 0050).

use std::sync::Arc;

use quorate_kernel::{Process, Protocol, Setup};
use quorate_protocols::log::simplex::{
    BlockId, Checkpoint, Config, Cryptography, Durable, Hash, Message, Record, Simplex, Vote,
    VoteKind,
};

use crate::replication::evidence::SignedVote;
use crate::replication::keys::SigningKeys;
use crate::replication::{ElectionTiming, LogCommand, LogProtocol};

/// The view timeout doubles up to 32 times the heartbeat interval.
const DOUBLINGS_MAX: u32 = 5;
/// A member submits only reads and votes to end leases. The largest of these has weight 3.
const MEMBER_BATCH_WEIGHT_MAX: usize = 4;

impl LogProtocol for Simplex<LogCommand> {
    const HAS_READ_INDEX: bool = false;
    const HAS_MEMBERSHIP_CHANGES: bool = false;
    const IS_BYZANTINE: bool = true;

    fn configure_variant(_: &str, setup: &Setup) -> Result<Config, String> {
        Self::configure(setup)
    }

    /// The heartbeat interval is the timeout of a view.
    fn settings(
        timing: ElectionTiming,
        settings: &[(String, String)],
    ) -> Result<(Vec<(String, String)>, u64), String> {
        if let Some((key, _)) = settings.iter().find(|(key, _)| key != "snapshot") {
            return Err(format!("a store on simplex has only the parameter snapshot, not {key}"));
        }
        let ticks = u64::try_from(timing.heartbeat.as_micros()).unwrap_or(u64::MAX);
        Ok(([&[("patience".into(), ticks.to_string())], settings].concat(), 1))
    }

    fn with_keys(config: Config, keys: Option<Arc<SigningKeys>>) -> Result<Config, String> {
        let keys = keys.ok_or("simplex signs its votes: name the folder of the keys as `keys`")?;
        Ok(Config {
            voters: keys.public.voters(),
            doublings_max: DOUBLINGS_MAX,
            lingers: true,
            voter_batch_weight_max: MEMBER_BATCH_WEIGHT_MAX,
            cryptography: Cryptography(Some(keys)),
            ..config
        })
    }

    /// The leader changes with each view, so none is named.
    fn leader(&self) -> Option<Process> {
        None
    }

    fn commit(&self) -> u64 {
        self.applied_view()
    }

    fn last_index(stable: &Durable<LogCommand>) -> u64 {
        stable.applied.view
    }

    fn compacted(stable: &Durable<LogCommand>) -> (u64, u64) {
        (stable.snapshot.block.view, stable.snapshot.slots)
    }

    fn compacts_log(record: &Record<LogCommand>) -> bool {
        matches!(record, Record::Snapshot(_) | Record::Installed(_))
    }

    /// The chain begins after genesis, so a gateway with an empty log asks for the snapshot.
    fn bootstrap_record() -> Record<LogCommand> {
        let block = BlockId { view: 1, hash: Hash::default() };
        Record::Installed(Checkpoint { block, slots: 1, ..Checkpoint::default() })
    }

    fn carried_snapshot(message: &Message<LogCommand>) -> Option<(u64, u64)> {
        let Message::Snapshot(checkpoint) = message else { return None };
        Some((checkpoint.block.view, checkpoint.slots))
    }

    fn snapshot_offer(stable: &Durable<LogCommand>) -> Option<Message<LogCommand>> {
        Some(Message::Snapshot(stable.snapshot.clone()))
    }

    fn signed_votes(from: Process, message: &Message<LogCommand>) -> Vec<SignedVote> {
        let (vote, signatures) = match message {
            Message::Proposal(block, hash, Some(signature)) => {
                let vote = Vote { view: block.view, kind: VoteKind::Notarize, hash: *hash };
                (vote, &[(from, *signature)][..])
            }
            Message::Vote(vote, Some(signature)) => (*vote, &[(from, *signature)][..]),
            Message::Certificate(certificate) => (certificate.vote, &certificate.signatures[..]),
            _ => return Vec::new(),
        };
        // A list that repeats a voter would cost many checks, and no process accepts it.
        if !signatures.is_sorted_by(|one, next| one.0 < next.0) {
            return Vec::new();
        }
        signatures.iter().map(|&(voter, signature)| SignedVote { voter, vote, signature }).collect()
    }

    fn is_forked(&self) -> bool {
        Self::is_forked(self)
    }
}
