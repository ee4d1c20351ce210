//! A reduction that leaves crashes to the end of a run, and takes them only if they matter there.
//!
//! Under asynchrony and without restarts, nobody can tell a crashed process from a slow one. So a
//! crash can be moved behind all steps of the other processes: the process just takes no step until
//! then. The last state of the run stays the same for an invariant that reads no messages.
//!
//! That needs that no crash enables a step of another process, as it does if requests come first.
//! `Reductions::of` has all the conditions.
//!
//! So the search needs only the runs without crashes, and from each of their states the crashes
//! that may follow at once. Those are emitted only if they lead to a violation. An invariant may
//! therefore read the processes that crash, as `len(processes) > 1` does.
//!
//! A crash *within* a step loses some of the step's effects. To lose a message is the same as to
//! delay it for ever, so the whole step with a later crash has the same result. But an invariant
//! can see that an output or a record is missing. Steps that have those are still interrupted.

use super::SuccessorGenerator;
use crate::network::global_state_encoding::{EncodedGlobalState, bit, members};
use crate::network::model::step::StepKind;
use crate::network::model::transition::{ProcessFault, RunStatus};

impl SuccessorGenerator<'_> {
    /// Returns true if the search needs the variants of an event that a crash interrupts.
    #[inline]
    pub(super) fn may_be_interrupted(
        &mut self,
        local_state: u32,
        kind: StepKind,
        event: u32,
    ) -> bool {
        if matches!(kind, StepKind::Crash | StepKind::Flip) {
            return false;
        }
        if !self.reductions.postpones_crashes {
            return true;
        }

        let (from, to) = self.tables.transition_range(local_state, event);
        (from as usize..to as usize)
            .any(|at| self.reductions.sees_partial_step(&self.tables.effects(at).details))
    }

    /// Returns true if the crash of `process`, alone or with further crashes, violates a
    /// requirement that `state` does not violate. `observations` is the history after that crash.
    #[inline(never)]
    pub(super) fn is_harmful_crash(
        &mut self,
        state: EncodedGlobalState<'_>,
        process: u16,
        observations: u32,
    ) -> bool {
        let down = self.base.masks.down;
        let known = self.violations_with(state.observations(), down);
        let down = down | bit(process);
        self.violations_with(observations, down) != known
            || self.has_harmful_crash(state, observations, down)
    }

    /// Returns true if some further crashes violate a requirement that a history does not violate.
    ///
    /// The history has all that predicates read of each process, which includes its disk. So the
    /// answer does not depend on the rest of `state`.
    fn has_harmful_crash(
        &mut self,
        state: EncodedGlobalState<'_>,
        observations: u32,
        down: u64,
    ) -> bool {
        // Nobody restarts, so each process that is down stands for one crash.
        if down.count_ones() >= u32::from(self.scope.crashes) {
            return false;
        }
        if let Some(is_harmful) = self.harmful_crashes.get(&(observations, down)) {
            return *is_harmful;
        }

        let known = self.violations_with(observations, down);
        let mut is_harmful = false;
        for process in members(self.base.masks.up & self.base.masks.has_faults & !down) {
            let down = down | bit(process);
            if !self.scope.tolerates(down, 0) {
                continue;
            }

            let after = self.history_after_crash(state, process, observations);
            if self.violations_with(after, down) != known
                || self.has_harmful_crash(state, after, down)
            {
                is_harmful = true;
                break;
            }
        }
        self.harmful_crashes.insert((observations, down), is_harmful);
        is_harmful
    }

    fn history_after_crash(
        &mut self,
        state: EncodedGlobalState<'_>,
        process: usize,
        observations: u32,
    ) -> u32 {
        let local_state = state.local_states()[process];
        let faults = &self.tables.state_info(local_state).faults;
        let crash = faults.iter().find(|(fault, _)| *fault == ProcessFault::PermanentCrash);
        let (_, event) = *crash.expect("a process with faults can crash");

        let (from, to) = self.tables.transition_range(local_state, event);
        assert_eq!(to - from, 1, "no disk loses records, so a crash has one result");
        let entry = self.tables.effects(from as usize).entry;
        self.tables.record_entry(observations, process as u16, entry)
    }

    /// Returns the requirements that a history violates, if these processes are down.
    fn violations_with(&mut self, observations: u32, down: u64) -> u64 {
        self.tables.violations(observations, RunStatus { down, ..RunStatus::default() })
    }
}
