//! Message adversaries: no process is faulty, but in every round some pattern of messages goes
//! undelivered.

use super::{
    Adversary, AdversaryState, BOTH_VALUES, ExecutionPath, ProcessSet, RoundChoices, all, honest,
    members, proposals, subsets, undelivered,
};
use crate::certificate::{Execution, SmallByteList};

/// The messages that may go undelivered in a round.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LossPattern {
    /// In each round, one of the loss patterns listed for that round occurs between the two
    /// generals; see [`Question::losses`](crate::Question::losses).
    PerRound(SmallByteList),
    /// Any message may be lost, and the two processes send in alternate rounds, p0 first.
    Alternating,
    /// Any messages may be lost, up to this total over all rounds.
    Bounded(u16),
    /// In each round, each receiver may miss the messages of up to this many senders.
    Late(u16),
    /// In each round, each receiver may miss the messages of up to this many senders, and the
    /// decision must be the input of p0.
    LateOrder(u16),
    /// In each round, every process sees only the writes in its immediate snapshot of shared
    /// memory, and misses the rest.
    ImmediateSnapshot,
    /// In each round, every process sees only the writes in its atomic snapshot of shared memory,
    /// and misses the rest.
    Snapshot,
}

/// The maximum number of processes for which the heard-of patterns of the snapshot models can be
/// enumerated.
pub(crate) const SNAPSHOTS_MAX: usize = 5;

/// An adversary that withholds messages among n correct processes.
pub(crate) struct MessageAdversary {
    pub(crate) n: usize,
    pub(crate) kind: LossPattern,
}

impl MessageAdversary {
    fn is_loss(&self) -> bool {
        matches!(
            self.kind,
            LossPattern::PerRound(_) | LossPattern::Alternating | LossPattern::Bounded(_)
        )
    }

    /// Enumerates the joint heard-of patterns of a round, for models that correlate the receivers.
    fn patterns(&self, round: u16) -> Vec<Vec<ProcessSet>> {
        let n = self.n;
        let own = |p: usize| 1 << p;
        let choices = |p: usize| -> Vec<ProcessSet> {
            let others = match self.kind {
                LossPattern::Alternating if p != usize::from(round % 2) => 0,
                _ => all(n) & !own(p),
            };
            subsets(others).map(|heard| heard | own(p)).collect()
        };
        let mut patterns: Vec<Vec<ProcessSet>> = vec![Vec::new()];
        for p in 0..n {
            let longer = |pattern: Vec<ProcessSet>| {
                let longer = move |heard: ProcessSet| [pattern.clone(), vec![heard]].concat();
                choices(p).into_iter().map(longer)
            };
            patterns = patterns.into_iter().flat_map(longer).collect();
        }
        patterns.retain(|pattern| match self.kind {
            LossPattern::ImmediateSnapshot => is_snapshot(pattern) && is_immediate(pattern),
            LossPattern::Snapshot => is_snapshot(pattern),
            _ => true,
        });
        patterns
    }

    /// Returns whether the loss model allows, in this round, the message losses of the heard-of
    /// sets `pattern`.
    fn may_lose(&self, pattern: &[ProcessSet], round: u16) -> bool {
        let LossPattern::PerRound(sets) = self.kind else { return true };
        let last = sets.all().len().saturating_sub(1);
        let set = sets.get(usize::from(round - 1).min(last)).unwrap_or(u8::MAX);
        let lost = usize::from(pattern[1] & 1 == 0) + 2 * usize::from(pattern[0] & 2 == 0);
        set >> lost & 1 == 1
    }
}

/// Returns the number of messages that go undelivered in a round with the heard-of sets `pattern`.
fn undelivered_count(pattern: &[ProcessSet]) -> u32 {
    pattern.iter().map(|heard| (all(pattern.len()) & !heard).count_ones()).sum()
}

/// Returns whether the heard-of sets are totally ordered by inclusion.
fn is_snapshot(pattern: &[ProcessSet]) -> bool {
    pattern.iter().all(|a| pattern.iter().all(|b| a & b == *a || a & b == *b))
}

/// Returns whether every process that sees q also sees all that q sees.
fn is_immediate(pattern: &[ProcessSet]) -> bool {
    pattern.iter().all(|seen| members(*seen).all(|q| pattern[q] & !seen == 0))
}

impl Adversary for MessageAdversary {
    fn n(&self) -> usize {
        self.n
    }

    fn inputs(&self) -> Vec<Vec<u8>> {
        if matches!(self.kind, LossPattern::LateOrder(_)) {
            return [0, 1].map(|order| [&[order][..], &vec![0; self.n - 1]].concat()).to_vec();
        }
        proposals(self.n, false)
    }

    fn unanimous_input(&self, inputs: &[u8], _: AdversaryState) -> Option<u8> {
        let same = matches!(self.kind, LossPattern::LateOrder(_))
            || inputs.iter().all(|i| *i == inputs[0]);
        same.then_some(inputs[0])
    }

    fn round(&self, situation: AdversaryState, round: u16) -> Vec<RoundChoices> {
        if let LossPattern::Late(f) | LossPattern::LateOrder(f) = self.kind {
            let whole = all(self.n);
            let heard = |p: usize| {
                let missed = subsets(whole & !(1 << p));
                let missed = missed.filter(|missed| missed.count_ones() <= f.into());
                let mut missed: Vec<ProcessSet> = missed.collect();
                missed.sort_by_key(|missed| missed.count_ones());
                missed.into_iter().map(|missed| honest(whole & !missed)).collect()
            };
            return vec![RoundChoices { heard: (0..self.n).map(heard).collect(), next: situation }];
        }
        let patterns = self.patterns(round);
        let most = patterns[0].clone();
        let block = |pattern: Vec<ProcessSet>| {
            if !self.may_lose(&pattern, round) {
                return None;
            }
            let lost = self.is_loss() && (situation.lost || pattern != most);
            let mut next = AdversaryState { lost, ..situation };
            if let LossPattern::Bounded(reduced) = self.kind {
                // No process is faulty in this model, so the faulty set counts the losses in unary.
                let count = situation.faulty.count_ones() + undelivered_count(&pattern);
                if count > u32::from(reduced) {
                    return None;
                }
                next.faulty = ((1_u32 << count) - 1) as ProcessSet;
            }
            let heard = pattern.into_iter().map(|heard| vec![honest(heard)]).collect();
            Some(RoundChoices { heard, next })
        };
        patterns.into_iter().filter_map(block).collect()
    }

    fn allowed(&self, situation: AdversaryState) -> u8 {
        match situation.unanimous_input {
            // Validity requires an attack only if every message arrived.
            Some(1) if situation.lost => BOTH_VALUES,
            input => input.map_or(BOTH_VALUES, |value| 1 << value),
        }
    }

    fn is_symmetric(&self) -> bool {
        !self.is_loss() && !matches!(self.kind, LossPattern::LateOrder(_))
    }

    fn to_execution(&self, path: &ExecutionPath) -> Execution {
        let sends =
            |round: usize, from: usize| self.kind != LossPattern::Alternating || from != round % 2;
        let fault = |(round, from, to): (usize, usize, usize)| match self.is_loss() {
            true => format!("lose p{from}@{round}:p{to}"),
            false => format!("miss p{to}@{round}:p{from}"),
        };
        let unheard = undelivered(path, self.n).filter(|(round, from, _)| sends(*round, *from));
        let faults = unheard.map(fault).collect();
        Execution { inputs: path.inputs.clone(), faulty: Vec::new(), faults }
    }
}
