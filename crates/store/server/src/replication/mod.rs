//! Adapts the catalogue's replicated-log protocols (Raft and Simplex) to drive the key-value
//! store.
//!
//! A log entry holds a [`LogCommand`]: the bytes of a store command, with the member that received
//! it and a token by which that member finds the waiting client.
//!
//! ```
//! use quorate_kernel::Process;
//! use quorate_server::replication::LogCommand;
//!
//! let command = LogCommand::with_origin(Process(1), 7, b"put");
//! assert_eq!(command.parts(), Some((Process(1), 7, &b"put"[..])));
//! ```

mod protocol_dispatch;
mod simplex;

use std::time::Duration;

use quorate_kernel::{Context, Protocol, Setup};
use quorate_problems::LogPosition;
use quorate_protocols::log::raft::{
    self, PlainRaft, Raft, RaftVariant, RaftWithoutPreVote, SingleServerChangeRaft,
};

pub use self::protocol_dispatch::STORE_PROTOCOLS;
pub(crate) use self::protocol_dispatch::{StoreProtocolVisitor, visit_store};
pub use crate::evidence::{Evidence, EvidenceCollector, SignedVote};
use crate::kv::crash::CrashFaults;
pub use crate::kv::log_protocol::{ElectionTiming, LogPositions, LogProtocol, TICK};
pub use crate::log_command::LogCommand;
pub use crate::signing_keys::{PublicKey, PublicKeys, SigningKeys};

/// The default number of log entries between snapshots.
const SNAPSHOT_ENTRIES: &str = "10000";
/// The leader batches up to `BATCH` commands for `LINGER` ticks, less than an fsync takes. Commands
/// that arrive together thus reach each follower in one message instead of one each.
const BATCH: &str = "1024";
const LINGER: &str = "1";
/// Raft's log is held in memory, so it is trimmed early, at this weight.
const TRIM: &str = "8192";

/// Catalogue parameters that a store rejects, because membership and client behaviour are
/// controlled outside the protocol, and a read must not rely on clocks.
const UNSUPPORTED_PARAMETERS: &[&str] =
    &["change", "changes", "each", "members", "reads", "records", "transfer", "unsafe"];

impl LogProtocol for Raft<LogCommand> {
    type FaultModel = CrashFaults;

    const STORE_COMMIT: raft::Timer = raft::Timer::StoreCommit;
    const HAS_MEMBERSHIP_CHANGES: bool = true;

    fn settings(
        timing: ElectionTiming,
        settings: &[(String, String)],
    ) -> Result<(Vec<(String, String)>, u64), String> {
        if let Some((key, _)) =
            settings.iter().find(|(key, _)| UNSUPPORTED_PARAMETERS.contains(&key.as_str()))
        {
            return Err(format!(
                "{key} is for runs of the catalogue, and not for a store: leave it out"
            ));
        }
        let ticks = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX >> 20);
        let heartbeat = ticks(timing.heartbeat).max(2);
        let defaults = [
            ("beat".into(), heartbeat.to_string()),
            ("patience".into(), (ticks(timing.election) / heartbeat).max(1).to_string()),
            ("snapshot".into(), SNAPSHOT_ENTRIES.into()),
            ("batch".into(), BATCH.into()),
            ("linger".into(), LINGER.into()),
            ("trim".into(), TRIM.into()),
            ("records".into(), "store".into()),
        ];
        Ok(([&defaults, settings].concat(), heartbeat / 2))
    }

    fn configure_variant(variant: &str, setup: &Setup) -> Result<raft::Config, String> {
        match variant {
            PlainRaft::NAME => raft::configure::<PlainRaft>(setup),
            RaftWithoutPreVote::NAME => raft::configure::<RaftWithoutPreVote>(setup),
            SingleServerChangeRaft::NAME => raft::configure::<SingleServerChangeRaft>(setup),
            _ => Self::configure(setup),
        }
    }

    fn positions(&self, stable: &raft::PersistentState<LogCommand>) -> LogPositions {
        LogPositions {
            term: self.round().into(),
            stored_term: stable.term.into(),
            vote: stable.voted_for,
            leads: Some(self.is_leader()),
            resets: stable.joins,
            snapshot: stable.snapshot.last.index,
            stored_commit: stable.stored_commit,
            commit: self.commit(),
            last: stable.last().index,
            slots: self.applied_slots(),
        }
    }

    fn compacted(stable: &raft::PersistentState<LogCommand>) -> (u64, u64) {
        (stable.snapshot.last.index, stable.snapshot.applied_count)
    }

    fn compacts_log(record: &raft::Record<LogCommand>) -> bool {
        matches!(record, raft::Record::Snapshot(..) | raft::Record::Join(..))
    }

    fn bootstrap(n: u16, age: u64) -> raft::PersistentState<LogCommand> {
        // A term has 32 bits, and a test needs some elections.
        let term = (age + 1).min(u64::from(u32::MAX) - 10_000) as u32;
        let snapshot = raft::Snapshot {
            last: raft::LogId { term, index: age + 1 },
            applied_count: age + 1,
            applied_commands: raft::AppliedCommands::uniform(n, age),
            ..raft::Snapshot::default()
        };
        raft::PersistentState {
            term,
            snapshot: snapshot.into(),
            last_sequence_number: age,
            incarnations: age,
            ..raft::PersistentState::default()
        }
    }

    fn with_age(config: raft::Config, age: u64) -> raft::Config {
        raft::Config { age, ..config }
    }

    fn replay(cx: &mut Context<'_, Self>) -> Self {
        Self::replay(cx)
    }

    fn unstored_commit(&self, stable: &raft::PersistentState<LogCommand>) -> Option<LogPosition> {
        stable.log_id(self.commit()).filter(|id| id.index > stable.stored_commit).map(Into::into)
    }

    fn learn_commit(stable: &mut raft::PersistentState<LogCommand>, committed: LogPosition) {
        // By log matching, a log that has this entry also has the committed ones before it.
        if stable.log_id(committed.index).map(Into::into) == Some(committed) {
            stable.stored_commit = stable.stored_commit.max(committed.index);
        }
    }

    fn assume_committed(stable: &mut raft::PersistentState<LogCommand>) {
        stable.stored_commit = stable.last().index;
    }

    fn carried_snapshot(message: &raft::Message<LogCommand>) -> Option<(u64, u64)> {
        let snapshot = match message {
            raft::Message::InstallSnapshot { snapshot, .. } => snapshot,
            raft::Message::Vote { missing: Some(missing), .. } => missing.snapshot.as_ref()?,
            _ => return None,
        };
        Some((snapshot.last.index, snapshot.applied_count))
    }
}
