//! Checks on the fly that each symmetry generator commutes with local steps, with the recording of
//! inputs and outputs, and with the evaluation of requirements (equivariance).

use quorate_kernel::{Process, Protocol};

use super::ProtocolInterner;
use super::symmetry_tables::{ComparedEffects, EquivarianceCheck};
use crate::network::model::transition::{InternedKind, RunStatus};
use crate::network::model::transition_system::TransitionSystem as _;
use crate::network::model::transition_table::{CachedTransition, TransitionEffects};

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
                let transitions = self.first_boot(who, initial_config);
                boots.push((who, initial_config, self.table.append(None, transitions)));
            }
        }
        let n = self.question.slot_count();
        for &(who, initial_config, transitions) in &boots {
            self.compute_images(transitions);
            for swap in self.symmetry_tables.in_use() {
                let who = usize::from(self.symmetry_tables.swapped(swap, who.0));
                let initial_config =
                    self.symmetry_tables.initial_configs[swap][usize::from(initial_config)];
                let image = boots[usize::from(initial_config) * n + who].2;
                self.compare(transitions, image, swap);
            }
        }
    }

    fn compute_images(&mut self, transitions: (u32, u32)) {
        for at in 0..self.table.get(transitions).len() {
            let transition = self.table.get(transitions)[at];
            self.compute_all_images(InternedKind::LocalState, transition.next);
            for k in 0..self.table.effects_of(&transition).sends.len() {
                let event = self.table.effects_of(&transition).sends[k];
                self.compute_all_images(InternedKind::Event, event);
            }
        }
    }

    /// Rejects the symmetry generator `swap` unless it maps the set `transitions` to the set
    /// `others`. Both are ranges in the table of transitions.
    fn compare(&mut self, transitions: (u32, u32), others: (u32, u32), swap: usize) {
        let is_equivariant = match (self.table.get(transitions), self.table.get(others)) {
            (&[one], &[other]) => self.comparable(one, Some(swap)) == self.comparable(other, None),
            _ => self.comparable_set(transitions, Some(swap)) == self.comparable_set(others, None),
        };
        if !is_equivariant {
            self.symmetry_tables.reject(swap);
        }
    }

    fn comparable_set(
        &mut self,
        range: (u32, u32),
        swap: Option<usize>,
    ) -> Vec<ComparedTransition> {
        let count = self.table.get(range).len();
        let mut all: Vec<_> =
            (0..count).map(|at| self.comparable(self.table.get(range)[at], swap)).collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// Returns the key by which a transition, or its image under the symmetry generator `swap`, is
    /// compared with others.
    fn comparable(&mut self, one: CachedTransition, swap: Option<usize>) -> ComparedTransition {
        let next =
            swap.map_or(one.next, |swap| self.image(InternedKind::LocalState, one.next, swap));
        let known = self.symmetry_tables.effect_classes.get(&(one.effects, swap)).copied();
        let effects = known.unwrap_or_else(|| self.classify_effects(one, swap));
        ComparedTransition { next, effects, is_silent: one.is_silent }
    }

    /// Returns the class of a transition's effects, or of their image under a symmetry generator.
    fn classify_effects(&mut self, one: CachedTransition, swap: Option<usize>) -> u32 {
        let TransitionEffects { sends, mut entry, tosses, fired_rules, crashed, .. } =
            self.table.effects_of(&one).clone();
        let mut sends = sends.into_vec();
        if let Some(swap) = swap {
            sends
                .iter_mut()
                .for_each(|event| *event = self.image(InternedKind::Event, *event, swap));
            entry = self.entry_image(entry, swap);
        }
        match self.question.scope.fifo {
            true => sends.sort_by_key(|event| self.receiver(*event)),
            false => sends.sort_unstable(),
        }
        let compared = ComparedEffects { sends, entry, tosses, fired_rules, crashed };
        let tables = &mut self.symmetry_tables;
        let new = tables.class_ids.len() as u32;
        let class = *tables.class_ids.entry(compared).or_insert(new);
        tables.effect_classes.insert((one.effects, swap), class);
        class
    }

    /// Checks, on the whole orbit, that a local step commutes with each symmetry generator.
    pub(crate) fn check_step_symmetry(&mut self, local_state: u32, event: u32) {
        self.symmetry_tables.schedule(EquivarianceCheck::Step { local_state, event });
        self.run_pending_checks();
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

    /// Runs the checks of one orbit, which has up to n! members.
    fn run_pending_checks(&mut self) {
        let work_before = self.symmetry_work();
        while let Some(check) = self.symmetry_tables.pending.pop() {
            // A symmetry that is not checked must not be used, so the search begins again without.
            if self.orbit_work_max.is_some_and(|max| self.symmetry_work() - work_before > max) {
                self.symmetry_tables.reject_all();
                return;
            }

            // A step is mostly looked up, but a history is copied, with a part for each process.
            let is_step = matches!(check, EquivarianceCheck::Step { .. });
            let eighths = if is_step { 1 } else { self.question.slot_count() };
            let generators = self.symmetry_tables.failed.len();
            self.symmetry_tables.work_eighths += (eighths * generators) as u64;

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
        let transitions = self.transition_range(local_state, event);
        self.record_cycle_edges(local_state, event, transitions);
        let mut images = Vec::new();
        for swap in self.symmetry_tables.in_use() {
            let local_state = self.image(InternedKind::LocalState, local_state, swap);
            let event = self.image(InternedKind::Event, event, swap);
            if !self.symmetry_tables.failed[swap] {
                images.push((swap, self.transition_range(local_state, event)));
                self.symmetry_tables.schedule(EquivarianceCheck::Step { local_state, event });
            }
        }
        self.compute_images(transitions);
        for (swap, others) in images {
            self.compare(transitions, others, swap);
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

/// The parts of a transition that the equivariance check compares.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ComparedTransition {
    next: u32,
    /// The class of the transition's effects.
    effects: u32,
    is_silent: bool,
}
