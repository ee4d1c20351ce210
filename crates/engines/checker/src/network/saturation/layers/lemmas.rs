//! Checks the lemmas of a protocol on the states between two ballots.
//!
//! A *lemma* is a predicate on the states of all processes, with which the author explains why the
//! protocol is safe. The proof never relies on one. A lemma that holds is only shown to the user.
//!
//! The states that the proof keeps have forgotten what no later ballot reads, such as old tallies.
//! So the lemmas are also checked on the states of the random runs, which have forgotten nothing.
//!
//! The proof may divide each process into *parts*. An *agent* is one part of one process, and has a
//! copy of the whole process, in which only that part's variables are up to date.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Group, Lemma, Process, Protocol, Snapshot};
use rustc_hash::FxHashSet;

use super::numbering::product;
use super::report::Result;
use super::system::{LocalId, System};
use crate::network::protocol::InternTable;
use crate::network::saturation::limits::Work;

pub(super) struct Lemmas {
    /// Each lemma, with whether it has held so far.
    lemmas: Vec<(Lemma<AnyProtocol>, bool)>,
    /// The states of whole processes.
    snapshots: InternTable<Snapshot<AnyProtocol>>,
    /// The global states that have been checked, each with the index of one snapshot per process.
    checked: FxHashSet<Vec<usize>>,
}

impl Lemmas {
    pub(super) fn of(config: &<AnyProtocol as Protocol>::Config) -> Self {
        let lemmas = AnyProtocol::lemmas(config).into_iter().map(|lemma| (lemma, true)).collect();
        Self { lemmas, snapshots: InternTable::default(), checked: FxHashSet::default() }
    }

    /// Checks the lemmas on every combination of local states. `sets` has a set for each agent.
    pub(super) fn check(&mut self, system: &mut System<'_>, sets: &[&[LocalId]]) -> Result<()> {
        if self.lemmas.is_empty() {
            return Ok(());
        }

        let question = system.blueprint.question;
        let processes = question.group.processes();
        let choices =
            Vec::from_iter(processes.map(|process| self.states_of(system, process, sets)));

        for state in product::<usize>(&choices) {
            system.graph.work.spend(Work::STATE / 4)?;
            if !self.checked.insert(state.clone()) {
                continue;
            }

            let snapshots = Vec::from_iter(state.iter().map(|id| self.snapshots[*id].clone()));
            let n = question.group.n - question.scope.roles.nonmembers();
            for (lemma, has_held) in &mut self.lemmas {
                system.graph.work.done += Work::CALL + Work::STATE * question.scope.step_cost;
                if *has_held {
                    *has_held = (lemma.holds)(&snapshots, Group { n, ..question.group });
                }
            }
        }
        Ok(())
    }

    /// Returns the indices of the snapshots that a whole process can have, given a set of local
    /// states for each agent. A process that is down has no state for a lemma to read.
    fn states_of(
        &mut self,
        system: &System<'_>,
        process: Process,
        sets: &[&[LocalId]],
    ) -> Vec<usize> {
        // A replayed agent has not booted between two ballots, so its variables are not known.
        let agents =
            system.agents_of(process).into_iter().filter(|agent| !system.is_replayed(*agent));
        let sets_of_parts = Vec::from_iter(agents.map(|agent| sets[usize::from(agent)]));

        let mut states = Vec::new();
        for parts in product::<LocalId>(&sets_of_parts) {
            if let Some(snapshot) = joined(system, process, &parts) {
                states.push(self.snapshots.insert_full(snapshot).0);
            }
        }
        states
    }

    /// Returns the text of each lemma, with whether it has held.
    pub(super) fn results(&self) -> Vec<(&'static str, bool)> {
        self.lemmas.iter().map(|(lemma, has_held)| (lemma.text, *has_held)).collect()
    }
}

/// Returns the process whose parts have these local states, or `None` if one of them is down.
fn joined(
    system: &System<'_>,
    process: Process,
    locals: &[LocalId],
) -> Option<Snapshot<AnyProtocol>> {
    if system.blueprint.division.is_none() {
        return system.snapshot(locals[0]);
    }

    let mut whole = system.templates[process.index()].clone();
    for &local in locals {
        let variables = system.owned_by(system.local(local).agent);
        whole = system.with_variables(whole, variables, &system.snapshot(local)?);
    }
    Some(whole)
}
