//! The omission adversary: faulty processes fail to send, or to receive, some messages.

use super::{
    Adversary, AdversaryState, ExecutionPath, ProcessSet, RoundChoices, all, honest, members,
    proposals, subsets, undelivered,
};
use crate::certificate::Execution;

/// An adversary with at most f omission-faulty processes out of n.
pub(crate) struct OmissionAdversary {
    pub(crate) n: usize,
    pub(crate) f: usize,
    /// Whether receive omissions are possible as well as send omissions.
    pub(crate) general: bool,
    /// The number of input values.
    pub(crate) values: u8,
    /// Whether to explore only non-increasing input vectors.
    pub(crate) reduced: bool,
}

impl Adversary for OmissionAdversary {
    fn n(&self) -> usize {
        self.n
    }

    fn values(&self) -> u8 {
        self.values
    }

    fn inputs(&self) -> Vec<Vec<u8>> {
        proposals(self.n, self.values, self.reduced)
    }

    fn initial_states(&self) -> Vec<AdversaryState> {
        let whole = all(self.n);
        let may = |set: &ProcessSet| set.count_ones() as usize <= self.f;
        let start =
            |faulty| AdversaryState { alive: whole, faulty, lost: false, unanimous_input: None };
        subsets(whole).filter(may).map(start).collect()
    }

    fn round(&self, situation: AdversaryState, _: u16) -> Vec<RoundChoices> {
        let (whole, faulty) = (all(self.n), situation.faulty);
        let heard = |p: usize| {
            let unsure = if self.general && faulty & (1 << p) != 0 { whole } else { faulty };
            let unsure = unsure & !(1 << p);
            subsets(unsure).map(|sent| honest((whole & !unsure) | sent)).collect()
        };
        vec![RoundChoices { heard: (0..self.n).map(heard).collect(), next: situation }]
    }

    fn correct(&self, situation: AdversaryState) -> ProcessSet {
        situation.alive & !situation.faulty
    }

    fn to_execution(&self, path: &ExecutionPath) -> Execution {
        let faulty = path.situations[0].faulty;
        let fault = |(round, from, to): (usize, usize, usize)| {
            if faulty & (1 << from) != 0 {
                format!("omit p{from}@{round}:p{to}")
            } else {
                format!("miss p{to}@{round}:p{from}")
            }
        };
        let faults = undelivered(path, self.n).map(fault).collect();
        let faulty = members(faulty).map(|p| p as u16).collect();
        Execution { inputs: path.inputs.clone(), faulty, faults }
    }
}
