//! Reconstructs the fault script of a synchronous run from the parent pointers of the BFS layers.

use std::ops::ControlFlow;

use quorate_kernel::{Process, ProcessSet, Rounds};
use quorate_simulator::semantics::{FaultScript, RoundFault};

use crate::adversary_choices::AdversaryMessageAction;
use crate::initial_case_search::{
    BfsLayer, GlobalRoundTransition, GlobalState, InitialCaseSearcher, node_at,
};
use crate::inputs_and_results::{RoundFaultOf, StopReason};

impl<R: Rounds> InitialCaseSearcher<'_, '_, R> {
    /// Returns the faults of a run with the fewest faults that ends in the state at `index` of the
    /// last BFS layer.
    pub(crate) fn fault_script(
        &mut self,
        layers: &[BfsLayer],
        index: usize,
    ) -> Result<FaultScript<R::Message>, StopReason> {
        let mut path = vec![index];
        for layer in layers[1..].iter().rev() {
            let here = path[path.len() - 1];
            path.push(layer[here].parent as usize);
        }
        path.reverse();
        let mut script = FaultScript::default();
        for (at, pair) in layers.windows(2).enumerate() {
            let round = at as u16 + 1;
            let from = node_at(&pair[0], path[at]);
            let to = node_at(&pair[1], path[at + 1]);
            let costs = (pair[0][path[at]].cost, pair[1][path[at + 1]].cost);
            let faults = self.faults_between(&from, &to, costs, round)?;
            script.faults.extend(faults.into_iter().map(|fault| (round, fault)));
        }
        Ok(script)
    }

    /// Returns the faults of one round that lead from one state to another at the given cost.
    fn faults_between(
        &mut self,
        from: &GlobalState,
        to: &GlobalState,
        (before, after): (
            crate::inputs_and_results::FaultCost,
            crate::inputs_and_results::FaultCost,
        ),
        round: u16,
    ) -> Result<Vec<RoundFaultOf<R>>, StopReason> {
        let mut found = Ok(Vec::new());
        self.expand(from, before, round, &mut |worker, edge| {
            let successor = worker.successor_of(from, edge, round);
            if edge.cost != after || successor != *to {
                return ControlFlow::Continue(());
            }
            found = worker.faults_of(edge);
            ControlFlow::Break(())
        })?;
        found
    }

    fn faults_of(
        &mut self,
        edge: &GlobalRoundTransition<'_>,
    ) -> Result<Vec<RoundFaultOf<R>>, StopReason> {
        let mut faults: Vec<RoundFaultOf<R>> = Vec::new();
        for (process, effect) in &edge.round_faults.flips {
            let flip = |bit: &u32| RoundFault::FlipState { process: *process, bit: *bit };
            faults.extend(effect.bits.iter().map(flip));
        }
        let size = edge.chosen.len();
        let crashing = |at: usize| edge.round_faults.setting.crashing >> at & 1 == 1;
        let mut reached: Vec<ProcessSet> = vec![ProcessSet::new(); size];
        for (at, choice) in edge.chosen.iter().enumerate() {
            let Some(choice) = choice else { continue };
            let who = Process(at as u16);
            let setting = &edge.round_faults.setting;
            let target = (who, edge.states[at]);
            let actions = self.chooser.actions(
                &mut self.tables,
                setting,
                target,
                edge.inboxes.of(at),
                choice,
            )?;
            for sender in (0..size).filter(|sender| crashing(*sender)) {
                let cut = actions.iter().any(|(from, a)| {
                    *from == sender && a.action == AdversaryMessageAction::LostInCrash
                });
                if !cut {
                    reached[sender].insert(who);
                }
            }
            for (sender, alternative) in actions {
                let from = Process(sender as u16);
                let fault = match alternative.action {
                    AdversaryMessageAction::Nothing | AdversaryMessageAction::LostInCrash => {
                        continue;
                    }
                    AdversaryMessageAction::OmitSend => RoundFault::SendOmission { from, to: who },
                    AdversaryMessageAction::OmitReceive => {
                        RoundFault::ReceiveOmission { from, to: who }
                    }
                    AdversaryMessageAction::Flip(bits) => {
                        let flip = |bit| RoundFault::FlipMessage { from, to: who, bit };
                        faults.extend(bits.into_iter().map(flip));
                        continue;
                    }
                    AdversaryMessageAction::Lie(lie_index) => {
                        let message = self.tables.messages.get(alternative.message).cloned();
                        RoundFault::Lie { from, to: who, message, lie_index }
                    }
                };
                faults.push(fault);
            }
        }
        for (at, reached) in reached.into_iter().enumerate().filter(|(at, _)| crashing(*at)) {
            faults.push(RoundFault::Crash { process: Process(at as u16), reached });
        }
        Ok(faults)
    }
}
