//! Cycle detection: whether a run has returned to an earlier state, and so can repeat for ever.

use quorate_kernel::{Process, Protocol, Renamed, Renaming, engine};

use crate::simulation::{SimulatedProcess, Simulation};

/// The part of a process that determines its future behaviour: state, stable storage and running
/// timers.
#[derive(Clone, PartialEq)]
struct ProcessSnapshot<P: Protocol> {
    state: Option<P>,
    stable: P::Stable,
    timers: Vec<P::Timer>,
}

impl<P: Protocol> Renamed for ProcessSnapshot<P> {
    fn rename(&mut self, by: &Renaming) {
        self.state.rename(by);
        self.stable.rename(by);
        self.timers.rename(by);
    }
}

/// The moment at which a plan says that a cycle begins.
pub(crate) struct CycleStart<P: Protocol> {
    processes: Vec<ProcessSnapshot<P>>,
    /// The number of ballots that handlers have asked for until then.
    drawn_ballots: u64,
}

impl<P: Protocol> Simulation<'_, P> {
    pub(crate) fn cycle_start(&self) -> CycleStart<P> {
        CycleStart {
            processes: self.snapshot_processes(),
            drawn_ballots: self.annotations.drawn_ballots(),
        }
    }

    /// Returns true if the processes are as they were, or if only their highest ballots have risen.
    /// An old vote may stay as it is while a proposer opens ballot after ballot.
    pub(crate) fn has_returned_to(&self, start: &CycleStart<P>) -> bool {
        let draws = self.annotations.drawn_ballots() - start.drawn_ballots;
        let (mut earlier, mut now) = (start.processes.clone(), self.snapshot_processes());
        let [before, after] = [&mut earlier, &mut now]
            .map(|processes| engine::ballots_in(|recorder| processes.rename(recorder)));
        if engine::ballot_shift(&before, &after, draws, self.setup.group).is_some() {
            earlier.rename(&engine::renumbering(before.into_iter().zip(after).collect()));
        }
        earlier == now
    }

    /// Returns the state, stable storage and timers of the processes, for cycle detection. Round
    /// numbers are shifted to a common base if the protocol does not depend on their absolute
    /// values.
    fn snapshot_processes(&self) -> Vec<ProcessSnapshot<P>> {
        let snapshot = |node: &SimulatedProcess<P>| {
            let mut timers: Vec<P::Timer> =
                node.timers.iter().map(|(timer, ..)| timer.clone()).collect();
            timers.sort_unstable();
            ProcessSnapshot {
                state: node.host.state().cloned(),
                stable: node.host.stable().clone(),
                timers,
            }
        };
        // A traitor's own state does not affect its lies, so it is excluded.
        let counts = |who: Process| self.is_twinned(who) || !self.traitors.contains(who);
        let nodes = self.nodes.iter().zip(0..).filter(|(_, who)| counts(Process(*who)));
        let mut all: Vec<ProcessSnapshot<P>> = nodes.map(|(node, _)| snapshot(node)).collect();
        if P::is_round_invariant(self.setup.config)
            && let Some(lowest) = engine::lowest_round(|renaming| all.rename(renaming))
        {
            all.rename(&engine::round_shift(i64::from(lowest) - 1));
        }
        all
    }
}
