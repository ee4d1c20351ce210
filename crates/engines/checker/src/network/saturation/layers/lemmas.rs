//! Checks the lemmas of a protocol on the states between two ballots.
//!
//! A cut has forgotten what no later ballot reads, such as old tallies. So the lemmas are also
//! checked on the states of the random runs, which have forgotten nothing.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Lemma, Protocol, Snapshot};
use rustc_hash::FxHashSet;

use super::numbering::product;
use super::report::Result;
use super::system::System;
use crate::network::protocol::InternTable;
use crate::network::saturation::limits::Work;

pub(super) struct Lemmas {
    /// Each lemma, with whether it has held so far.
    all: Vec<(Lemma<AnyProtocol>, bool)>,
    snapshots: InternTable<Snapshot<AnyProtocol>>,
    checked: FxHashSet<Vec<usize>>,
}

impl Lemmas {
    pub(super) fn of(config: &<AnyProtocol as Protocol>::Config) -> Self {
        let all = AnyProtocol::lemmas(config).into_iter().map(|lemma| (lemma, true)).collect();
        Self { all, snapshots: InternTable::default(), checked: FxHashSet::default() }
    }

    /// Checks the lemmas on every combination of some local states of each agent.
    pub(super) fn check(&mut self, system: &mut System<'_>, sets: &[&[u32]]) -> Result<()> {
        if self.all.is_empty() {
            return Ok(());
        }
        let (question, processes) = (system.blueprint.question, usize::from(system.processes()));
        let options = Vec::from_iter((0..processes).map(|process| {
            let own = Vec::from_iter(sets[process..].iter().step_by(processes));
            let whole = product::<u32>(&own).into_iter().filter_map(|parts| joined(system, &parts));
            Vec::from_iter(whole.map(|snapshot| self.snapshots.insert_full(snapshot).0))
        }));
        for state in product::<usize>(&options) {
            system.graph.work.spend(Work::STATE / 4)?;
            if self.checked.insert(state.clone()) {
                let all = Vec::from_iter(state.iter().map(|id| self.snapshots[*id].clone()));
                for (lemma, holds) in &mut self.all {
                    system.graph.work.done += Work::CALL + Work::STATE * question.scope.step_cost;
                    *holds = *holds && (lemma.holds)(&all, question.group);
                }
            }
        }
        Ok(())
    }

    /// Returns the text of each lemma, with whether it has held.
    pub(super) fn results(&self) -> Vec<(&'static str, bool)> {
        self.all.iter().map(|(lemma, holds)| (lemma.text, *holds)).collect()
    }
}

/// Returns the process that has these parts, if it is up.
fn joined(system: &System<'_>, parts: &[u32]) -> Option<Snapshot<AnyProtocol>> {
    let (mut whole, config) = (system.snapshot(parts[0])?, system.blueprint.question.config);
    let variables = system.blueprint.parts.iter().flat_map(|parts| parts.variables());
    for (part, variables) in parts.iter().zip(variables).skip(1) {
        AnyProtocol::copy_variables(config, *variables, &system.snapshot(*part)?, &mut whole);
    }
    Some(whole)
}
