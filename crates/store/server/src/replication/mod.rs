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

mod command;
mod evidence;
mod keys;
mod protocol_dispatch;
mod simplex;

use std::sync::Arc;
use std::time::Duration;

use quorate_kernel::{Context, Domain, Group, Process, Protocol, RecordOf, Setup};
use quorate_problems::{LogPosition, ReplicatedLog};
use quorate_protocols::log::raft::{
    self, PlainRaft, Raft, RaftVariant, RaftWithoutPreVote, SingleServerChangeRaft,
};

pub use self::command::LogCommand;
pub use self::evidence::{Evidence, EvidenceCollector, SignedVote};
pub use self::keys::{PublicKey, PublicKeys, SigningKeys};
pub use self::protocol_dispatch::STORE_PROTOCOLS;
pub(crate) use self::protocol_dispatch::{StoreProtocolVisitor, visit_store};
use crate::kv::crash::CrashFaults;
use crate::kv::fault_model::FaultModel;

/// The real duration of one protocol tick.
pub const TICK: Duration = Duration::from_micros(1);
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

/// The heartbeat interval and the election timeout.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ElectionTiming {
    /// Interval between the leader's heartbeats.
    pub heartbeat: Duration,
    /// Minimum election timeout.
    pub election: Duration,
}

/// How far a member's log has got. On Simplex, terms and indexes are views.
#[derive(Clone, Copy, Debug)]
pub struct LogPositions {
    /// The current term, in memory.
    pub term: u64,
    /// The current term, on the disk.
    pub stored_term: u64,
    /// The stored vote of that term, if the protocol elects leaders.
    pub vote: Option<Process>,
    /// Whether this member leads, if the protocol elects leaders.
    pub leads: Option<bool>,
    /// How often this member has joined again with an empty log.
    pub resets: u64,
    /// The last index that the snapshot covers.
    pub snapshot: u64,
    /// The commit index, on the disk.
    pub stored_commit: u64,
    /// The commit index, in memory.
    pub commit: u64,
    /// The last index of the log.
    pub last: u64,
    /// The number of committed slots: commands, no-op entries and configuration changes.
    pub slots: u64,
}

/// A protocol that replicates a log of commands for the store.
pub trait LogProtocol: Protocol<Problem = ReplicatedLog<LogCommand>> {
    /// What the state machine assumes of faulty members.
    type FaultModel: FaultModel<Self>;

    /// Builds the configuration of the catalogue's protocol `variant`, or of the base protocol if
    /// there is no such variant.
    ///
    /// # Errors
    /// A message that explains which parameter is invalid and how to fix it.
    fn configure_variant(variant: &str, setup: &Setup) -> Result<Self::Config, String>;

    /// Builds the configuration for a store with fixed membership, from real-time timeouts and
    /// `settings`.
    ///
    /// # Errors
    /// A message that explains which parameter is invalid and how to fix it.
    fn configure_store(
        variant: &str,
        group: Group,
        timing: ElectionTiming,
        settings: &[(String, String)],
    ) -> Result<Self::Config, String> {
        let (all, delay_ticks) = Self::settings(timing, settings)?;
        let domain = Domain { size: 2 };
        Self::configure_variant(
            variant,
            &Setup { settings: all, delay_ticks, ..Setup::of(group, domain) },
        )
    }

    /// Builds the configuration for a store with dynamic membership, in which the first
    /// `initial_members` processes start as members.
    ///
    /// # Errors
    /// A message that explains which parameter is invalid and how to fix it.
    fn configure_dynamic(
        variant: &str,
        (group, initial_members): (Group, u16),
        timing: ElectionTiming,
        settings: &[(String, String)],
    ) -> Result<Self::Config, String> {
        if !Self::HAS_MEMBERSHIP_CHANGES {
            return Err(format!("the members of {variant} are fixed: omit `member_slots`"));
        }
        let (mut all, delay_ticks) = Self::settings(timing, settings)?;
        all.push(("members".into(), initial_members.to_string()));
        all.push(("spread".into(), (2 * initial_members).to_string()));
        // The number of tolerated faults depends on the current membership.
        let (group, domain) = (Group { f: 0, ..group }, Domain { size: 2 });
        Self::configure_variant(
            variant,
            &Setup { settings: all, delay_ticks, ..Setup::of(group, domain) },
        )
    }

    /// Returns the protocol's parameters for running a store, as key-value pairs, and the bound on
    /// message delay in ticks.
    ///
    /// # Errors
    /// If a parameter is not supported in a store.
    fn settings(
        timing: ElectionTiming,
        settings: &[(String, String)],
    ) -> Result<(Vec<(String, String)>, u64), String>;

    /// Returns how far the log has got, in memory and on the disk.
    fn positions(&self, stable: &Self::Stable) -> LogPositions;

    /// Returns the last compacted index, and the number of log slots applied up to it: commands,
    /// no-op entries and configuration changes.
    fn compacted(stable: &Self::Stable) -> (u64, u64);

    /// Returns whether `record` compacts the log.
    fn compacts_log(record: &RecordOf<Self>) -> bool;

    /// Returns the stable state of a log that starts from a snapshot, with its counters at `age`.
    /// All `n` processes of a new group have it, so none ever needs earlier entries.
    fn bootstrap(n: u16, age: u64) -> Self::Stable;

    /// Returns the configuration in which the volatile counters start at `age`, for tests.
    fn with_age(config: Self::Config, _age: u64) -> Self::Config {
        config
    }

    /// Outputs what the stable state shows to be committed, and takes the snapshots that are due.
    fn replay(cx: &mut Context<'_, Self>) -> Self;

    /// Drops what the snapshot covers, and is kept only for peers that lag.
    fn trim(_stable: &mut Self::Stable) {}

    /// Returns the last committed entry, if `stable` does not show that it is committed.
    fn unstored_commit(&self, _stable: &Self::Stable) -> Option<LogPosition> {
        None
    }

    /// Takes the log up to `committed` for committed, if it has that entry.
    fn learn_commit(_stable: &mut Self::Stable, _committed: LogPosition) {}

    /// Takes all that is stored for committed. The group must never run again.
    fn assume_committed(stable: &mut Self::Stable);

    /// Returns the last index of the snapshot in `message`, if it has one, and the number of
    /// applied log slots that the snapshot covers.
    fn carried_snapshot(_message: &Self::Message) -> Option<(u64, u64)> {
        None
    }

    /// The timer on which the protocol stores how far its log is committed.
    const STORE_COMMIT: Self::Timer;

    /// True if the protocol supports membership changes.
    const HAS_MEMBERSHIP_CHANGES: bool;

    /// Returns the configuration with the keys by which this process signs and checks.
    ///
    /// # Errors
    /// If keys are needed and missing, or given and useless.
    fn with_keys(
        config: Self::Config,
        keys: Option<Arc<SigningKeys>>,
    ) -> Result<Self::Config, String> {
        keys.map_or(Ok(config), |_| Err("only simplex signs its votes: omit `keys`".into()))
    }
}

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
