//! Rebuilds the store while its log is read, before the protocol starts and without any peer.

use std::convert::Infallible;

use quorate_kernel::{Annotations, Effects, FirstChoice, Group, Process, engine};
use quorate_mvcc::Store;
use quorate_runtime::{Application, Recovery};

use super::KvStateMachine;
use super::log_protocol::{LogPositions, LogProtocol};
use super::snapshot::PartialSnapshot;

impl<L: LogProtocol> Recovery<L> for KvStateMachine<L> {
    fn restore(&mut self, chunk: &[u8], stable: Option<&L::Stable>) -> Result<(), String> {
        let (me, incoming) = (self.member.me, &mut self.snapshots.incoming);
        if chunk.is_empty() && incoming.is_empty() && stable.map(L::compacted) == Some((0, 0)) {
            return Ok(());
        }
        let new = || PartialSnapshot::new(self.member.shared.store().checkpoint_decoder());
        let mut partial = incoming.remove(&me).unwrap_or_else(new);
        partial.push(chunk).map_err(|error| error.to_string())?;
        let Some(stable) = stable else {
            incoming.insert(me, partial);
            return Ok(());
        };
        let loaded = partial.finish().map_err(|error| error.to_string())?;
        if (loaded.index, loaded.applied) != L::compacted(stable) {
            return Err("the snapshot does not belong to the log".into());
        }
        self.replace_store(loaded);
        self.await_snapshot(stable);
        Ok(())
    }

    /// The protocol itself says what is committed, and takes its snapshots again.
    fn replay(
        &mut self,
        me: Process,
        config: &L::Config,
        stable: &mut L::Stable,
    ) -> Result<(), String> {
        let (mut effects, annotations) =
            (Effects::default(), Annotations::new(false).unmonitored());
        let (who, before) = ((me, Group { n: self.member.n, f: 0 }, config), L::compacted(stable));
        let protocol = L::replay(&mut engine::context(
            who,
            stable,
            &mut effects,
            &mut FirstChoice,
            &annotations,
        ));
        let LogPositions { stored_commit, commit, .. } = protocol.positions(stable);
        if commit < stored_commit {
            return Err(format!(
                "the log is committed up to {stored_commit}, but its entries end at {commit}"
            ));
        }
        if L::compacted(stable) != before {
            L::trim(stable);
            self.await_snapshot(stable);
        }
        let Ok(mut released) = effects.store(|_| Ok::<(), Infallible>(()));
        released.outputs().for_each(|output| self.apply(output, Some(&protocol), stable));
        self.apply_synced();
        self.drain(true);
        while self.member.shared.change(Store::collect_garbage) {}
        self.member.publish_store();
        Ok(())
    }
}
