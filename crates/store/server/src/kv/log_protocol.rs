//! What the state machine needs of the protocol that replicates its log.

use std::sync::Arc;
use std::time::Duration;

use quorate_kernel::{Context, Domain, Group, Process, Protocol, RecordOf, Setup};
use quorate_problems::{LogPosition, ReplicatedLog};

use super::fault_model::FaultModel;
use crate::log_command::LogCommand;
use crate::signing_keys::SigningKeys;

/// The real duration of one protocol tick.
pub const TICK: Duration = Duration::from_micros(1);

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
