//! Adapts Simplex, which tolerates traitors, to drive the store (decision 0050).

use std::sync::Arc;

use quorate_kernel::{Context, Process, Protocol, Setup, Stable};
use quorate_protocols::log::simplex::{
    BlockId, Checkpoint, Config, Cryptography, Durable, Hash, Record, Simplex, Timer,
};

use crate::kv::byzantine::ByzantineFaults;
use crate::replication::{ElectionTiming, LogCommand, LogPositions, LogProtocol};
use crate::signing_keys::SigningKeys;

/// The view timeout doubles up to 32 times the heartbeat interval.
const DOUBLINGS_MAX: u32 = 5;
/// A member submits only reads and votes to end leases. The largest of these has weight 3.
const MEMBER_BATCH_WEIGHT_MAX: usize = 4;

impl LogProtocol for Simplex<LogCommand> {
    type FaultModel = ByzantineFaults;

    const HAS_MEMBERSHIP_CHANGES: bool = false;
    const STORE_COMMIT: Timer = Timer::Repeat;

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
            stores_finality: true,
            voter_batch_weight_max: MEMBER_BATCH_WEIGHT_MAX,
            cryptography: Cryptography(Some(keys)),
            ..config
        })
    }

    /// The view is not stored, and a final block is committed whether or not this member has synced
    /// it.
    fn positions(&self, stable: &Durable<LogCommand>) -> LogPositions {
        LogPositions {
            term: self.view(),
            stored_term: self.view(),
            vote: None,
            leads: None,
            resets: 0,
            snapshot: stable.snapshot.block.view,
            stored_commit: stable.applied.view,
            commit: self.applied_view(),
            last: self.applied_view(),
            slots: self.applied_slots(),
        }
    }

    fn compacted(stable: &Durable<LogCommand>) -> (u64, u64) {
        (stable.snapshot.block.view, stable.snapshot.slots)
    }

    fn compacts_log(record: &Record<LogCommand>) -> bool {
        matches!(record, Record::Snapshot(_) | Record::Installed(_))
    }

    /// The chain begins after genesis, so a gateway with an empty log asks for the snapshot.
    fn bootstrap(n: u16, age: u64) -> Durable<LogCommand> {
        let block = BlockId { view: age + 1, hash: Hash::default() };
        let numbers = (0..n).map(|origin| (Process(origin), age)).collect();
        let mut stable = Durable::default();
        stable.apply(&Record::Installed(Checkpoint { block, slots: age + 1, numbers }));
        stable
    }

    fn replay(cx: &mut Context<'_, Self>) -> Self {
        Self::replay(cx)
    }

    fn trim(stable: &mut Durable<LogCommand>) {
        stable.drop_covered_blocks();
    }

    fn assume_committed(stable: &mut Durable<LogCommand>) {
        stable.assume_final();
    }
}
