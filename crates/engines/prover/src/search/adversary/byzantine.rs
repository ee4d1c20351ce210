//! The adversary that controls one Byzantine process.

use super::{
    Adversary, AdversaryState, ByzantineMessageModel, ExecutionPath, RoundChoices, all, honest,
    members,
};
use crate::certificate::Execution;

/// An adversary that makes one of n processes send arbitrary, possibly conflicting messages.
pub(crate) struct ByzantineAdversary {
    pub(crate) n: usize,
    pub(crate) lie_model: ByzantineMessageModel,
}

impl Adversary for ByzantineAdversary {
    fn n(&self) -> usize {
        self.n
    }

    fn initial_states(&self) -> Vec<AdversaryState> {
        let start = |liar: usize| AdversaryState {
            alive: all(self.n) & !(1 << liar),
            faulty: 1 << liar,
            lost: false,
            unanimous_input: None,
        };
        (0..self.n).map(start).collect()
    }

    fn lie_model(&self) -> ByzantineMessageModel {
        self.lie_model
    }

    fn input_count(&self) -> u128 {
        // The input of the Byzantine process is never observed.
        1 << (self.n - 1)
    }

    fn lie_count(&self, round: u16) -> u128 {
        let n = self.n as u32;
        let mut count = 2_u128;
        for _ in 1..round {
            count = match self.lie_model {
                ByzantineMessageModel::Signed => count.saturating_mul(1 << (n - 1)),
                _ => count.saturating_pow(n),
            };
        }
        if self.lie_model == ByzantineMessageModel::Signed {
            count.saturating_add(1)
        } else {
            count
        }
    }

    fn round(&self, situation: AdversaryState, _: u16) -> Vec<RoundChoices> {
        let heard = |p: usize| match situation.alive & (1 << p) {
            0 => Vec::new(),
            _ => vec![honest(all(self.n))],
        };
        vec![RoundChoices { heard: (0..self.n).map(heard).collect(), next: situation }]
    }

    fn is_symmetric(&self) -> bool {
        // A claim is the id of a view that includes process names.
        false
    }

    fn to_execution(&self, path: &ExecutionPath) -> Execution {
        let faulty = members(path.situations[0].faulty).map(|p| p as u16).collect();
        Execution { inputs: path.inputs.clone(), faulty, faults: path.lies.clone() }
    }
}
