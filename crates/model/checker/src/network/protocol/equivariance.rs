//! Checks on the fly that each symmetry generator commutes with local steps, with the recording of
//! inputs and outputs, and with the evaluation of requirements (equivariance).

use std::sync::Arc;

use quorate_kernel::{Process, Protocol};

use super::ProtocolInterner;
use super::symmetry_tables::EquivarianceCheck;
use crate::network::model::transition::{InternedKind, LocalTransition, RunStatus};

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Checks that the boot transitions and the empty run history are invariant under each symmetry
    /// generator, and rejects those that fail.
    pub(crate) fn check_boots(&mut self, empty: u32) {
        self.compute_all_images(InternedKind::Observations, empty);
        for swap in self.symmetry_tables.in_use() {
            if self.image(InternedKind::Observations, empty, swap) != empty {
                self.symmetry_tables.reject(swap);
            }
        }
        let mut boots = Vec::new();
        for initial_config in 0..self.question.initial_configs.len() as u16 {
            for who in (0..self.question.slot_count() as u16).map(Process) {
                boots.push((who, initial_config, self.first_boot(who, initial_config)));
            }
        }
        let n = self.question.slot_count();
        for (who, initial_config, transitions) in &boots {
            self.compute_images(transitions);
            for swap in self.symmetry_tables.in_use() {
                let who = usize::from(self.symmetry_tables.swapped(swap, who.0));
                let initial_config =
                    self.symmetry_tables.initial_configs[swap][usize::from(*initial_config)];
                let image = &boots[usize::from(initial_config) * n + who].2;
                self.compare(transitions, image, swap);
            }
        }
    }

    fn compute_images(&mut self, transitions: &[LocalTransition]) {
        for transition in transitions {
            self.compute_all_images(InternedKind::LocalState, transition.local_state);
            for event in &transition.sends {
                self.compute_all_images(InternedKind::Event, *event);
            }
        }
    }

    /// Rejects the symmetry generator `swap` unless it maps the set `transitions` to the set
    /// `others`.
    fn compare(
        &mut self,
        transitions: &[LocalTransition],
        others: &[LocalTransition],
        swap: usize,
    ) {
        if let ([one], [other]) = (transitions, others) {
            if self.comparable(one, Some(swap)) != self.comparable(other, None) {
                self.symmetry_tables.reject(swap);
            }
            return;
        }
        let mut images: Vec<_> =
            transitions.iter().map(|one| self.comparable(one, Some(swap))).collect();
        let mut others: Vec<_> = others.iter().map(|one| self.comparable(one, None)).collect();
        images.sort_unstable();
        images.dedup();
        others.sort_unstable();
        others.dedup();
        if images != others {
            self.symmetry_tables.reject(swap);
        }
    }

    /// Returns the key by which a transition, or its image under the symmetry generator `swap`, is
    /// compared with others.
    fn comparable(
        &mut self,
        one: &LocalTransition,
        swap: Option<usize>,
    ) -> TransitionComparisonKey {
        let image = |interner: &mut Self, kind, number| match swap {
            Some(swap) => interner.image(kind, number, swap),
            None => number,
        };
        let local_state = image(self, InternedKind::LocalState, one.local_state);
        let mut sends: Vec<u32> =
            one.sends.iter().map(|event| image(self, InternedKind::Event, *event)).collect();
        match self.question.scope.fifo {
            true => sends.sort_by_key(|event| self.receiver(*event)),
            false => sends.sort_unstable(),
        }
        let entry = swap.map_or(one.entry, |swap| self.entry_image(one.entry, swap));
        let flags = (one.crashed, one.silent);
        (local_state, sends, entry, one.tosses.to_vec(), one.fired_rules, flags)
    }

    /// Returns the transitions of a local step, after checking equivariance on the step's whole
    /// orbit.
    pub(crate) fn checked_transitions(
        &mut self,
        local_state: u32,
        event: u32,
    ) -> Arc<[LocalTransition]> {
        self.symmetry_tables.schedule(EquivarianceCheck::Step { local_state, event });
        self.run_pending_checks();
        let transitions = self.cached_transitions(local_state, event);
        // The orbit is complete, so no later check needs these cached transitions.
        self.symmetry_tables.transitions.clear();
        transitions
    }

    /// Checks, on the whole orbit, that appending a step's inputs and outputs to a run's history
    /// commutes with each symmetry generator.
    pub(crate) fn check_entry_symmetry(&mut self, observations: u32, process: u16, entry: u32) {
        self.symmetry_tables.schedule(EquivarianceCheck::Entry { observations, process, entry });
        self.run_pending_checks();
    }

    pub(crate) fn check_verdict_symmetry(&mut self, observations: u32, status: RunStatus) {
        self.symmetry_tables.schedule(EquivarianceCheck::Verdict { observations, status });
        self.run_pending_checks();
    }

    fn cached_transitions(&mut self, local_state: u32, event: u32) -> Arc<[LocalTransition]> {
        if let Some(known) = self.symmetry_tables.transitions.get(&(local_state, event)) {
            return Arc::clone(known);
        }
        let transitions: Arc<[LocalTransition]> =
            self.distinct_transitions(local_state, event).into();
        self.symmetry_tables.transitions.insert((local_state, event), Arc::clone(&transitions));
        transitions
    }

    fn run_pending_checks(&mut self) {
        while let Some(check) = self.symmetry_tables.pending.pop() {
            match check {
                EquivarianceCheck::Step { local_state, event } => {
                    self.check_step(local_state, event)
                }
                EquivarianceCheck::Entry { observations, process, entry } => {
                    self.check_entry(observations, process, entry);
                }
                EquivarianceCheck::Verdict { observations, status } => {
                    self.check_verdict(observations, status)
                }
            }
        }
    }

    fn check_step(&mut self, local_state: u32, event: u32) {
        let transitions = self.cached_transitions(local_state, event);
        self.record_cycle_edges(local_state, event, &transitions);
        let mut images = Vec::new();
        for swap in self.symmetry_tables.in_use() {
            let local_state = self.image(InternedKind::LocalState, local_state, swap);
            let event = self.image(InternedKind::Event, event, swap);
            if !self.symmetry_tables.failed[swap] {
                images.push((swap, self.cached_transitions(local_state, event)));
                self.symmetry_tables.schedule(EquivarianceCheck::Step { local_state, event });
            }
        }
        self.compute_images(&transitions);
        for (swap, others) in images {
            self.compare(&transitions, &others, swap);
        }
    }

    fn check_entry(&mut self, observations: u32, process: u16, entry: u32) {
        let after = self.record_entry(observations, process, entry);
        let mut images = Vec::new();
        for swap in self.symmetry_tables.in_use() {
            let observations = self.image(InternedKind::Observations, observations, swap);
            let process = self.symmetry_tables.swapped(swap, process);
            let entry = self.entry_image(entry, swap);
            images.push((swap, self.record_entry(observations, process, entry)));
            self.symmetry_tables.schedule(EquivarianceCheck::Entry {
                observations,
                process,
                entry,
            });
        }
        self.compute_all_images(InternedKind::Observations, after);
        for (swap, other) in images {
            if self.image(InternedKind::Observations, after, swap) != other {
                self.symmetry_tables.reject(swap);
            }
        }
    }

    fn check_verdict(&mut self, observations: u32, status: RunStatus) {
        let violated = self.check_requirements(observations, status);
        for swap in self.symmetry_tables.in_use() {
            let observations = self.image(InternedKind::Observations, observations, swap);
            let down = self.symmetry_tables.swapped_set(swap, status.down);
            let traitors = self.symmetry_tables.swapped_set(swap, status.traitors);
            let status = RunStatus { down, traitors, ..status };
            if self.check_requirements(observations, status) != violated {
                self.symmetry_tables.reject(swap);
            }
            self.symmetry_tables.schedule(EquivarianceCheck::Verdict { observations, status });
        }
    }
}

/// The parts of a transition that the symmetry check compares: next state, sent messages,
/// observable events, coin tosses, fired rules, and the crashed and silent flags.
type TransitionComparisonKey = (u32, Vec<u32>, u32, Vec<(u64, bool)>, u64, (bool, bool));
