//! The crash adversary: in the round of its crash, a process reaches any subset of the others.

use super::{
    Adversary, AdversaryState, ExecutionPath, ProcessSet, RoundChoices, all, honest, members,
    proposals, subsets,
};
use crate::certificate::Execution;

/// An adversary that crashes at most f of n processes.
pub(crate) struct CrashAdversary {
    pub(crate) n: usize,
    pub(crate) f: usize,
    /// Whether to explore only the executions that impossibility proofs usually need: at most one
    /// crash per round, and non-increasing input vectors.
    pub(crate) reduced: bool,
}

impl Adversary for CrashAdversary {
    fn n(&self) -> usize {
        self.n
    }

    fn inputs(&self) -> Vec<Vec<u8>> {
        proposals(self.n, self.reduced)
    }

    fn round(&self, situation: AdversaryState, _: u16) -> Vec<RoundChoices> {
        let alive = situation.alive;
        let left = self.f - (self.n - alive.count_ones() as usize);
        let most = if self.reduced { left.min(1) } else { left };
        let may =
            |crashing: &ProcessSet| crashing.count_ones() as usize <= most && *crashing != alive;
        let mut crashing: Vec<ProcessSet> = subsets(alive).filter(may).collect();
        crashing.sort_by_key(|set| (set.count_ones(), *set));
        let block = |crashing: ProcessSet| {
            let stay = alive & !crashing;
            let heard = |p: usize| match stay & (1 << p) {
                0 => Vec::new(),
                _ => subsets(crashing).map(|reaching| honest(stay | reaching)).collect(),
            };
            let next = AdversaryState { alive: stay, ..situation };
            RoundChoices { heard: (0..self.n).map(heard).collect(), next }
        };
        crashing.into_iter().map(block).collect()
    }

    fn to_execution(&self, path: &ExecutionPath) -> Execution {
        let mut faults = Vec::new();
        for (at, heard) in path.heard.iter().enumerate() {
            let (before, after) = (path.situations[at].alive, path.situations[at + 1].alive);
            for p in members(before & !after) {
                let reached = members(after).filter(|to| heard[*to] & (1 << p) != 0);
                let reached: Vec<String> = reached.map(|to| format!("p{to}")).collect();
                let to = if reached.is_empty() { "" } else { ":" };
                faults.push(format!("crash p{p}@{}{to}{}", at + 1, reached.join(",")));
            }
        }
        let last = path.situations.last().map_or(0, |last| last.alive);
        let faulty = members(all(self.n) & !last).map(|p| p as u16).collect();
        Execution { inputs: path.inputs.clone(), faulty, faults }
    }
}
